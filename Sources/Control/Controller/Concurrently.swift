/// Runs `main` in this task and `side` in a child. If `main` throws, `side` is canceled.
///
/// This stands in for `async let`, whose task the runtime of Swift 6.3 can read after it is freed
/// (swiftlang/swift#89887).
package func concurrently<Main, Side: Sendable, Failure>(
    _ main: () async throws(Failure) -> Main,
    and side: @escaping @Sendable () async -> Side
) async throws(Failure) -> (Main, Side) {
    let outcome: Result<(Main, Side), Failure> = await withTaskGroup(of: Side.self) { group in
        group.addTask { await side() }
        do throws(Failure) {
            let first = try await main()
            guard let second = await group.next() else { fatalError("the group has one task") }
            return .success((first, second))
        } catch {
            group.cancelAll()
            return .failure(error)
        }
    }
    return try outcome.get()
}

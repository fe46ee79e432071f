extension Sequence where Element: Sendable {
    /// Transforms all elements concurrently, and keeps their order.
    package func concurrentMap<Value: Sendable>(
        _ transform: @escaping @Sendable (Element) async -> Value
    ) async -> [Value] {
        await withTaskGroup(of: (Int, Value).self) { group in
            for (index, element) in enumerated() {
                group.addTask { (index, await transform(element)) }
            }
            var results: [(Int, Value)] = []
            for await result in group { results.append(result) }
            return results.sorted { $0.0 < $1.0 }.map(\.1)
        }
    }

    /// Waits for all elements, and then throws the error of the first one that failed.
    package func concurrentMap<Value: Sendable>(
        _ transform: @escaping @Sendable (Element) async throws(OperatorError) -> Value
    ) async throws(OperatorError) -> [Value] {
        let results = await concurrentMap { element -> Result<Value, OperatorError> in
            do throws(OperatorError) {
                return .success(try await transform(element))
            } catch {
                return .failure(error)
            }
        }
        return try results.map { result throws(OperatorError) in try result.get() }
    }
}

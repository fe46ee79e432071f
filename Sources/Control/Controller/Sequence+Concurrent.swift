extension Sequence where Element: Sendable {
    /// Transforms all elements concurrently. Waits for all of them, and then throws the error of
    /// the first element that failed.
    package func concurrentMap<Value: Sendable>(
        _ transform: @escaping @Sendable (Element) async throws(OperatorError) -> Value
    ) async throws(OperatorError) -> [Value] {
        let results = await withTaskGroup(of: (Int, Result<Value, OperatorError>).self) { group in
            for (index, element) in enumerated() {
                group.addTask {
                    do throws(OperatorError) {
                        return (index, .success(try await transform(element)))
                    } catch {
                        return (index, .failure(error))
                    }
                }
            }
            var results: [(Int, Result<Value, OperatorError>)] = []
            for await result in group { results.append(result) }
            return results.sorted { $0.0 < $1.0 }
        }
        return try results.map { result throws(OperatorError) in try result.1.get() }
    }
}

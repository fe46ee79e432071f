/// A condition that did not come true in time.
package struct NotInTime: Error, CustomStringConvertible {
    package let description: String
}

/// Polls `condition` every 20 ms until it holds, for state of other processes that no event
/// announces. A slow condition, such as one that runs a process, is polled less often, so that it
/// does not take CPU from the processes under test.
package func eventually(
    _ what: String,
    within limit: Duration = .seconds(20),
    _ condition: () async throws -> Bool
) async throws {
    let start = ContinuousClock.now
    let deadline = start + limit
    while true {
        let began = ContinuousClock.now
        if try await condition() { return }
        guard ContinuousClock.now < deadline else {
            throw NotInTime(description: "not within \(limit): \(what)")
        }
        let longest = min(max((.now - start) / 8, .milliseconds(200)), .milliseconds(600))
        let pause = min((.now - began) * 8, longest)
        try await Task.sleep(for: max(pause, .milliseconds(20)))
    }
}

/// Reads until a value satisfies `holds`, and returns that value. A read that throws is repeated
/// too. The error of a timeout has the last result.
///
/// Use it for what follows an action in the operator's own time: a status, an event, a file.
@discardableResult
package func eventually<Value>(
    _ what: String,
    within limit: Duration = .seconds(60),
    _ read: () async throws -> Value,
    until holds: (Value) throws -> Bool
) async throws -> Value {
    var last: Result<Value, any Error> = .failure(NotInTime(description: "nothing was read"))
    do {
        try await eventually(what, within: limit) {
            do {
                last = .success(try await read())
            } catch {
                last = .failure(error)
                return false
            }
            return try holds(last.get())
        }
    } catch let error as NotInTime {
        throw NotInTime(description: "\(error); the last read gave \(last)")
    }
    return try last.get()
}

/// Repeats a read until it does not throw, and returns its value.
///
/// Use it where a member may be restarting, but any answer must be right: waiting for the right
/// value would hide a stale one.
@discardableResult
package func firstAnswer<Value>(
    _ what: String,
    within limit: Duration = .seconds(60),
    _ read: () async throws -> Value
) async throws -> Value {
    try await eventually(what, within: limit, read, until: { _ in true })
}

/// Traps if the condition is false. Unlike `precondition`, it keeps its message in release builds.
@inlinable
@inline(__always)
package func invariant(
    _ condition: Bool,
    _ message: @autoclosure () -> String,
    file: StaticString = #file,
    line: UInt = #line
) {
    if !condition { fatalError(message(), file: file, line: line) }
}

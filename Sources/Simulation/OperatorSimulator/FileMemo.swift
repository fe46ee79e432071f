/// What a file says, which is decoded anew only when it has changed.
struct FileMemo<Value> {
    private var last: (bytes: [UInt8]?, value: Value?)?

    /// - Parameter bytes: What is in the file now; nil where it cannot be read.
    mutating func value(in bytes: [UInt8]?, decode: ([UInt8]?) -> Value?) -> Value? {
        if let last, last.bytes == bytes { return last.value }
        let value = decode(bytes)
        last = (bytes, value)
        return value
    }
}

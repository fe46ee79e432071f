/// Caches a file's decoded value until its contents change.
struct DecodedFileCache<Value> {
    private var last: (bytes: [UInt8]?, value: Value?)?

    /// - Parameter bytes: The file's current contents, or nil if it is unreadable.
    mutating func value(in bytes: [UInt8]?, decode: ([UInt8]?) -> Value?) -> Value? {
        if let last, last.bytes == bytes { return last.value }
        let value = decode(bytes)
        last = (bytes, value)
        return value
    }
}

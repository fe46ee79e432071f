// Field numbers must be below 16 throughout this file, so that a tag is one byte.

@inlinable
package func fieldSize(varint value: UInt64) -> Int {
    let bits = UInt64.bitWidth - (value | 1).leadingZeroBitCount
    return 1 + (bits + 6) / 7
}

@inlinable
package func fieldSize(length: Int) -> Int {
    fieldSize(varint: UInt64(length)) + length
}

extension [UInt8] {
    @inlinable
    package mutating func appendField(_ number: UInt8, varint value: UInt64) {
        append(number << 3)
        append(varint: value)
    }

    @inlinable
    package mutating func appendField(_ number: UInt8, flag: Bool) {
        append(number << 3)
        append(flag ? 1 : 0)
    }

    @inlinable
    package mutating func appendField(_ number: UInt8, bytes: some Collection<UInt8>) {
        appendFieldHeader(number, length: bytes.count)
        append(contentsOf: bytes)
    }

    /// Begins a length-delimited field. The caller appends the content.
    @inlinable
    package mutating func appendFieldHeader(_ number: UInt8, length: Int) {
        append(number << 3 | 2)
        append(varint: UInt64(length))
    }

    @inlinable
    package mutating func append(varint value: UInt64) {
        var rest = value
        while rest >= 0x80 {
            append(UInt8(truncatingIfNeeded: rest) | 0x80)
            rest >>= 7
        }
        append(UInt8(truncatingIfNeeded: rest))
    }
}

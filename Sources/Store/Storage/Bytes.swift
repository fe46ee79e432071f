import Glibc
import Raft

/// Byte operations without per-byte bounds checks, which would measurably slow startup and writes.
enum Bytes {
    /// The position of the first byte of `range` that is not zero; nil when all are.
    static func firstNonZero(in bytes: [UInt8], _ range: Range<Int>) -> Int? {
        invariant(
            range.lowerBound >= 0 && range.upperBound <= bytes.count,
            "range is out of bounds"
        )
        return unsafe bytes.withUnsafeBytes { raw in
            var at = range.lowerBound
            while at + 8 <= range.upperBound {
                let word = unsafe raw.loadUnaligned(fromByteOffset: at, as: UInt64.self)
                if word != 0 {
                    return at + word.littleEndian.trailingZeroBitCount / 8
                }
                at += 8
            }
            while at < range.upperBound {
                if unsafe raw[at] != 0 { return at }
                at += 1
            }
            return nil
        }
    }

    /// The end of the last byte of `range` that is not zero; `range.lowerBound` when all are.
    static func endOfNonZero(in bytes: [UInt8], _ range: Range<Int>) -> Int {
        invariant(
            range.lowerBound >= 0 && range.upperBound <= bytes.count,
            "range is out of bounds"
        )
        return unsafe bytes.withUnsafeBytes { raw in
            var end = range.upperBound
            while end - 8 >= range.lowerBound {
                if unsafe raw.loadUnaligned(fromByteOffset: end - 8, as: UInt64.self) != 0 { break }
                end -= 8
            }
            while end > range.lowerBound, unsafe raw[end - 1] == 0 {
                end -= 1
            }
            return end
        }
    }

    /// The little-endian number at `offset`. All its bytes must be in bounds.
    static func load<Number: FixedWidthInteger & BitwiseCopyable>(
        _ bytes: [UInt8],
        at offset: Int,
        as type: Number.Type = Number.self
    ) -> Number {
        invariant(
            offset >= 0 && offset <= bytes.count - MemoryLayout<Number>.size,
            "integer offset is out of bounds"
        )
        return unsafe bytes.withUnsafeBytes { raw in
            Number(littleEndian: unsafe raw.loadUnaligned(fromByteOffset: offset, as: type))
        }
    }
}

extension [UInt8] {
    package mutating func append(littleEndian value: some FixedWidthInteger) {
        unsafe Swift.withUnsafeBytes(of: value.littleEndian) { unsafe append(contentsOf: $0) }
    }

    /// Appends two little-endian numbers in one step.
    mutating func append(words first: UInt64, _ second: UInt64) {
        unsafe Swift.withUnsafeBytes(of: (first.littleEndian, second.littleEndian)) {
            unsafe append(contentsOf: $0)
        }
    }

    mutating func append(zeros count: Int) {
        append(contentsOf: repeatElement(0, count: count))
    }

    package mutating func append(copying bytes: Span<UInt8>) {
        unsafe bytes.withUnsafeBufferPointer { unsafe append(contentsOf: $0) }
    }

    func precedes(_ other: Span<UInt8>) -> Bool { span.precedes(other) }

    /// Reuses the memory, which is fastest for a length that rarely changes.
    package mutating func replace(with bytes: Span<UInt8>) {
        guard count == bytes.count else {
            removeAll(keepingCapacity: true)
            return append(copying: bytes)
        }
        unsafe withUnsafeMutableBytes { target in
            unsafe bytes.withUnsafeBytes { unsafe target.copyMemory(from: $0) }
        }
    }
}

extension Span<UInt8> {
    /// Compares lexicographically by byte; a prefix sorts first.
    func precedes(_ other: Span<UInt8>) -> Bool {
        let common = Swift.min(count, other.count)
        let order = unsafe withUnsafeBytes { own in
            unsafe other.withUnsafeBytes { other -> Int32 in
                guard let left = own.baseAddress, let right = other.baseAddress else { return 0 }
                return unsafe memcmp(left, right, common)
            }
        }
        guard order == 0 else { return order < 0 }
        return count < other.count
    }
}

import Encoding

/// A lease ID. Clients may choose any value except 0, which means "no lease".
package struct LeaseID: Hashable, Comparable, Sendable, CustomStringConvertible {
    package let rawValue: Int64

    package init(_ rawValue: Int64) {
        self.rawValue = rawValue
    }

    package static func < (left: LeaseID, right: LeaseID) -> Bool {
        left.rawValue < right.rawValue
    }

    /// As etcd's tools write it: hexadecimal, at least 16 digits wide.
    package var description: String {
        paddedHexadecimal(UInt64(bitPattern: rawValue))
    }

    /// The key of its row in the `lease` bucket.
    package var rowKey: [UInt8] { [UInt8](bigEndian: UInt64(bitPattern: rawValue)) }
}

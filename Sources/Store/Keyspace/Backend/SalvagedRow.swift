/// What a damaged database still tells of a row.
package enum SalvagedRow: Sendable {
    case intact(key: [UInt8], value: [UInt8])
    /// A row of the `key` bucket, of which only its revision and the client's key are certain.
    case lostValue(key: [UInt8], clientKey: [UInt8])
    /// One or more rows of which nothing is known, between their neighbors.
    case lost
}

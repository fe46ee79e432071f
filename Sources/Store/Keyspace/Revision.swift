/// An MVCC revision. Every transaction that changes keys gets one `main`; `sub` numbers its changes
/// from 0. Clients see only `main`.
package struct Revision: Comparable, Hashable, Sendable, CustomStringConvertible {
    package let main: Int64
    package let sub: Int64

    package init(main: Int64, sub: Int64 = 0) {
        self.main = main
        self.sub = sub
    }

    package static func < (left: Revision, right: Revision) -> Bool {
        left.main == right.main ? left.sub < right.sub : left.main < right.main
    }

    package var description: String { "\(main).\(sub)" }
}

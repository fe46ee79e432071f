/// Identifies a watch stream within its hub.
package struct WatchStreamID: Hashable, Comparable, Sendable {
    package let rawValue: UInt64

    package static func < (left: WatchStreamID, right: WatchStreamID) -> Bool {
        left.rawValue < right.rawValue
    }
}

/// A message for a stream's client. A stream's replies must be sent in order.
package struct WatchReply: Sendable {
    package let stream: WatchStreamID
    /// The watch it is about; `noWatch` for none.
    package let watch: Int64
    /// The header revision.
    package let revision: Int64
    package let content: Content
    /// Whether events may be spread over several messages.
    package let mayFragment: Bool

    package enum Content: Sendable {
        case created
        /// The watch was rejected, with etcd's error message.
        case refused(String)
        case canceled
        /// The watch is canceled because its next revision was compacted, up to this revision.
        case compacted(Int64)
        /// All events up to the header's revision have been sent.
        case progress
        /// All events for the watch's keys in a run of revisions that directly follows those
        /// already sent.
        case events(WatchEvents)
    }

    package static let noWatch: Int64 = -1

    /// Approximate size on the wire.
    package var size: Int {
        switch content {
        case .events(let events): events.size + 64
        case .refused(let reason): reason.utf8.count + 64
        case .created, .canceled, .compacted, .progress: 64
        }
    }
}

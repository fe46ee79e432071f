internal import EtcdProto

/// The bounds that a range request sets on the revisions of its records. Zero is no bound.
struct RevisionFilter: Sendable {
    private let modified: (least: Int64, most: Int64)
    private let created: (least: Int64, most: Int64)

    init(_ request: RangeRequest) {
        modified = (request.minModRevision, request.maxModRevision)
        created = (request.minCreateRevision, request.maxCreateRevision)
    }

    var boundsCreation: Bool { created != (0, 0) }

    func admits(modRevision: Int64) -> Bool { isWithin(modRevision, modified) }

    func admits(createRevision: Int64) -> Bool { isWithin(createRevision, created) }

    private func isWithin(_ revision: Int64, _ bounds: (least: Int64, most: Int64)) -> Bool {
        (bounds.most == 0 || revision <= bounds.most)
            && (bounds.least == 0 || revision >= bounds.least)
    }
}

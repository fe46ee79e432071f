/// Selects objects below a directory.
package struct ListRequest: Hashable, Sendable {
    package let folder: String
    /// The prefix of the objects' full names.
    package let prefix: String
    /// Names up to this full name are not wanted. Some services return them anyway.
    package let after: String?
    /// `ObjectPage.next` of the previous page.
    package var token: String?

    /// `start` and `after` are relative to `folder`.
    package init(_ folder: String, startingWith start: String = "", after: String? = nil) {
        self.folder = folder
        prefix = "\(folder)/\(start)"
        self.after = after.map { "\(folder)/\($0)" }
    }

    package func includes(_ name: String) -> Bool { name.hasPrefix(prefix) && name > (after ?? "") }
}

/// One response to a `ListRequest`. It may be empty although more follows.
package struct ObjectPage: Sendable {
    package var objects: [StoredObject]
    /// Nil on the last page.
    package let next: String?
    /// The name that the listing has reached; nil if the service does not list in order.
    let position: String?

    package init(_ objects: [StoredObject], next: String?) {
        self.objects = objects
        self.next = next
        let isSorted = zip(objects, objects.dropFirst()).allSatisfy { $0.name < $1.name }
        position = isSorted ? objects.last?.name : nil
    }
}

extension ObjectStore {
    package func page(_ request: ListRequest) throws(StoreError) -> ObjectPage {
        ObjectPage(try list(request.folder).filter { request.includes($0.name) }, next: nil)
    }

    /// The objects below a directory whose relative names begin with `prefix`, sorted by name.
    ///
    /// - Parameter after: Leaves out the names up to this one. Most stores skip those cheaply.
    package func list(
        _ folder: String,
        startingWith prefix: String,
        after: String? = nil
    ) throws(StoreError) -> [StoredObject] {
        var found: [StoredObject] = []
        try scan(ListRequest(folder, startingWith: prefix, after: after)) { objects in
            found += objects
            return true
        }
        return found.sorted { $0.name < $1.name }
    }

    /// Passes the objects to `receive` page by page, until it returns false.
    func scan(
        _ request: ListRequest,
        _ receive: ([StoredObject]) throws(StoreError) -> Bool
    ) throws(StoreError) {
        var next = request
        repeat {
            let found = try page(next)
            let objects = found.objects.filter { $0.name > (request.after ?? "") }
            if !objects.isEmpty, try !receive(objects) { return }
            next.token = found.next
        } while next.token != nil
    }
}

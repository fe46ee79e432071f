/// Each of two stores gets a marker of its own, `stores/<random>`. A link, a second mount or
/// another name for a server can lead two entries of a spec to one store, which both would prune.
extension BackupSeries {
    var markersFolder: String { "\(folder)/stores" }

    /// Whether the two stores are different ones; nil unless both were listed.
    ///
    /// - Parameter nonce: Names a new marker, if the stores have the same ones. That alone proves
    ///   nothing, because a user may have filled one with a copy of the other.
    package func hasDistinctStores(in contents: Contents, nonce: String) throws(StoreError) -> Bool?
    {
        let stores = reachable(in: contents)
        guard stores.count == 2 else { return nil }
        if stores[0].contents.markers != stores[1].contents.markers,
            try stores[0].series.markers() != stores[1].series.markers()
        {
            return true
        }
        let (first, name) = (stores[0].series.store, "\(markersFolder)/\(nonce)")
        _ = try first.create(name, [])
        guard try stores[1].series.markers().contains(name) else { return true }
        // The next check makes another. A retention policy may keep this one, which does no harm.
        try? first.remove(name)
        return false
    }

    private func markers() throws(StoreError) -> Set<String> {
        Set(try store.list(markersFolder).map(\.name))
    }
}

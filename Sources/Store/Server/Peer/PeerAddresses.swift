/// A peer's URLs. One is used until it fails.
final class PeerAddresses {
    let urls: [String]
    private let dialable: [ListenURL]
    private var picked = 0

    /// URLs that cannot be dialled are left out.
    init(urls: [String]) {
        self.urls = urls
        let parsed = urls.compactMap { try? ListenURL($0, flag: "initial-advertise-peer-urls") }
        dialable = parsed.filter(\.isHostAndPort)
    }

    var current: ListenURL? {
        dialable.isEmpty ? nil : dialable[picked % dialable.count]
    }

    /// Moves on to the next URL, unless another caller already has.
    func failed(_ url: ListenURL) {
        if url == current { picked = (picked + 1) % dialable.count }
    }
}

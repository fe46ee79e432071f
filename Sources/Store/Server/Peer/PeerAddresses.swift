/// A peer's URLs. One is used until it fails.
final class PeerAddresses {
    typealias Place = ListenURL

    let urls: [String]
    private let places: [Place]
    private var picked = 0

    /// URLs that cannot be dialled are left out.
    init(urls: [String]) {
        self.urls = urls
        let parsed = urls.compactMap { try? Place($0, flag: "initial-advertise-peer-urls") }
        places = parsed.filter(\.isHostAndPort)
    }

    var current: Place? {
        places.isEmpty ? nil : places[picked % places.count]
    }

    /// Moves on to the next URL, unless another caller already has.
    func failed(_ place: Place) {
        if place == current { picked = (picked + 1) % places.count }
    }
}

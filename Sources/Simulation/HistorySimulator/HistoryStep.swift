package import ClusterAPI

/// Where the clusters of a history keep their backups. A place is one name in one store, and a
/// standby has the place that its source has not.
package struct HistorySetting: Hashable, Sendable, CustomStringConvertible {
    package let hasTwoNames: Bool
    package let hasTwoStores: Bool
    var isContinuous = false
    /// A standby's credentials may write to its source's store.
    package let mayMark: Bool

    package init(hasTwoNames: Bool = false, hasTwoStores: Bool = false, mayMark: Bool = true) {
        (self.hasTwoNames, self.hasTwoStores, self.mayMark) = (hasTwoNames, hasTwoStores, mayMark)
    }

    /// Two names in two stores leave the same records as in one, where a clone is possible too.
    /// With one name in one store, no rule reads a marker.
    package static let daily: [HistorySetting] =
        [true, false].flatMap { mayMark in
            [
                HistorySetting(hasTwoNames: true, mayMark: mayMark),
                HistorySetting(hasTwoStores: true, mayMark: mayMark),
            ]
        } + [HistorySetting()]

    package var places: Int { hasTwoNames || hasTwoStores ? 2 : 1 }

    package func place(besides place: Int) -> Int { places - 1 - place }

    package func name(in place: Int) -> ClusterName {
        ClusterName(name: hasTwoNames && place == 1 ? "west" : "orders")
    }

    package var description: String {
        [
            hasTwoNames ? "two names" : "one name", hasTwoStores ? "two stores" : "one store",
            isContinuous ? "continuous backup" : "daily backups",
            mayMark ? "standbys that may write" : "standbys that only read",
        ].joined(separator: ", ")
    }
}

/// The clusters of a history, in the order of their creation. `a` exists from the start.
package enum Letter: Int, CaseIterable, Sendable {
    case a, b, c, d

    package var uid: String {
        switch self {
        case .a: "a"
        case .b: "b"
        case .c: "c"
        case .d: "d"
        }
    }

    init?(uid: String) {
        guard let byte = uid.utf8.first else { return nil }
        self.init(rawValue: Int(byte) - Int(UInt8(ascii: "a")))
    }
}

struct Letters: OptionSet, Hashable {
    let rawValue: UInt8

    init(rawValue: UInt8) { self.rawValue = rawValue }
    init(_ letter: Letter) { rawValue = 1 << letter.rawValue }

    var all: [Letter] {
        var found: [Letter] = []
        for letter in Letter.allCases where rawValue & 1 << letter.rawValue != 0 {
            found.append(letter)
        }
        return found
    }
}

/// Something that people do, or that happens to them.
package enum HistoryStep: Hashable, Sendable, CustomStringConvertible {
    case write(Letter)
    case save(Letter)
    /// Every running cluster checks its store.
    case wait
    case stop(Letter)
    case lose(Letter)
    case bringBack(Letter)
    case restore(Letter)
    case takeOver(Letter)
    case delete(Letter)
    /// A standby that has followed this cluster.
    case promote(Letter)
    /// A new site restores `latest`.
    case rebuild(place: Int)
    /// A new site names this cluster's timeline.
    case rebuildFrom(Letter)
    /// A new site restores the other name's `latest`.
    case clone(into: Int)
    /// A new site has `dataLoss.policy: Never`.
    case startEmpty(place: Int)
    /// Like `startEmpty`, on the machine where this cluster was deleted. With another policy, the
    /// new cluster there waits, or is a `rebuild`.
    case startOver(Letter)

    /// A new site passes over what `latest` offers.
    var overrulesStore: Bool {
        switch self {
        case .rebuildFrom, .clone, .startEmpty: true
        default: false
        }
    }

    package var description: String {
        func named(_ place: Int) -> String { place == 0 ? "the first place" : "the second place" }
        return switch self {
        case .write(let cluster): "a client writes to \(cluster)"
        case .save(let cluster): "\(cluster) takes a backup"
        case .wait: "a quarter of an hour passes"
        case .stop(let cluster): "\(cluster) stops cleanly"
        case .lose(let cluster): "the site of \(cluster) is lost"
        case .bringBack(let cluster): "\(cluster) runs again"
        case .restore(let cluster): "\(cluster) is restored to its first backup"
        case .takeOver(let cluster): "\(cluster) takes over"
        case .delete(let cluster): "\(cluster) is deleted"
        case .promote(let source): "a standby of \(source) is promoted"
        case .rebuild(let place): "a new site restores latest in \(named(place))"
        case .rebuildFrom(let source): "a new site restores the timeline of \(source)"
        case .clone(let place): "a new site in \(named(place)) restores the other name's latest"
        case .startEmpty(let place): "a new site starts empty in \(named(place))"
        case .startOver(let cluster): "\(cluster) starts over, empty, on its machine"
        }
    }
}

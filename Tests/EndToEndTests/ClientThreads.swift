import TestKit

/// Members have client threads as on most hosts, however few cores this one has.
/// `AUTO_CLIENT_THREADS=0` runs the scenarios without.
enum ClientThreads {
    static let count: String = environment("AUTO_CLIENT_THREADS") ?? "2"
    static let variables = ["AUTO_CLIENT_THREADS": count]

    /// The number that a member logged at its start; nil if it logged none.
    static func logged(in log: String) -> String? {
        log.firstMatch(of: #/client-threads\W+(\d+)/#).map { String($0.output.1) }
    }
}

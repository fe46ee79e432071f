package import ClusterAPI

/// The status page: every cluster, most urgent first, beside the details of one.
package struct Page {
    private static let refreshSeconds = 10

    private let history: StatusHistory
    private let now: Timestamp
    private let clusters: [ClusterAssessment]
    /// The cluster that the URL names, as `namespace/name`.
    private let requested: String?
    private let isPaused: Bool

    /// - Parameter query: The URL's query. `cluster=NAMESPACE/NAME` selects a cluster instead of
    ///   the most urgent one, and `refresh=off` stops the reloading.
    package init(_ history: StatusHistory, query: String, at now: Timestamp) {
        let parameters: [Substring] = query.split(separator: "&")
        let prefix = "cluster="
        let parameter = parameters.first { $0.hasPrefix(prefix) }
        let all: [Overview.Cluster] = history.overview?.clusters ?? []
        self.history = history
        self.now = now
        clusters = all.map { ClusterAssessment($0) }.sorted { $0.precedes($1) }
        requested = parameter.map { String($0.dropFirst(prefix.count)).replacing("%2F", with: "/") }
        isPaused = parameters.contains { $0 == "refresh=off" }
    }

    /// False if the URL names a cluster that does not exist.
    package var isFound: Bool { requested == nil || selected != nil }

    package var html: HTML {
        let refresh: HTML = "<meta http-equiv=\"refresh\" content=\"\(Self.refreshSeconds)\">"
        let head: [HTML] = isPaused ? [] : [refresh]
        let entries: [HTML] = clusters.map { entry($0) }
        // The empty icon keeps browsers from requesting one.
        return """
            <!DOCTYPE html>
            <html lang="en"><head><meta charset="utf-8">
            <meta name="viewport" content="width=device-width, initial-scale=1">\(head)
            <title>\(summary) · etcd-operator</title><link rel="icon" href="data:,">
            <style>\(Self.stylesheet)</style></head><body>
            <header><b>etcd-operator</b><span id="summary">\(summary)</span>\(freshness)</header>
            \(notices)
            <div class="columns"><nav aria-label="Clusters">\(entries)</nav>
            <main>\(details)</main></div>
            </body></html>

            """
    }

    private var selected: ClusterAssessment? {
        guard let requested else { return clusters.first }
        return clusters.first { $0.cluster.name.description == requested }
    }

    /// The time of the overview, if it is too old to be trusted.
    private var staleSince: Timestamp? {
        guard let time = history.overview?.time else { return nil }
        return now.seconds - time.seconds > StatusHistory.staleSeconds ? time : nil
    }

    /// `1 critical, 4 healthy`
    private var summary: String {
        guard let overview = history.overview, staleSince == nil else { return "State unknown" }
        if overview.isStandby { return "Standby" }
        var parts: [String] = []
        for severity in Severity.allCases {
            let count = clusters.count { $0.severity == severity }
            if count > 0 { parts.append("\(count) \(severity.rawValue)") }
        }
        return parts.isEmpty ? "No clusters" : parts.joined(separator: ", ")
    }

    private var freshness: HTML {
        let action: String = isPaused ? "Resume refresh" : "Pause refresh"
        return """
            <span class="freshness">\(Format.exact(now)) \
            <a href="\(link(to: selected, paused: !isPaused))">\(action)</a></span>
            """
    }

    /// Relative, so that it works behind a proxy.
    private func link(to target: ClusterAssessment?, paused: Bool) -> String {
        var parameters: [String] = []
        if let target { parameters.append("cluster=\(target.cluster.name)") }
        if paused { parameters.append("refresh=off") }
        return "?" + parameters.joined(separator: "&")
    }

    /// Problems of the operator itself.
    private var notices: [HTML] {
        var notices: [HTML] = []
        func add(_ severity: Severity, _ title: String, _ text: HTML) {
            notices.append("<p class=\"notice \(severity.rawValue)\"><b>\(title)</b> \(text)</p>")
        }
        if let failure = history.failure {
            add(.critical, "The cluster state cannot be read.", "\(failure)")
        }
        if let time = staleSince {
            let age = Format.relative(time, to: now)
            add(.critical, "This page is out of date.", "Last read \(age); check for a hung disk.")
        }
        for file in Set(history.overview?.rejectedFiles ?? []).sorted() {
            let command: String = "etcd-operator validate \(file.shellQuoted)"
            let advice: HTML = "Run <code>\(command)</code> for the error."
            add(.warning, "A spec file is rejected.", advice)
        }
        return notices
    }

    private func entry(_ assessment: ClusterAssessment) -> HTML {
        let cluster = assessment.cluster
        let isCurrent: Bool = selected?.cluster.name == cluster.name
        let current: String = isCurrent ? "page" : "false"
        return """
            <a class="\(assessment.severity.rawValue)" aria-current="\(current)" \
            href="\(link(to: assessment, paused: isPaused))">\
            <b class="dot">\(cluster.name.description)</b>\
            <span>\(cluster.status.readyReplicas)/\(cluster.desiredMembers)</span>\
            <small>\(assessment.headline)</small></a>
            """
    }

    private var details: HTML {
        if let selected { return ClusterDetails(selected, in: history, at: now).html }
        let text: String
        if history.overview == nil {
            text = "The operator has not read the cluster state yet."
        } else if history.overview?.isStandby == true {
            text = "This replica is a standby. Open the page of the Pod that holds the Lease."
        } else if requested != nil {
            text = "This operator manages no cluster of that name."
        } else {
            text = "This operator manages no clusters."
        }
        return "<section><p class=\"quiet\">\(text)</p></section>"
    }
}

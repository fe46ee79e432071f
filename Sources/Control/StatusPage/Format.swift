import ClusterAPI

/// Times, sizes and rows as the page shows them.
enum Format {
    static let unknown = "–"

    /// `45s`, `12m`, `3h 5m`, `2d 4h`.
    static func span(_ seconds: Int64) -> String {
        if seconds < 60 { return "\(seconds)s" }
        if seconds < 3600 { return "\(seconds / 60)m" }
        if seconds < 86_400 { return "\(seconds / 3600)h \(seconds / 60 % 60)m" }
        return "\(seconds / 86_400)d \(seconds / 3600 % 24)h"
    }

    /// `12m ago` or `in 12m`, with the exact time as a tooltip.
    static func relative(_ time: Timestamp, to now: Timestamp) -> HTML {
        let seconds = now.seconds - time.seconds
        let text: String = seconds < 0 ? "in \(span(-seconds))" : "\(span(seconds)) ago"
        return "<time title=\"\(exact(time))\">\(text)</time>"
    }

    /// RFC 3339 in whole seconds, which `restore --time` accepts.
    static func exact(_ time: Timestamp) -> String {
        Timestamp(seconds: time.seconds).description
    }

    /// `10:15:00`, in UTC.
    static func clock(_ time: Timestamp) -> String {
        String(exact(time).dropLast().suffix(8))
    }

    static func size(_ bytes: Int64?) -> String {
        bytes.map { Quantity(bytes: $0).rounded } ?? unknown
    }

    static func number(_ value: Int64?) -> String {
        value.map { String($0) } ?? unknown
    }

    /// A term and its description, for a `<dl>`.
    static func row(_ name: String, _ value: HTML) -> HTML {
        "<div><dt>\(name)</dt><dd>\(value)</dd></div>"
    }
}

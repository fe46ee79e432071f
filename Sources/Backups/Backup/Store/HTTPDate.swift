import ClusterAPI

private let weekdays = ["Thu", "Fri", "Sat", "Sun", "Mon", "Tue", "Wed"]
private let months = [
    "Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec",
]

extension Timestamp {
    /// Reads a date such as `Sun, 22 Nov 2026 12:00:00 GMT`.
    init?(httpDate text: String) {
        let words = text.split(separator: " ").map(String.init)
        guard words.count == 6, words[5] == "GMT", let index = months.firstIndex(of: words[2])
        else { return nil }
        let month = index < 9 ? "0\(index + 1)" : "\(index + 1)"
        self.init("\(words[3])-\(month)-\(words[1])T\(words[4])Z")
    }

    /// The inverse of `init(httpDate:)`, for times since 1970.
    var httpDate: String {
        let seconds = max(seconds, 0)
        let fields = Timestamp(seconds: seconds).description.split { "-TZ".contains($0) }
        let weekday = weekdays[Int(seconds / 86_400 % 7)]
        let month = months[(Int(fields[1]) ?? 1) - 1]
        return "\(weekday), \(fields[2]) \(month) \(fields[0]) \(fields[3]) GMT"
    }
}

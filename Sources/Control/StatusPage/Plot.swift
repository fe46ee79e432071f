import ClusterAPI

/// One series over time, as inline SVG. The line has a gap wherever the value was not observed.
struct Plot {
    private static let width = 600.0
    private static let height = 100.0

    let samples: [StatusHistory.Sample]
    let value: (StatusHistory.Sample) -> Int64?
    let label: (Int64?) -> String
    /// The vertical axis starts at zero instead of the lowest value.
    var startsAtZero = false

    var html: HTML {
        let values: [Int64] = samples.compactMap(value)
        guard let first = samples.first, let last = samples.last, first.time < last.time,
            let lowest = values.min(), let high = values.max()
        else { return "<p class=\"quiet\">Not enough samples yet.</p>" }
        let low: Int64 = startsAtZero ? 0 : lowest
        let duration = Double(max(1, last.time.milliseconds - first.time.milliseconds))
        let range = max(1, Double(high) - Double(low))
        var shapes: [HTML] = []
        for run in runs {
            let points: [(x: Int, y: Int)] = run.map { point in
                let across = Double(point.time.milliseconds - first.time.milliseconds) / duration
                let up = (Double(point.value) - Double(low)) / range
                return (x: Int(across * Self.width), y: Int((1 - up) * Self.height))
            }
            shapes.append(Self.shape(points))
        }
        return """
            <div class="plot"><div class="axis"><span>\(label(high))</span>\
            <span>\(label(low))</span></div>\
            <svg viewBox="0 0 600 100" preserveAspectRatio="none" role="img" \
            aria-label="Between \(label(lowest)) and \(label(high))">\(shapes)</svg>\
            <div class="times"><span>\(Format.clock(first.time))</span>\
            <span>\(Format.clock(last.time))</span></div></div>
            """
    }

    private typealias Point = (time: Timestamp, value: Int64)

    /// The stretches without a gap.
    private var runs: [[Point]] {
        var runs: [[Point]] = []
        var previous: Timestamp?
        for sample in samples {
            guard let number = value(sample) else {
                previous = nil
                continue
            }
            let gap: Int64 = previous.map { sample.time.seconds - $0.seconds } ?? Int64.max
            if gap > StatusHistory.staleSeconds { runs.append([]) }
            runs[runs.count - 1].append((time: sample.time, value: number))
            previous = sample.time
        }
        return runs
    }

    private static func shape(_ points: [(x: Int, y: Int)]) -> HTML {
        guard let first = points.first, let last = points.last else { return "" }
        let pairs: [String] = points.map { "\($0.x),\($0.y)" }
        let line = pairs.joined(separator: " ")
        // `h0` makes a single point visible.
        return """
            <path class="area" d="M\(line) \(last.x),100 \(first.x),100z"/>\
            <path class="line" d="M\(line)h0"/>
            """
    }
}

import NIOHTTP1
import Testing

/// A parsed response of `/metrics`. Label values must not contain commas or quotes.
struct Scrape {
    private struct Sample {
        let name: String
        let labels: [String: String]
        let value: Double
    }

    /// The type of each family, by name.
    private(set) var types: [String: String] = [:]
    private var samples: [Sample] = []

    init(port: Int, version: HTTPVersion = .http1_1) async throws {
        let answer = try await PlainHTTP.get("/metrics", port: port, version: version)
        try #require(answer.status == 200)
        for line in answer.body.split(separator: "\n") {
            let words = line.split(separator: " ").map { String($0) }
            if line.hasPrefix("# TYPE ") { types[words[2]] = words[3] }
            if !line.hasPrefix("#") { samples.append(try Self.sample(line)) }
        }
    }

    private static func sample(_ line: Substring) throws -> Sample {
        let space = try #require(line.lastIndex(of: " "))
        let value = try #require(Double(String(line[space...].dropFirst())))
        let separators: Set<Character> = ["{", ",", "}"]
        let parts = line[..<space].split(whereSeparator: { separators.contains($0) })
        var labels: [String: String] = [:]
        for part in parts.dropFirst() {
            let name = part.prefix(while: { $0 != "=" })
            labels[String(name)] = String(part.dropFirst(name.count + 2).dropLast())
        }
        return Sample(name: String(parts[0]), labels: labels, value: value)
    }

    /// The sum of the samples that have these labels; -1 if there is none.
    func sum(_ name: String, _ labels: [String: String] = [:]) -> Double {
        var total: Double?
        for sample in samples where sample.name == name {
            guard labels.allSatisfy({ sample.labels[$0.key] == $0.value }) else { continue }
            total = (total ?? 0) + sample.value
        }
        return total ?? -1
    }

    /// The label names of a family, and its bucket bounds as they are spelled.
    func shape(_ family: String) -> Set<String> {
        let name = types[family] == "histogram" ? family + "_bucket" : family
        var shape: Set<String> = []
        for sample in samples where sample.name == name {
            shape.formUnion(sample.labels.keys)
            if let bound = sample.labels["le"] { shape.insert("le=" + bound) }
        }
        return shape
    }
}

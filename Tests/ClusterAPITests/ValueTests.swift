import ClusterAPI
import TestKit
import Testing

@Suite struct ValueTests {
    @Test(
        arguments: [
            (0, "0s"), (408, "408ms"), (1000, "1s"), (1408, "1.5s"), (1950, "2s"), (59_950, "1m"),
            (124_200, "2m5s"),
        ] as [(Int, String)]
    )
    func `a measured duration is rounded up for messages`(milliseconds: Int, text: String) {
        #expect(Duration.milliseconds(milliseconds).approximateText == text)
    }

    @Test(
        arguments: [
            ("0", 0, "0"), ("1", 1, "1"), ("1000", 1000, "1k"), ("1024", 1024, "1Ki"),
            ("8Gi", 8 << 30, "8Gi"), ("1.5Mi", 1_572_864, "1.5Mi"), ("1536Ki", 1_572_864, "1.5Mi"),
            ("500M", 500_000_000, "500M"), ("1e9", 1_000_000_000, "1G"), ("2E3", 2000, "2k"),
            ("0.5Ki", 512, "512"), ("1.25k", 1250, "1250"), ("+3", 3, "3"), ("-2Ki", -2048, "-2Ki"),
            ("7Ei", 7 << 60, "7Ei"), ("9223372036854775807", Int64.max, "9223372036854775807"),
            ("1.5e3", 1500, "1.5k"), ("15e-1k", nil, ""), ("100000E-5", 1, "1"),
            ("2.2Gi", 2_362_232_013, "2362232013"), ("2362232012800m", 2_362_232_013, "2362232013"),
            ("8.Gi", 8_589_934_592, "8Gi"), ("0.1", 1, "1"),
        ] as [(String, Int64?, String)]
    )
    func `a quantity is parsed exactly and printed in its shortest form`(
        text: String,
        bytes: Int64?,
        written: String
    ) throws {
        guard let bytes else {
            #expect(throws: ValueError.self) { try Quantity(parsing: text) }
            return
        }
        let quantity = try Quantity(parsing: text)
        #expect(quantity.bytes == bytes)
        #expect(quantity.description == written)
        #expect(try Quantity(parsing: quantity.description) == quantity)
    }

    @Test(
        arguments: [
            "", " ", "8 Gi", "8gi", "Gi", "1.2.3", "8GiB", "8Ei", "9223372036854775808",
            "1m", "--1", "e9", "1e", "1e999", "1e20", ".", "١", "1_000",
            "1234567890123456789012",
        ]
    )
    func `a text that is not a quantity is rejected`(text: String) {
        #expect(throws: ValueError.self) { try Quantity(parsing: text) }
    }

    @Test(arguments: Seed.batch(20)) func `every quantity survives writing and reading`(seed: Seed)
        throws
    {
        var random = seed.generator()
        for _ in 0..<500 {
            let bytes = Int64(truncatingIfNeeded: random.next() >> UInt64(1 + random.below(60)))
            let quantity = Quantity(bytes: random.chance(0.1) ? -bytes : bytes)
            #expect(try Quantity(parsing: quantity.description) == quantity)
        }
    }

    @Test func `a size is rounded down for display`() {
        #expect(Quantity(bytes: 900).rounded == "900 B")
        #expect(Quantity(bytes: 24_576).rounded == "24.0 KiB")
        #expect(Quantity(bytes: 1_572_864).rounded == "1.5 MiB")
        #expect(Quantity(bytes: (1 << 30) - 1).rounded == "1023.9 MiB")
        #expect(Quantity(bytes: .max).rounded == "7.9 EiB")
        #expect(Quantity(bytes: .min).rounded == "-8.0 EiB")
    }

    @Test(
        arguments: [
            ("100ms", .milliseconds(100), "100ms"), ("1h30m", .seconds(5400), "1h30m"),
            ("90m", .seconds(5400), "1h30m"), ("7d", .seconds(604_800), "7d"), ("0", .zero, "0s"),
            ("0s", .zero, "0s"), ("1.5s", .milliseconds(1500), "1s500ms"),
            ("1m1ms", .milliseconds(60_001), "1m1ms"), ("2us5ns", .nanoseconds(2005), "2us5ns"),
            ("0.5d", .seconds(43_200), "12h"), ("30s1m", .seconds(90), "1m30s"),
            ("+1.s1s", .seconds(2), "2s"), ("5\u{B5}s", .microseconds(5), "5us"),
            (".25h", .seconds(900), "15m"), ("1.000000001s", .nanoseconds(1_000_000_001), "1s1ns"),
        ] as [(String, Duration, String)]
    )
    func `a duration is parsed exactly and printed in canonical form`(
        text: String,
        duration: Duration,
        written: String
    ) throws {
        let read = try Duration(parsing: text)
        #expect(read == duration)
        #expect(read.text == written)
        #expect(try Duration(parsing: read.text) == read)
    }

    @Test(
        arguments: [
            "", "5", "s", "-1s", "+", "1 s", "1s ", "1y", "1.5ns", "1..5s",
            "300000d", "1h30", "ms", "99999999999999999999s", "1M", ".s", "1s+1s",
            "9223372036854775807ns1ns",
        ]
    )
    func `a malformed duration is rejected`(text: String) {
        #expect(throws: ValueError.self) { try Duration(parsing: text) }
    }

    @Test func `converting a duration to milliseconds saturates instead of overflowing`() {
        #expect(Duration.milliseconds(1999).milliseconds == 1999)
        #expect(Duration.seconds(Int64.max).milliseconds == .max)
        #expect(Duration.seconds(Int64.min).milliseconds == .min)
    }

    @Test func `a field name is suggested only for a close misspelling`() {
        let fields = ["replicas", "engine", "storage", "paused"]
        #expect(Suggestion.nearest(to: "replica", among: fields) == "replicas")
        #expect(Suggestion.nearest(to: "REPLICAS", among: fields) == "replicas")
        #expect(Suggestion.nearest(to: "enigne", among: fields) == "engine")
        #expect(Suggestion.nearest(to: "pasued", among: fields) == "paused")
        #expect(Suggestion.nearest(to: "x", among: fields) == nil)
        #expect(Suggestion.nearest(to: "", among: fields) == nil)
        #expect(Suggestion.nearest(to: "backup", among: fields) == nil)
        let long = String(repeating: "a", count: 100_000)
        #expect(Suggestion.nearest(to: long, among: fields) == nil)
    }
}

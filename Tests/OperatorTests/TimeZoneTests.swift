import Adapters
import BackupJobs
import ClusterAPI
import DiskIO
import ProcessesAndFiles
import StorageDoubles
import TestKit
import Testing

@Suite struct TimeZoneTests {
    /// A zone that is 60 seconds ahead until 1000 seconds after 1970, and then follows `footer`.
    private func tzif(_ footer: String) -> [UInt8] {
        var bytes: [UInt8] = []
        for timeSize in [4, 8] {
            bytes += Array("TZif2".utf8)
            bytes += [UInt8](repeating: 0, count: 27)
            bytes += [0, 0, 0, 1, 0, 0, 0, 2, 0, 0, 0, 1]
            bytes += [UInt8](repeating: 0, count: timeSize - 2)
            bytes += [3, 232, 1]
            bytes += [0, 0, 0, 60, 0, 0, 255, 255, 255, 196, 0, 0, 0]
        }
        return bytes + Array("\n\(footer)\n".utf8)
    }

    @Test(
        arguments: [
            ("CET-1CEST,M3.5.0,M10.5.0/3", "2026-03-29T01:00:00Z", 3600, 7200),
            ("CET-1CEST,M3.5.0,M10.5.0/3", "2026-10-25T01:00:00Z", 7200, 3600),
            ("EST5EDT,M3.2.0,M11.1.0", "2026-11-01T06:00:00Z", -14_400, -18_000),
            ("<+1030>-10:30<+11>-11,M10.1.0,M4.1.0", "2026-04-04T15:00:00Z", 39_600, 37_800),
            ("<-02>2<-01>,M3.5.0/-1,M10.5.0/0", "2026-03-29T01:00:00Z", -7200, -3600),
            ("AAA0BBB,J60/0,300", "2028-03-01T00:00:00Z", 0, 3600),
            ("IST-5:30", "1970-01-01T00:16:40Z", 60, 19_800),
            ("", "1970-01-01T00:16:40Z", 60, -60),
        ] as [(String, String, Int64, Int64)]
    )
    func `the UTC offset changes at the transitions that the zone file defines`(
        footer: String,
        change: String,
        before: Int64,
        after: Int64
    ) throws {
        let rules = try #require(ZoneRules(tzif: tzif(footer)))
        let time = try #require(Timestamp(change))
        #expect(rules.offset(at: time.seconds - 1) == before)
        #expect(rules.offset(at: time.seconds) == after)
    }

    @Test func `a truncated time zone file is rejected`() {
        let bytes = tzif("CET-1CEST,M3.5.0,M10.5.0/3")
        for count in 0..<bytes.count {
            let isRejected = ZoneRules(tzif: Array(bytes.prefix(count))) == nil
            #expect(isRejected, "\(count)")
        }
    }

    @Test func `an updated time zone file takes effect`() throws {
        let directory = try TemporaryDirectory("zones")
        defer { directory.remove() }
        for hours in [Int64(3), 4] {
            try FileDisk().replace("\(directory.path)/Japan", with: tzif("JST-\(hours)"))
            let offset: Int64? = clock(in: "Japan", directory: directory.path)?(2000)
            let expected: Int64 = hours * 3600
            #expect(offset == expected)
        }
    }

    @Test(arguments: ["GMT+2", "UTC-0530", "PST"])
    func `a schedule in a zone that tzdata lacks is valid, runs in UTC, and is reported`(
        zone: String
    ) throws {
        let schedule = try Schedule(parsing: "CRON_TZ=\(zone) 0 3 * * *")
        let offset: Int64 = schedule.offsets()(1_767_225_600)
        #expect(offset == 0)
        #expect(timeZoneProblem(zone)?.contains("use an IANA name") == true)
    }

    @Test func `a legacy time zone name without a file is looked up in tzdata.zi`() throws {
        let directory = try TemporaryDirectory("zones")
        defer { directory.remove() }
        try FileDisk().replace("\(directory.path)/Tokyo", with: tzif("JST-9"))
        try FileDisk().replace("\(directory.path)/tzdata.zi", with: Array("L Tokyo Japan\n".utf8))
        let offset: Int64? = clock(in: "Japan", directory: directory.path)?(2000)
        #expect(offset == 32_400)
    }

    @Test func `an unknown time zone is reported with a suggestion, and a known one is accepted`() {
        #expect(timeZoneProblem("Europe/Paris") == nil)
        #expect(timeZoneProblem("Europe/Pariss")?.hasSuffix(#"mean "Europe/Paris"?"#) == true)
        #expect(timeZoneProblem("../zoneinfo/UTC") != nil)
    }
}

import ClusterAPI
import ClusterModel
import Testing

@Suite struct ClientImpactTests {
    private let now = Timestamp(seconds: 1_800_000_000)
    private var changes = CertificateChanges()

    /// The grace period of stage 2 has just ended.
    init() {
        changes.rotation = .init(.reissuing)
        changes.rotation?.graceEnd = now
        changes.rotation?.isCrossSigned = true
        changes.rotation?.oldAuthorities = ["old"]
        changes.rotation?.waitLimit = Timestamp(seconds: 1_900_000_000)
    }

    private func hours(_ count: Int) -> Timestamp { now.advanced(by: .seconds(count * 3600)) }

    /// - Parameter ages: The hours since its last and its first connection.
    private func use(
        _ authority: String,
        _ state: ClientCertificateReports.Use.State = .connected,
        ages: ClosedRange<Int> = 1...1,
        valid: ClosedRange<Int> = -8_000...700
    ) -> ClientCertificateReports.Use {
        var use = ClientCertificateReports.Use()
        (use.name, use.address, use.state) = ("proxy", "192.0.2.7", state)
        (use.authority, use.serialNumber) = (authority, authority)
        (use.notBefore, use.notAfter) = (hours(valid.lowerBound), hours(valid.upperBound))
        use.lastAge = .seconds(ages.lowerBound * 3600)
        use.firstAge = .seconds(ages.upperBound * 3600)
        return use
    }

    private func impact(
        _ uses: ClientCertificateReports.Use...,
        other: ClientCertificateReports.Report? = .clients([], uptime: .seconds(300)),
        age: Int = 0
    ) -> ClientImpact {
        var survey = ClientCertificateReports(takenAt: hours(-age), reports: [:])
        survey.reports["a"] = .clients(uses, uptime: .seconds(300))
        survey.reports["b"] = other
        return ClientImpact(changes, survey, members: ["a", "b"], spec: .init(), now: now)
    }

    @Test
    func `the old CA is dropped only if every member recently listed its clients' certificates`() {
        #expect(impact(use("new")).mayDropOldCA)
        #expect(!impact(age: 1).mayDropOldCA)
        #expect(!impact(other: nil).mayDropOldCA)
        #expect(!impact(other: .clients([], uptime: .seconds(5))).mayDropOldCA)
        let silent = impact(other: .failed("timeout"))
        #expect(silent.rotationSummary?.hasSuffix("(b gave no report: timeout)") == true)
    }

    @Test func `a client blocks a CA rotation until it has a new certificate or is long absent`() {
        #expect(!impact(use("old", ages: 99...99), use("new")).mayDropOldCA)
        #expect(!impact(use("old", .draining, ages: 99...99)).mayDropOldCA)
        #expect(impact(use("old", .draining, ages: 99...99), use("new")).mayDropOldCA)
        #expect(impact(use("old", .gone, ages: 2...2), use("new")).mayDropOldCA)
        #expect(!impact(use("old", .gone, ages: 24...99)).mayDropOldCA)
        #expect(impact(use("old", .gone, ages: 26...99)).mayDropOldCA)
    }

    @Test
    func `an offline client of the old CA is reported even if its address has a renewed client`() {
        let advice = impact(use("old", .gone, ages: 2...99), use("new", ages: 1...50)).advice
        #expect(advice.warnings.first?.contains("proxy at 192.0.2.7 (not connected now)") == true)
    }

    @Test
    mutating func `a client is asked to reconnect only if its certificate would still be accepted`()
    {
        #expect(impact(use("old"), use("new")).advice.reconnect.serialNumbers == ["old"])
        #expect(impact(use("old", valid: -9...0)).advice.reconnect.serialNumbers.isEmpty)
        changes.rotation?.isCrossSigned = false
        #expect(impact(use("old")).advice.reconnect.serialNumbers.isEmpty)
    }

    @Test mutating func `the operator's own connections do not block a CA rotation`() {
        changes.ownSerialNumbers = ["old"]
        #expect(impact(use("old")).mayDropOldCA)
    }

    @Test
    func `a CA rotation sets a deadline to restart clients if a member cannot list its clients`() {
        #expect(impact().advice.restartBy == nil)
        #expect(impact(other: .unsupported).advice.restartBy == now)
        #expect(impact(other: .unsupported).mayDropOldCA)
        #expect(!impact(use("old"), other: .unsupported).mayDropOldCA)
    }

    @Test func `a client certificate is reported once its renewal is overdue`() {
        #expect(
            impact(use("new", valid: -8_400...360)).advice.outdated.map(\.reason) == [.expiring]
        )
        #expect(impact(use("new", valid: -8_400...361)).advice.outdated.isEmpty)
        #expect(impact(use("new", valid: -16...8)).advice.outdated.isEmpty)
        #expect(impact(use("new", valid: -22...2)).advice.outdated.count == 1)
    }
}

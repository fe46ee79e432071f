import Server
import Testing

@Suite struct WallClockTests {
    @Test func `log times are in UTC with three digits of milliseconds`() {
        #expect(WallClock.text(milliseconds: 0) == "1970-01-01T00:00:00.000Z")
        #expect(WallClock.text(milliseconds: -1) == "1969-12-31T23:59:59.999Z")
        #expect(WallClock.text(milliseconds: 1_709_251_199_007) == "2024-02-29T23:59:59.007Z")
    }
}

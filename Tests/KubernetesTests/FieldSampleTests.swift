import Testing

@Suite struct FieldSampleTests {
    @Test func `every field of every kind has a sample for the API server`() {
        for samples in FieldSamples.all {
            #expect(
                samples.missing.isEmpty,
                "add to the tables of FieldSamples: \(samples.missing)"
            )
        }
    }
}

/// The URL of an AWS service such as `s3` or `sts`. The domain depends on the region's partition.
package func awsEndpoint(of service: String, in region: String) -> String {
    let domains: [(prefix: String, domain: String)] = [
        ("cn-", "amazonaws.com.cn"), ("eusc-", "amazonaws.eu"), ("us-iso-", "c2s.ic.gov"),
        ("us-isob-", "sc2s.sgov.gov"), ("us-isof-", "csp.hci.ic.gov"),
        ("eu-isoe-", "cloud.adc-e.uk"),
    ]
    let partition = domains.first { region.hasPrefix($0.prefix) }
    let domain = partition?.domain ?? "amazonaws.com"
    return "https://\(service).\(region).\(domain)"
}

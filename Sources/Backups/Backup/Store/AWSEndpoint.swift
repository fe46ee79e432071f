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

/// As in the AWS SDKs, the caller's own region comes first: a private network may reach no other.
package func stsEndpoint(bucketRegion: String, variable: (String) -> String?) -> String {
    if let endpoint = variable("AWS_ENDPOINT_URL_STS") { return endpoint }
    let region = variable("AWS_REGION") ?? variable("AWS_DEFAULT_REGION") ?? bucketRegion
    return awsEndpoint(of: "sts", in: region)
}

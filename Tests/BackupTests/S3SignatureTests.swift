import Backup
import ClusterAPI
import HTTPClient
import Testing

/// The examples of "Signature Calculations for the Authorization Header" in the S3 API reference.
@Suite struct S3SignatureTests {
    private let bucket = "https://examplebucket.s3.amazonaws.com"
    private let scope = "AKIAIOSFODNN7EXAMPLE/20130524/us-east-1/s3/aws4_request"

    private func authorization(
        _ request: HTTPRequest,
        payloadHash: String = "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"
    ) throws -> String {
        let keys = S3Credentials.ResolvedCredentials(
            accessKey: "AKIAIOSFODNN7EXAMPLE",
            secretKey: "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY"
        )
        let time = try #require(Timestamp("2013-05-24T00:00:00.5Z"))
        let signer = SignatureV4(keys: keys, region: "us-east-1")
        let signed = signer.signed(request, payloadHash: payloadHash, at: time)
        let header = signed.headers.first { $0.name == "Authorization" }
        return header?.value ?? ""
    }

    @Test func `a ranged GET is signed as in AWS's example`() throws {
        let request = HTTPRequest(.get, "\(bucket)/test.txt", headers: [("Range", "bytes=0-9")])
        let expected =
            "AWS4-HMAC-SHA256 Credential=\(scope), "
            + "SignedHeaders=host;range;x-amz-content-sha256;x-amz-date, "
            + "Signature=f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41"
        #expect(try authorization(request) == expected)
    }

    @Test func `a PUT is signed as in AWS's example`() throws {
        let request = HTTPRequest(
            .put,
            "\(bucket)/test%24file.text",
            headers: [
                ("Date", "Fri, 24 May 2013 00:00:00 GMT"),
                ("x-amz-storage-class", "REDUCED_REDUNDANCY"),
            ]
        )
        let hash = "44ce7dd67c959e0d3524ffac1771dfbba87d2b6b4b4e99e42034a8b803f8b072"
        let text = try authorization(request, payloadHash: hash)
        #expect(text.hasSuffix("98ad721746da40c64f1a55b78f14c238d841ea1380cd77a1b5971af0ece108bd"))
    }

    @Test func `a parameter without a value is signed as in AWS's example`() throws {
        let text = try authorization(HTTPRequest(.get, "\(bucket)?lifecycle"))
        #expect(text.hasSuffix("fea454ca298b7da1c68078a5d1bdbfbbe0d65c699e0f91ac7a200a0136783543"))
    }

    @Test(arguments: ["/?max-keys=2&prefix=J", ":443/?prefix=J&max-keys=2"])
    func `a listing is signed as in AWS's example`(rest: String) throws {
        let text = try authorization(HTTPRequest(.get, bucket + rest))
        #expect(text.hasSuffix("34b48302e7b5fa45bde8084f4b7868a86f0a534bc59db6670ed5711ef69dc6f7"))
    }

    /// The expected signature was computed with botocore.
    @Test func `a plus sign in the query is signed as it is sent`() throws {
        let text = try authorization(HTTPRequest(.get, "\(bucket)/?prefix=a%2Bb%20c"))
        #expect(text.hasSuffix("481cb0ed49804a0cc8bbb67de7055748e4d6d5802d56d8767bd6195a24111fcd"))
    }

    @Test(arguments: [
        ("http://h:80/a", "h"), ("http://h:443", "h:443"), ("https://A_b:9000/a", "A_b:9000"),
        ("https://[::1]:443/a", "[::1]"), ("http://[::1]:9000", "[::1]:9000"),
    ])
    func `the signed host omits only its scheme's default port`(url: String, host: String) {
        let keys = S3Credentials.ResolvedCredentials(accessKey: "a", secretKey: "b")
        let signer = SignatureV4(keys: keys, region: "r")
        let time = Timestamp(seconds: 0)
        let signed = signer.signed(HTTPRequest(.get, url), payloadHash: "", at: time)
        let header = signed.headers.first { $0.name == "Host" }
        #expect(header?.value == host)
    }

    @Test func `the domain of an AWS endpoint follows the region's partition`() {
        #expect(awsEndpoint(of: "s3", in: "eu-west-1") == "https://s3.eu-west-1.amazonaws.com")
        #expect(awsEndpoint(of: "s3", in: "cn-north-1").hasSuffix(".amazonaws.com.cn"))
        #expect(awsEndpoint(of: "sts", in: "eusc-de-east-1").hasSuffix(".amazonaws.eu"))
    }

    @Test func `STS is called in the environment's region, or else in the bucket's`() {
        var variables: [String: String] = [:]
        func endpoint() -> String { stsEndpoint(bucketRegion: "eu-west-1") { variables[$0] } }
        #expect(endpoint() == "https://sts.eu-west-1.amazonaws.com")
        variables["AWS_DEFAULT_REGION"] = "us-east-2"
        #expect(endpoint() == "https://sts.us-east-2.amazonaws.com")
        variables["AWS_REGION"] = "us-west-2"
        #expect(endpoint() == "https://sts.us-west-2.amazonaws.com")
        variables["AWS_ENDPOINT_URL_STS"] = "https://sts.example"
        #expect(endpoint() == "https://sts.example")
    }
}

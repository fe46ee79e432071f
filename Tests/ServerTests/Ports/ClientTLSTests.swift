import DiskIO
import EtcdClient
import EtcdProto
import PKI
import Server
import TestKit
import Testing

extension RunningMembers {
    /// What the client, HTTP and metrics listeners of a real process serve and refuse.
    @Suite(
        .timeLimit(.minutes(3)),
        .enabled(if: Programs.member != nil, "etcd-member is not beside the tests")
    )
    struct ClientTLSTests {
        @Test func `--trusted-ca-file alone admits only valid client certificates`() async throws {
            let bed = try TLSTestbed()
            defer { bed.stop() }
            try bed.issue(
                "expired",
                by: bed.clientCA,
                at: WallClock.milliseconds() / 1_000 - 90_000
            )
            try bed.issue("misnamed", by: bed.clientCA, hosts: ["other.example"])
            let member = try bed.start(
                TLSTestbed.mutualFlags + ["--client-cert-allowed-hostname=localhost"]
            )
            try await member.expectReady()
            #expect(try await bed.putFailure(bed.clientURL()) == nil)
            #expect(try await bed.status(bed.clientURL() + "/health") == 200)

            let refusals: [(String?, String)] = [
                (nil, "no certificate"),
                ("peer", "not signed by a trusted CA"),
                ("expired", "certificate has expired"),
                ("misnamed", "client certificate authentication failed"),
            ]
            for (name, reason) in refusals {
                let failure = try await bed.putFailure(bed.clientURL(), presenting: name)
                #expect(failure?.isHandshakeFailure == true, "\(reason)")
                #expect(try await bed.status(bed.clientURL() + "/health", presenting: name) == 0)
                try await member.expectLine(reason)
            }
            try await member.expectLine("rejected connection on client endpoint")
        }

        @Test(arguments: [0, 2])
        func `a plaintext client of a TLS port gets only an error that names the runbook`(
            threads: Int
        ) async throws {
            let bed = try TLSTestbed()
            defer { bed.stop() }
            let member = try bed.start(TLSTestbed.mutualFlags + ["--client-threads=\(threads)"])
            try await member.expectReady()
            let plaintext = bed.clientURL(scheme: "http")
            let advice = "this port requires TLS; see Troubleshooting.md#a-client-lacks-tls"

            let failure = try await bed.putFailure(plaintext)
            let text: String = failure?.description ?? ""
            #expect(text.contains(advice))
            // The operator takes such a member for unreachable, and not for one that refuses it.
            #expect(text.contains("Unavailable"))
            #expect(failure?.isHandshakeFailure == false)

            #expect(try await bed.status(plaintext + "/health") == 400)
            let body = try bed.read("response")
            #expect(body.hasPrefix(advice))
            try await member.expectLine("first record does not look like a TLS handshake")

            let read = try await bed.call(bed.clientURL()) {
                try await $0.range(RangeRequest("key"))
            }
            #expect(read.values.isEmpty)
        }

        @Test(arguments: [0, 2])
        func `a member lists its clients' certificates, and can force those clients to reconnect`(
            threads: Int
        )
            async throws
        {
            let bed = try TLSTestbed()
            defer { bed.stop() }
            try await bed.start(TLSTestbed.mutualFlags + ["--client-threads=\(threads)"])
                .expectReady()
            try bed.issue("job", by: bed.clientCA)
            #expect(try await bed.status(bed.clientURL() + "/health", presenting: "job") == 200)
            let authority = try Certificate(pem: bed.clientCA.certificate)
            try await bed.call(bed.clientURL()) { client in
                var request = CertificatesRequest()
                let seen = try await client.certificates(request).certificates
                #expect(seen.map(\.commonName).sorted() == ["client", "job"])
                #expect(seen.allSatisfy { $0.authorityKeyID == authority.keyID })
                #expect(seen.allSatisfy { $0.address == "127.0.0.1" })

                try bed.issue("client", by: bed.clientCA)
                let renewed = try Certificate(pem: bed.read("client.crt")).serialNumber
                request.reconnect = seen.map(\.serialNumber)
                try await eventually("only the renewed certificate is connected") {
                    let all = try? await client.certificates(request).certificates
                    return all?.filter { $0.connections > 0 }.map(\.serialNumber) == [renewed]
                }
            }
        }

        @Test func `a changed certificate is served without a restart`() async throws {
            let bed = try TLSTestbed()
            defer { bed.stop() }
            try await bed.start(TLSTestbed.mutualFlags).expectReady()
            let health = bed.clientURL() + "/health"
            let trustingNew = ["--cacert", "peer-ca.crt"]
            #expect(try await bed.status(health, trustingNew) == 0)
            try bed.issue("server", by: bed.peerCA)
            #expect(try await bed.status(health, trustingNew) == 200)
            #expect(try await bed.status(health) == 0)
        }

        @Test func `a port serves exactly the schemes that its URLs name`() async throws {
            let bed = try TLSTestbed()
            defer { bed.stop() }
            let urls = [
                bed.clientURL(scheme: "http"), bed.clientURL(), bed.spareURL(0, scheme: "http"),
            ]
            let member = try bed.start(
                TLSTestbed.mutualFlags + ["--listen-client-urls=" + urls.joined(separator: ",")]
            )
            try await member.expectReady()
            for url in urls {
                #expect(try await bed.putFailure(url) == nil, "\(url)")
                #expect(try await bed.status(url + "/version") == 200, "\(url)")
            }
            #expect(try await bed.putFailure(bed.clientURL(), presenting: nil) != nil)
            #expect(try await bed.putFailure(bed.spareURL(0, scheme: "https")) != nil)
            try await member.expectLine("received a TLS handshake on a plaintext port")
        }

        @Test func `the TLS version and cipher suites restrict handshakes`() async throws {
            let bed = try TLSTestbed()
            defer { bed.stop() }
            let limits = [
                "--tls-max-version=TLS1.2",
                "--cipher-suites=TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384",
            ]
            try await bed.start(TLSTestbed.mutualFlags + limits).expectReady()
            let cases: [([String], Int)] = [
                (["--ciphers", "ECDHE-ECDSA-AES256-GCM-SHA384"], 200),
                (["--ciphers", "ECDHE-ECDSA-AES128-GCM-SHA256"], 0),
                (["--tlsv1.3"], 0),
            ]
            for (options, expected) in cases {
                let all = options + ["--cacert", "client-ca.crt"]
                let status = try await bed.status(bed.clientURL() + "/version", all)
                #expect(status == expected, "\(options)")
            }
        }

        @Test
        func `metrics URLs serve only metrics and health, and client HTTP URLs serve no gRPC`()
            async throws
        {
            let bed = try TLSTestbed()
            defer { bed.stop() }
            let metrics = [bed.spareURL(0, scheme: "http"), bed.spareURL(1, scheme: "https")]
            let http = bed.spareURL(2, scheme: "https")
            let listeners = [
                "--listen-metrics-urls=" + metrics.joined(separator: ","),
                "--listen-client-http-urls=" + http,
            ]
            try await bed.start(TLSTestbed.mutualFlags + listeners).expectReady()
            for url in metrics {
                for route in ["/metrics", "/health?serializable=true", "/livez", "/readyz"] {
                    #expect(try await bed.status(url + route) == 200, "\(url)\(route)")
                }
                for route in ["/version", "/v3/kv/range"] {
                    #expect(try await bed.status(url + route) == 404, "\(url)\(route)")
                }
                #expect(try await bed.putFailure(url) != nil)
            }
            #expect(try await bed.status(metrics[1] + "/health", presenting: nil) == 0)
            #expect(try await bed.status(http + "/version") == 200)
            #expect(try await bed.putFailure(http) != nil)
            #expect(try await bed.putFailure(bed.clientURL()) == nil)
            #expect(try await bed.status(bed.clientURL() + "/version") != 200)
        }

        @Test
        func `auto-TLS reuses its certificate after a restart, unless the key does not match`()
            async throws
        {
            let bed = try TLSTestbed()
            defer { bed.stop() }
            let flags = ["--auto-tls", "--self-signed-cert-validity=2"]
            let file = "m0/fixtures/client/cert.pem"
            var certificates: [String] = []
            for round in 0..<3 {
                if round == 2 { try bed.write("m0/fixtures/client/key.pem", bed.peerCA.key) }
                let member = try bed.start(peers: [bed.peerURL(scheme: "http")], flags)
                try await member.expectReady()
                let health = bed.clientURL() + "/health"
                #expect(try await bed.status(health, presenting: nil, ["--cacert", file]) == 200)
                certificates.append(try bed.read(file))
                member.killAndWait()
            }
            #expect(certificates[1] == certificates[0])
            #expect(certificates[2] != certificates[0])
            let expiry = try Certificate(pem: certificates[0]).notAfter
            let hours: Int64 = (expiry - WallClock.milliseconds() / 1_000) / 3_600
            #expect(abs(hours - 17_520) <= 2)
        }

        @Test(
            arguments: [
                ("--cert-file=missing.crt", "missing.crt"),
                ("--key-file=client.key", "cannot set up client TLS"),
                ("--client-crl-file=missing.crl", "missing.crl"),
                ("--peer-trusted-ca-file=peer.key", "cannot set up peer TLS"),
                ("--cipher-suites=TLS_NONSENSE", "TLS_NONSENSE"),
            ]
        )
        func `an unusable TLS file stops the member before it creates anything`(
            flag: String,
            text: String
        ) throws {
            let bed = try TLSTestbed()
            defer { bed.stop() }
            let member = try bed.start(TLSTestbed.mutualFlags + [flag])
            #expect(member.wait() == ExitCode.configuration.rawValue)
            #expect(member.output.contains(text), "\(member.output)")
            #expect(try FileDisk().status(bed.path("m0")) == nil)
        }
    }
}

import Backup
import TestKit
import Testing

@Suite(.serialized) struct GCSCredentialsTests {
    private static func externalAccount(
        _ server: CloudStoreServer,
        source: String,
        more: String = ""
    ) -> String {
        """
        {"type": "external_account", "audience": "\(server.audience ?? "")", \(more)
         "subject_token_type": "urn:ietf:params:oauth:token-type:jwt",
         "token_url": "\(server.url)/v1/token", "credential_source": \(source)}
        """
    }

    @Test
    func `GCS credentials come from the spec, then the environment, then the metadata server`()
        async throws
    {
        try await CloudStores.with(.gcs) { stores in
            let windows = stores.server.readOnlyCredentials.replacing("\n", with: "\r\n")
            try stores.write("\u{FEFF}\(windows)", to: "/reader")
            let variables = ["GOOGLE_APPLICATION_CREDENTIALS": "/reader"]
            #expect(try stores.open(variables: variables).create("a/1", []) == .made)
            let reader = stores.open(file: nil, variables: variables)
            expectFailure(.denied, "reader lacks") { try reader.create("a/2", []) }
            let withFiles = try await stores.server.inject()
            #expect(!withFiles.contains { $0.contains("computeMetadata") })

            let store = stores.open(file: nil)
            #expect(try store.create("a/2", []) == .made)
            #expect(try store.list("a").count == 2)
            let first = try await stores.server.inject(["revoke": true])
            #expect(first.count { $0.contains("computeMetadata") } == 1)
            #expect(try store.list("a").count == 2)
        }
    }

    @Test func `a GCS external account exchanges its token, with or without impersonation`()
        async throws
    {
        try await CloudStores.with(.gcs) { stores in
            let (server, token) = (stores.server, CloudStoreServer.federatedToken)
            let plain = Self.externalAccount(server, source: #"{"file": "/token"}"#)
            try stores.write(plain, to: "/credentials")
            try stores.write("expired", to: "/token")
            let store = stores.open()
            expectFailure(.denied, "“invalid_grant") { try store.list("a") }
            try stores.write(token + "\n", to: "/token")
            #expect(try store.list("a").isEmpty)
            expectFailure(.denied, "permissions") { try store.create("a/1", []) }

            let format = #"{"type": "json", "subject_token_field_name": "id_token"}"#
            let url = try #require(server.impersonationURL)
            let impersonating = Self.externalAccount(
                server,
                source: #"{"file": "/token", "format": \#(format)}"#,
                more: #""service_account_impersonation_url": "\#(url)","#
            )
            try stores.write(impersonating, to: "/credentials")
            try stores.write(#"{"expires_in": 1, "id_token": "\#(token)"}"#, to: "/token")
            #expect(try store.create("a/1", []) == .made)
        }
    }

    @Test
    func `invalid GCS credentials fail without leaking secrets or falling back`() async throws {
        try await CloudStores.with(.gcs) { stores in
            let account =
                #""type": "service_account", "client_email": "a", "private_key": "SECRET""#
            let source = #"{"url": "\#(stores.server.url)/subject"}"#
            let problems: [(String, String)] = [
                ("SECRET", "is not a JSON file"),
                (#"{"type": "authorized_user", "refresh_token": "SECRET"}"#, "authorized_user"),
                ("{\(account)}", "lacks the field token_uri"),
                (#"{\#(account), "token_uri": "\#(stores.server.url)/token"}"#, "not an RSA"),
                (Self.externalAccount(stores.server, source: source), "is not a file"),
            ]
            for (text, problem) in problems {
                try stores.write(text, to: "/credentials")
                let message = expectFailure(.misconfigured, problem) { try stores.open().list("a") }
                #expect(message.contains("/credentials") && !message.contains("SECRET"))
            }
            expectFailure(.misconfigured, "/none") { try stores.open(file: "/none").list("a") }
            let requests = try await stores.server.inject()
            #expect(requests.isEmpty)

            try stores.write(stores.server.credentials, to: "/credentials")
            stores.skew = .seconds(3600)
            expectFailure(.denied, "clock") { try stores.open().list("a") }
        }
    }
}

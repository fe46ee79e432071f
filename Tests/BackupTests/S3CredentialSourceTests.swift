import Backup
import ClusterAPI
import DiskIO
import StorageDoubles
import Testing

/// The choice between credential sources, and what happens when one fails.
@Suite struct S3CredentialSourceTests {
    private typealias Request = ScriptedServer.Request
    private typealias Answer = ScriptedServer.Answer

    private static let expiry = noon.advanced(by: .seconds(3600))
    private static let profiles = """
        [default]
        aws_access_key_id = first
        aws_secret_access_key = s
        [backups]
        ; rotated monthly
        AWS_ACCESS_KEY_ID = second
        AWS_SECRET_ACCESS_KEY = s
        aws_session_token =
        """

    /// Serves the keys of a role, as the instance metadata service or a container's agent.
    private static func role(_ request: Request) -> Answer {
        let document = """
            {"AccessKeyId": "role", "SecretAccessKey": "s", "Token": "t", "Expiration": "\(expiry)"}
            """
        let isName = request.method == "PUT" || request.uri.hasSuffix("/security-credentials/")
        return Answer(body: Array((isName ? "name" : document).utf8))
    }

    /// Credentials for a user whose home is `/home`. `SERVER` in a variable stands for the mock,
    /// which is always the metadata service too.
    private static func credentials(
        _ server: ScriptedServer,
        _ variables: [String: String],
        files: [String: String] = [:],
        file: String? = nil,
        profile: String? = nil,
        now: @escaping () -> Timestamp = { noon }
    ) throws -> S3Credentials {
        let disk = MemoryDisk()
        try disk.createDirectory("/home/.aws")
        for (path, text) in files { _ = try disk.file(path, Array(text.utf8)) }
        let address = server.address
        var environment = variables.mapValues { $0.replacing("SERVER", with: address) }
        environment["HOME"] = "/home"
        environment["AWS_EC2_METADATA_SERVICE_ENDPOINT"] = address
        return S3Credentials(
            file: file,
            profile: profile,
            on: disk,
            variable: { [environment] name in environment[name] },
            now: now
        )
    }

    /// The keys that are found on an instance with a role.
    private static func find(
        _ variables: [String: String] = [:],
        files: [String: String] = [:],
        file: String? = nil,
        profile: String? = nil
    ) async throws -> S3Credentials.ResolvedCredentials {
        let server = try await ScriptedServer { Self.role($0) }
        defer { Task { await server.close() } }
        let source = try credentials(server, variables, files: files, file: file, profile: profile)
        return try source.current(region: "us-east-1")
    }

    // MARK: - Profiles

    @Test func `the shared AWS credentials files take precedence over the instance's role`()
        async throws
    {
        let standard = try await Self.find(files: ["/home/.aws/credentials": Self.profiles])
        #expect(standard.accessKey == "first")
        let variables = ["AWS_SHARED_CREDENTIALS_FILE": "/keys", "AWS_PROFILE": "backups"]
        let moved = try await Self.find(variables, files: ["/keys": Self.profiles])
        #expect(moved.accessKey == "second")
        let config = "[profile b]\r\naws_access_key_id=third\r\naws_secret_access_key=s\r\n"
        let named = try await Self.find(["AWS_PROFILE": "b"], files: ["/home/.aws/config": config])
        #expect(named.accessKey == "third")
    }

    @Test
    func `a default profile without credentials falls back to the instance's role`() async throws {
        let keys = try await Self.find(files: ["/home/.aws/config": "[default]\nregion = x"])
        #expect(keys.accessKey == "role")
    }

    @Test func `AWS keys in the environment override AWS_PROFILE, but not the spec's profile`()
        async throws
    {
        let variables = [
            "AWS_ACCESS_KEY_ID": "environment", "AWS_SECRET_ACCESS_KEY": "s",
            "AWS_PROFILE": "default",
        ]
        let files = ["/home/.aws/credentials": Self.profiles]
        let implicit = try await Self.find(variables, files: files)
        #expect(implicit.accessKey == "environment")
        let explicit = try await Self.find(variables, files: files, profile: "backups")
        #expect(explicit.accessKey == "second")
    }

    @Test func `a credentials file may have upper-case keys and an empty token`() async throws {
        let files = ["/keys": Self.profiles]
        let keys = try await Self.find(files: files, file: "/keys", profile: "backups")
        #expect(keys == S3Credentials.ResolvedCredentials(accessKey: "second", secretKey: "s"))
        #expect(keys.token == nil)
    }

    @Test(arguments: [
        ("default", "[default]\nsso_session = company", "uses sso_session"),
        ("default", "[default]\ncredential_process = /bin/keys", "uses credential_process"),
        ("default", "[default]\naws_access_key_id = a", "lacks"),
        ("b", "[profile b]\nrole_arn = r\nsource_profile = default", "uses role_arn"),
        ("b", "[profile other]\nregion = x", "in profile b"),
    ])
    func `an unusable profile is an error and does not fall back to the instance's role`(
        name: String,
        config: String,
        expected: String
    ) async {
        let error = await #expect(throws: StoreError.self) {
            _ = try await Self.find(["AWS_PROFILE": name], files: ["/home/.aws/config": config])
        }
        let text = error?.description ?? ""
        #expect(error?.kind == .misconfigured)
        #expect(text.contains(expected))
    }

    // MARK: - Renewal

    @Test func `after a failed renewal, the old S3 keys are used until they expire`() async throws {
        let server = try await ScriptedServer { request in
            request.number == 0 ? Self.role(request) : Answer(status: 503)
        }
        defer { Task { await server.close() } }
        var time = noon
        let variables = ["AWS_CONTAINER_CREDENTIALS_FULL_URI": "SERVER/keys"]
        let source = try Self.credentials(server, variables, now: { time })
        let first = try source.current(region: "us-east-1")
        time = noon.advanced(by: .seconds(3590))
        let second = try source.current(region: "us-east-1")
        #expect(second == first)
        time = Self.expiry
        let error = #expect(throws: StoreError.self) { try source.current(region: "us-east-1") }
        #expect(error?.kind == .unavailable)
    }

    @Test func `a request is retried when STS is briefly unavailable`() async throws {
        let server = try await ScriptedServer { request in
            if request.number == 0 { return Answer(status: 503) }
            let text = """
                <R><AssumeRoleWithWebIdentityResult><Credentials><AccessKeyId>a</AccessKeyId>
                <SecretAccessKey>s</SecretAccessKey></Credentials>
                </AssumeRoleWithWebIdentityResult></R>
                """
            return Answer(body: Array(text.utf8))
        }
        defer { Task { await server.close() } }
        let variables = [
            "AWS_ROLE_ARN": "r", "AWS_WEB_IDENTITY_TOKEN_FILE": "/token",
            "AWS_ENDPOINT_URL_STS": "SERVER",
        ]
        let source = try Self.credentials(server, variables, files: ["/token": "jwt"])
        let bucket = S3Store.Configuration(bucket: "b", region: "x", endpoint: server.address)
        let creation = try S3Store(bucket, source, pause: { _ in }).create("a", [1])
        #expect(creation == .made)
    }

    // MARK: - Containers and instances

    /// Only parses the variables; no request is sent.
    private static func containerURL(full: String, relative: String? = nil) throws -> String? {
        var variables = ["AWS_CONTAINER_CREDENTIALS_FULL_URI": full]
        variables["AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"] = relative
        let endpoint = try ContainerEndpoint.find(variable: { variables[$0] })
        return endpoint?.url
    }

    @Test func `a container credentials endpoint must be local or use TLS`() throws {
        for url in ["http://127.0.0.2:80/a", "http://[::1]/a", "https://agent.invalid/a"] {
            let found = try Self.containerURL(full: url)
            #expect(found == url)
        }
        let refused = [
            "http://agent.invalid/a", "http://127.0.0.1.invalid/a", "127.0.0.1/a",
            "http://127.0.0.1:80@agent.invalid/a", "http://agent.invalid\\@127.0.0.1/a",
        ]
        for url in refused {
            #expect(throws: StoreError.self) { try Self.containerURL(full: url) }
        }
    }

    @Test func `the relative container URI takes precedence over the full one`() throws {
        let url = try Self.containerURL(full: "http://127.0.0.1/full", relative: "/relative")
        #expect(url?.hasSuffix("/relative") == true)
    }

    @Test func `a container token with a line break is rejected`() async {
        let variables = [
            "AWS_CONTAINER_CREDENTIALS_FULL_URI": "SERVER/keys",
            "AWS_CONTAINER_AUTHORIZATION_TOKEN": "first\r\nsecond",
        ]
        let error = await #expect(throws: StoreError.self) { _ = try await Self.find(variables) }
        #expect(error?.kind == .misconfigured)
    }

    @Test func `AWS_EC2_METADATA_DISABLED is read in any letter case`() async {
        let error = await #expect(throws: StoreError.self) {
            _ = try await Self.find(["AWS_EC2_METADATA_DISABLED": "True"])
        }
        #expect(error?.kind == .misconfigured)
    }

    @Test func `IMDSv1 is used when the token request gets no response`() async throws {
        let server = try await ScriptedServer { request in
            request.method == "PUT" ? Answer(isSilent: true) : Self.role(request)
        }
        defer { Task { await server.close() } }
        let keys = try Self.credentials(server, [:]).current(region: "us-east-1")
        #expect(keys.accessKey == "role")
    }
}

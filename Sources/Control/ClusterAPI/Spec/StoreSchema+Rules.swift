/// Names are checked by rules rather than field types, so that a spec stored by an earlier release
/// still decodes.
extension StoreSchema {
    typealias Rule = SpecRule<EtcdCluster>
    private typealias Store = ClusterSpec.Backup.Store

    /// A CEL expression that is true if `owner.store` is set to one of the kinds.
    static func isSet(in owner: String) -> String {
        let tests: [String] = kinds.map { "has(\(owner).store.\($0))" }
        return "(has(\(owner).store) && (\(tests.joined(separator: " || "))))"
    }

    var rules: [Rule] {
        let exclusions: [Rule] = Self.kinds.indices.dropFirst().map { exclusion(ofKindAt: $0) }
        let shared: [Rule] = Service.allCases.flatMap { accessRules(of: $0) }
        return [exclusions, fileRules, s3Rules, pvcRules, cloudRules, shared].flatMap(\.self)
    }

    private func exclusion(ofKindAt index: Int) -> Rule {
        let kind = Self.kinds[index]
        let earlier = Array(Self.kinds[..<index])
        let tests: [String] = earlier.map { "!has(self.\($0))" }
        return .error(
            "\(path).\(kind)",
            and: "\(path).file.path",
            cel: CELRule(
                at: path,
                "!has(self.\(kind)) || (\(tests.joined(separator: " && ")))",
                says: "\(kind) must not be set together with \(earlier.joined(separator: " or "))"
            )
        ) { subject in
            guard subject.has("\(path).\(kind)"),
                let other = earlier.first(where: { subject.has("\(path).\($0)") })
            else { return nil }
            return "must not be set together with \(path).\(other); remove one of them"
        }
    }

    private var fileRules: [Rule] {
        let file = "\(path).file"
        return [
            .error(
                file,
                and: "\(file).path",
                cel: CELRule(at: file, "has(self.path)", says: "path is required")
            ) { subject in
                subject.has(file) && !subject.has("\(file).path")
                    ? "path is required; set it to the directory to store backups in" : nil
            },
            .warning("\(file).path") { subject in
                let folder = store(of: subject).folder ?? ""
                return folder.hasPrefix("/tmp/") ? "backups in /tmp may be lost on reboot" : nil
            },
        ]
    }

    private var pvcRules: [Rule] {
        [
            EtcdCluster.requires(["claimName"], in: "\(path).pvc"),
            .error(
                "\(path).pvc.path",
                cel: CELRule(
                    at: "\(path).pvc",
                    "!has(self.path) || !self.path.matches('(^|/)[.][.]?(/|$)')",
                    says: "path must not have . or .. as a segment"
                )
            ) { subject in
                let directory = store(of: subject).pvc?.path ?? ""
                guard ClusterSpec.Backup.S3.hasDotSegment(directory) else { return nil }
                return "must not have . or .. as a segment; use a path such as backups/etcd"
            },
        ]
    }

    private var s3Rules: [Rule] {
        let group = path(of: .s3)
        return [
            .error(
                group,
                and: "\(group).bucket",
                "\(group).region",
                cel: CELRule(
                    at: group,
                    "has(self.bucket) && has(self.region) && self.bucket != '' "
                        + "&& self.region != ''",
                    says: "bucket and region are required"
                )
            ) { subject in
                guard subject.has(group) else { return nil }
                let s3 = store(of: subject).s3
                let isComplete = s3?.bucket.isEmpty == false && s3?.region.isEmpty == false
                return isComplete ? nil : "bucket and region are required"
            },
            .error(
                "\(group).bucket",
                cel: CELRule(
                    at: group,
                    "!has(self.bucket) || (self.bucket.matches('^[A-Za-z0-9._:-]*$') "
                        + "&& self.bucket != '.' && self.bucket != '..')",
                    says: "bucket must be a bucket name, without a scheme or a path"
                )
            ) { subject in
                let bucket = store(of: subject).s3?.bucket ?? ""
                if bucket.isEmpty || ClusterSpec.Backup.S3.isBucketName(bucket) { return nil }
                return "\"\(bucket)\" is not a bucket name; use a name such as etcd-backups, and "
                    + "put any path in \(group).prefix"
            },
            .error(
                "\(group).kmsKeyId",
                and: "\(group).serverSideEncryption",
                cel: CELRule(
                    at: group,
                    "!has(self.kmsKeyId) || (has(self.serverSideEncryption) "
                        + "&& self.serverSideEncryption == 'aws:kms')",
                    says: "kmsKeyId requires serverSideEncryption aws:kms"
                )
            ) { subject in
                guard let s3 = store(of: subject).s3 else { return nil }
                if s3.kmsKeyID == nil || s3.serverSideEncryption == .kms { return nil }
                return "requires \(group).serverSideEncryption; set it to aws:kms"
            },
            .warning("\(group).addressing", and: "\(group).bucket") { subject in
                guard let s3 = store(of: subject).s3, s3.addressing == .virtualHost,
                    s3.bucket.contains("."), s3.endpoint?.hasPrefix("http:") != true
                else { return nil }
                return "wildcard TLS certificates do not cover a bucket name with dots; use Path"
            },
            .error(
                "\(group).profile",
                and: "\(group).credentialsSecretRef.key",
                cel: CELRule(
                    at: group,
                    "!has(self.profile) || !has(self.credentialsSecretRef) "
                        + "|| has(self.credentialsSecretRef.key)",
                    says: "profile requires credentialsSecretRef.key"
                )
            ) { subject in
                guard let s3 = store(of: subject).s3, s3.profile != nil,
                    let secret = s3.credentialsSecretRef, secret.key == nil
                else { return nil }
                return "requires credentialsSecretRef.key; set it to the key that holds the "
                    + "profiles"
            },
        ]
    }

    private var cloudRules: [Rule] {
        [
            EtcdCluster.requires(["account", "container"], in: path(of: .azure)),
            name(
                "account",
                of: .azure,
                matches: "^[a-z0-9]{3,24}$",
                "3 to 24 lowercase letters and digits"
            ) { $0.azure?.account },
            name(
                "container",
                of: .azure,
                matches: "^[a-z0-9][a-z0-9-]{1,61}[a-z0-9]$",
                without: "--",
                "3 to 63 lowercase letters and digits, with single hyphens between them"
            ) { $0.azure?.container },
            EtcdCluster.requires(["bucket"], in: path(of: .gcs)),
            name(
                "bucket",
                of: .gcs,
                matches: "^[a-z0-9][a-z0-9._-]{1,220}[a-z0-9]$",
                "3 to 222 lowercase letters, digits, hyphens, underscores and dots, starting and "
                    + "ending with a letter or digit"
            ) { $0.gcs?.bucket },
        ]
    }

    /// The message omits the value, which may be a URL with a token or a connection string.
    private func name(
        _ field: String,
        of service: Service,
        matches pattern: String,
        without forbidden: String? = nil,
        _ expectation: String,
        value: @escaping @Sendable (Store) -> String?
    ) -> Rule {
        let group = path(of: service)
        var test = "self.\(field).matches('\(pattern)')"
        if let forbidden { test += " && !self.\(field).contains('\(forbidden)')" }
        return .error(
            "\(group).\(field)",
            cel: CELRule(
                at: group,
                "!has(self.\(field)) || (\(test))",
                says: "\(field) must be a name of \(expectation)"
            )
        ) { subject in
            guard let name = value(store(of: subject)), subject.has("\(group).\(field)") else {
                return nil
            }
            guard let regex = try? Regex(pattern) else { fatalError("invalid pattern \(pattern)") }
            let hasForbidden = forbidden.map { name.contains($0) } ?? false
            let isASCII = name.allSatisfy(\.isASCII)
            if isASCII, !hasForbidden, name.wholeMatch(of: regex) != nil { return nil }
            return "expected a name of \(expectation); put any URL in endpoint, and any path in "
                + "prefix"
        }
    }

    private func accessRules(of service: Service) -> [Rule] {
        let group = path(of: service)
        let credentials = service == .gcs ? ["name", "key"] : ["name"]
        var rules: [Rule] = [
            EtcdCluster.requires(["name", "key"], in: "\(group).caSecretRef"),
            EtcdCluster.requires(credentials, in: "\(group).credentialsSecretRef"),
            .error(
                "\(group).prefix",
                cel: CELRule(
                    at: group,
                    "!has(self.prefix) || !self.prefix.matches('(^|/)[.][.]?(/|$)')",
                    says: "prefix must not have . or .. as a path segment"
                )
            ) { subject in
                let prefix = store(of: subject)[service: service]?.prefix ?? ""
                guard ClusterSpec.Backup.S3.hasDotSegment(prefix) else { return nil }
                return "must not have . or .. as a path segment; use a prefix such as clusters/etcd"
            },
        ]
        let endpoint = "\(group).endpoint"
        for name in ["caFile", "caSecretRef"] {
            let rule = EtcdCluster.ignored("\(group).\(name)", dependingOn: [endpoint]) { subject in
                let url = store(of: subject)[service: service]?.endpoint ?? ""
                guard url.hasPrefix("http://") else { return nil }
                return EtcdCluster.unless(endpoint, is: "an https URL")
            }
            rules.append(rule)
        }
        return rules
    }

    private func store(of subject: Rule.Subject) -> Store { subject.cluster.spec[store: slot] }
}

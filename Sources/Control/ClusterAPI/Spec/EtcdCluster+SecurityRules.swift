/// Rules between the fields of `spec.tls` and `spec.auth`.
extension EtcdCluster {
    private typealias Rules = [SpecRule<EtcdCluster>]

    static let securityRules: [SpecRule<EtcdCluster>] = [
        sourceRules, tlsRules, authRules, securityAdvice,
    ].flatMap(\.self)

    private static let mode = "spec.tls.mode"

    private static let sourceRules: Rules = ClusterSpec.TLS.Provided().sources.flatMap { entry in
        [exactlyOne("secretName", "directory", in: entry.path), secretOptions(in: entry.path)]
    }

    private static func secretOptions(in group: String) -> SpecRule<EtcdCluster> {
        let message = "caSecretName and keys require secretName"
        let rule = "has(self.secretName) || !has(self.caSecretName) && !has(self.keys)"
        return .error(group, cel: CELRule(at: group, rule, says: message)) { subject in
            let hasOption = subject.has("\(group).caSecretName") || subject.has("\(group).keys")
            return hasOption && !subject.has("\(group).secretName") ? message : nil
        }
    }

    private static let tlsRules: Rules = [
        .error(
            "spec.tls.provided",
            and: mode,
            cel: CELRule(
                at: "spec.tls",
                "!has(self.mode) || self.mode != 'Provided' || (has(self.provided) "
                    + "&& has(self.provided.server) && has(self.provided.peer) "
                    + "&& has(self.provided.operator))",
                says: "mode Provided requires provided.server, provided.peer and provided.operator"
            )
        ) { subject in
            let tls = subject.cluster.spec.tls
            let missing: [String] = tls.provided.sources
                .filter { !subject.has($0.path) && $0.source == ClusterSpec.TLS.Source() }
                .map(\.path)
            guard tls.mode == .provided, !missing.isEmpty else { return nil }
            return "mode Provided needs three certificates; set \(missing.joined(separator: ", "))"
        },
        .error(
            "spec.adopt.endpoint",
            and: mode,
            cel: CELRule(
                at: "spec",
                "!has(self.adopt) || !has(self.adopt.endpoint) "
                    + "|| !self.adopt.endpoint.matches('(?i)https://') "
                    + "|| (has(self.tls) && has(self.tls.mode) && self.tls.mode == 'Provided')",
                says: "an https adopt.endpoint requires tls.mode Provided"
            )
        ) { subject in
            let spec = subject.cluster.spec
            guard spec.adopt?.hasPrefix("https://") == true, spec.tls.mode != .provided else {
                return nil
            }
            return "an https endpoint requires spec.tls.mode Provided, with certificates from the "
                + "cluster's own CAs; remove spec.adopt if the adoption is complete"
        },
    ]

    private static let authRules: Rules = [
        .warning("spec.auth.enabled", and: mode, "spec.tls.client.allowPlaintext") { subject in
            let spec = subject.cluster.spec
            guard spec.auth.enabled == true, spec.tls.servesPlaintext else { return nil }
            return "without TLS, passwords and tokens cross the network in the clear; "
                + subject.cluster.plaintextRemedy
        },
        exactlyOne("file", "secretKeyRef", in: passwordPath),
        requires(["name", "key"], in: passwordSecretPath),
        requires(["name", "key"], in: userSecretPath),
    ]

    private static let securityAdvice: Rules = [
        .warning(mode) { subject in
            let spec = subject.cluster.spec
            guard !subject.has(mode), !spec.isExternal, spec.tls.servesPlaintext else { return nil }
            guard spec.tls.isEnabled else {
                return "is not set, so the cluster stays plaintext, but a new one from this spec "
                    + "may get TLS; add `tls: {mode: Disabled}`, or `tls: {mode: Auto}` to close it"
            }
            if subject.has("spec.tls.client.allowPlaintext") { return nil }
            return "is not set, so the cluster keeps its earlier settings, which allow plaintext; "
                + "set it to \(spec.tls.mode.rawValue) to drop them"
        },
        needs(.auto, "spec.tls.rotateBefore"),
        needs(.auto, "spec.tls.extraNames"),
        needs(.auto, "spec.tls.rotateCA"),
        needsTLS("spec.tls.caGracePeriod"),
        needsTLS("spec.tls.waitForClients"),
        needsTLS("spec.tls.secretKeyAliases"),
        needs(.auto, "spec.tls.adminSecret"),
        .warning("spec.tls.adminSecret", and: mode) { subject in
            let tls = subject.cluster.spec.tls
            guard tls.adminSecret == true, tls.mode == .auto else { return nil }
            return "anyone who can read the Secret \(subject.cluster.metadata.name)-admin can act "
                + "as root, as any user and as a member, until the CAs are rotated"
        },
        needs(.provided, "spec.tls.provided"),
        needsTLS("spec.tls.client"),
        ignored(passwordPath, dependingOn: ["spec.auth.enabled"]) { subject in
            subject.cluster.spec.auth.enabled == true
                ? nil : unless("spec.auth.enabled", is: "true")
        },
        .warning("spec.network.address", and: mode) { subject in
            let address = subject.cluster.spec.network.address
            if (try? NetworkAddress(parsing: address))?.isLoopback == true { return nil }
            return subject.cluster.plaintextWarning(reaching: address)
        },
    ]

    private static func needsTLS(_ path: String) -> Rules.Element {
        ignored(path, dependingOn: [mode]) { subject in
            subject.cluster.spec.tls.isEnabled ? nil : unless(mode, is: "Auto or Provided")
        }
    }

    /// The warning for members that listen beyond loopback; nil if all clients need TLS or a login.
    func plaintextWarning(reaching place: String) -> String? {
        guard spec.tls.servesPlaintext, spec.auth.enabled != true, !spec.isExternal else {
            return nil
        }
        return "\(Self.openAccessWarning) \(place) can read and modify all data; \(plaintextRemedy)"
    }

    /// The prefix of `plaintextWarning`.
    package static let openAccessWarning =
        "without TLS and authentication, any client that can reach"

    private var plaintextRemedy: String {
        spec.tls.isEnabled
            ? "remove spec.tls.client.allowPlaintext once all clients use TLS"
            : "set spec.tls.mode to Auto"
    }

    private static func needs(
        _ wanted: ClusterSpec.TLS.Mode,
        _ path: String
    ) -> SpecRule<EtcdCluster> {
        ignored(path, dependingOn: [mode]) { subject in
            subject.cluster.spec.tls.mode == wanted ? nil : unless(mode, is: wanted.rawValue)
        }
    }

    private static func exactlyOne(
        _ first: String,
        _ second: String,
        in group: String
    ) -> SpecRule<EtcdCluster> {
        let message = "exactly one of \(first) and \(second) must be set"
        let cel = CELRule(at: group, "has(self.\(first)) != has(self.\(second))", says: message)
        return .error(group, cel: cel) { subject in
            let hasOne = subject.has("\(group).\(first)") != subject.has("\(group).\(second)")
            return subject.has(group) && !hasOne ? message : nil
        }
    }
}

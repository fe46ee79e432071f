/// The TLS and authentication settings of another operator's cluster.
struct OriginalSecurity {
    /// What a field of the original's TLS settings names.
    enum Slot: Hashable, Sendable {
        /// The Secrets with a certificate and its key. `client` is the operator's.
        case server, peer, client
        /// The Secret with the CA that verifies the server certificate.
        case serverCA
        /// The Secrets with the CAs that the members trust.
        case clientCA, peerCA
        /// The keys of those two CAs in their Secrets.
        case clientCAKey, peerCAKey
        case unused
    }

    var names: [Slot: String] = [:]
    /// The first field or flag that may enable TLS and has no place in `spec.tls.provided`.
    var unmapped: String?
    var requiresLogin = false
    /// The Secret that has root's password in its key `password`.
    var rootSecret: String?

    var usesTLS: Bool { unmapped != nil || !names.isEmpty }

    /// Why the original's Secrets cannot serve in mode `Provided`; nil if they can.
    var obstacle: String? {
        if let unmapped { return "\(unmapped) has no equivalent" }
        if names[.server] == nil { return "the original names no server certificate" }
        if names[.peer] == nil, names[.peerCA] != nil {
            return "the original names no peer certificate"
        }
        // In mode `Provided`, members also accept client certificates from the server's CA.
        if let server = names[.serverCA], let client = names[.clientCA], server != client {
            return "mode Provided would admit clients of the CA in \(server), not only \(client)"
        }
        return nil
    }

    /// Records a flag that may enable or restrict TLS, and returns whether it is one.
    mutating func take(flag name: String, _ value: String?) -> Bool {
        guard ManagedFlags.tls.contains(name) || name == "config-file", value != "false" else {
            return false
        }
        unmapped = unmapped ?? "--\(name)"
        return true
    }

    /// Records every value below `path`. The keys of `slots` are relative to it.
    mutating func take(tls tree: FieldTree, at path: FieldPath, _ slots: [String: Slot]) {
        if tree.value == .map([]) || tree.value == .bool(false) { return }
        take(tree, at: path, below: FieldPath(), slots)
    }

    private mutating func take(
        _ tree: FieldTree,
        at root: FieldPath,
        below path: FieldPath,
        _ slots: [String: Slot]
    ) {
        for field in tree.fields {
            take(field.value, at: root, below: path.appending(field.key), slots)
        }
        guard tree.fields.isEmpty, tree.value != .null, tree.value != .string("") else { return }
        // An API server returns an optional reference that is not set as an empty map.
        if tree.value == .map([]), slots["\(path).name"] != nil { return }
        if let slot = slots[path.description], case .string(let name) = tree.value {
            names[slot] = name
        } else {
            unmapped = unmapped ?? FieldPath(root.names + path.names).description
        }
    }
}

extension Converter {
    private typealias Role = ClusterSpec.TLS.Provided.Role

    /// Sets `spec.tls`. Client certificates stay required unless the original is known not to ask.
    mutating func setTLS(_ mark: SourceMark?) {
        let path = FieldPath(["spec", "tls"])
        let name = cluster.metadata.name
        guard security.usesTLS else { return set("spec.tls.mode", .string("Disabled"), mark) }
        if let obstacle = security.obstacle {
            set("spec.tls.mode", .string("Auto"), mark)
            let message =
                "mode Auto issues new CAs and certificates, because \(obstacle); clients must use "
                + "https with the CA and certificate from the Secret \(name)-client or from "
                + "`etcd-operator credentials`"
            return warn(path, message, mark)
        }
        setProvided(mark)
        let message =
            "mode Provided uses the original's Secrets, so clients keep their CA and certificates; "
            + "the members start once the server and peer certificates allow server and client "
            + "use and cover *.\(name)-peers.\(cluster.name.namespace).svc; on one machine, "
            + "replace each Secret with a directory"
        warn(path, message, mark)
        for problem in cluster.problems(on: .kubernetes) where problem.path.hasPrefix("spec.tls.") {
            warn(FieldPath(parsing: problem.path), problem.message, mark)
        }
    }

    private mutating func setProvided(_ mark: SourceMark?) {
        let names = security.names
        let server = names[.server] ?? ""
        let ca = (
            secret: names[.clientCA] ?? names[.serverCA] ?? server,
            key: names[.clientCAKey] ?? caKey(of: .server)
        )
        set("spec.tls.mode", .string("Provided"), mark)
        provide(.server, from: server, keysOf: .server, ca: ca, mark)
        // The server certificate stands in for one that the original does not have.
        if let peer = names[.peer] {
            let own = (secret: names[.peerCA] ?? peer, key: names[.peerCAKey] ?? caKey(of: .peer))
            provide(.peer, from: peer, keysOf: .peer, ca: own, mark)
        } else {
            provide(.peer, from: server, keysOf: .server, ca: ca, mark)
        }
        // Members trust the operator's CA too, so it must be the one that the original trusts.
        if let client = names[.client] {
            provide(.operator, from: client, keysOf: .operator, ca: ca, mark)
        } else {
            provide(.operator, from: server, keysOf: .server, ca: ca, mark)
        }
        if names[.client] == nil, names[.clientCA] == nil {
            set("spec.tls.client.requireCertificate", .bool(false), mark)
        }
    }

    private func caKey(of role: Role) -> String {
        origin.keyStems[role].map { "\($0)-ca.crt" } ?? "ca.crt"
    }

    private mutating func provide(
        _ role: Role,
        from secret: String,
        keysOf owner: Role,
        ca: (secret: String, key: String),
        _ mark: SourceMark?
    ) {
        set("\(role.path).secretName", .string(secret), mark)
        if ca.secret != secret { set("\(role.path).caSecretName", .string(ca.secret), mark) }
        if ca.key != "ca.crt" { set("\(role.path).keys.ca", .string(ca.key), mark) }
        guard let stem = origin.keyStems[owner] else { return }
        set("\(role.path).keys.certificate", .string("\(stem).crt"), mark)
        set("\(role.path).keys.privateKey", .string("\(stem).key"), mark)
    }

    mutating func setAuthentication(_ mark: SourceMark?) {
        guard security.requiresLogin else { return }
        set("spec.auth.enabled", .bool(true), mark)
        var message = "a manifest has no users but root; declare the others as EtcdUsers"
        if let secret = security.rootSecret {
            set("spec.auth.rootPassword.secretKeyRef.name", .string(secret), mark)
            set("spec.auth.rootPassword.secretKeyRef.key", .string("password"), mark)
        } else {
            message += "; root gets a new password unless you set spec.auth.rootPassword"
        }
        warn(FieldPath(["spec", "auth"]), message, mark)
    }
}

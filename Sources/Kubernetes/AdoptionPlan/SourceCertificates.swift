import ClusterAPI
import Essentials
import KubernetesAPI
import PKI

/// The TLS settings of a StatefulSet, and certificates from its CAs for the new members.
struct SourceCertificates: Sendable {
    /// A certificate with its key and CA: their locations in Secrets, and their contents.
    struct Bundle: Sendable {
        let secret: String
        let keys: (certificate: String, privateKey: String)
        let ca: Entry
        let certificate: String
        let key: String
        let authorities: String

        /// An entry of `spec.tls.provided`.
        var source: Object {
            var source: Object = ["secretName": .string(secret)]
            if ca.name != secret { source["caSecretName"] = .string(ca.name) }
            let names = [
                ("certificate", keys.certificate, "tls.crt"),
                ("privateKey", keys.privateKey, "tls.key"), ("ca", ca.key, "ca.crt"),
            ]
            for (field, name, usual) in names where name != usual {
                source["keys", field] = .string(name)
            }
            return source
        }
    }

    private let server: Bundle
    private let peer: Bundle
    /// Nil if there is no separate client certificate.
    private let client: Bundle?
    private let etcd: EtcdContainer
    private let namespace: Namespace
    private let caSecret: String?

    /// Nil if the StatefulSet uses no TLS.
    static func read(
        _ etcd: EtcdContainer,
        of statefulSet: String,
        in namespace: Namespace,
        _ options: AdoptionOptions
    ) async throws -> SourceCertificates? {
        for prefix in ["", "peer-"] where etcd.isOn("\(prefix)auto-tls") {
            guard etcd.flags["\(prefix)cert-file"] == nil else { continue }
            throw refusal(
                "with --\(prefix)auto-tls, the members have no CA that new ones could share",
                remedy: snapshotRemedy
            )
        }
        let server = try await bundle("", of: etcd, in: namespace, options)
        let peer = try await bundle("peer-", of: etcd, in: namespace, options)
        guard let either = server ?? peer else { return nil }
        let restrictions = [
            "client-crl-file", "peer-crl-file", "client-cert-allowed-hostname",
            "peer-cert-allowed-hostname",
        ]
        if let flag = restrictions.first(where: { etcd.mayBeSet($0) }) {
            throw refusal(
                "the new members would accept certificates that --\(flag) rejects",
                remedy: "remove that flag if you accept this, or \(snapshotRemedy)"
            )
        }
        // The name that kamaji-etcd uses.
        let name = options.clientSecret ?? "\(statefulSet)-root-client-certs"
        let values = try await namespace.values(.secrets, name)
        var client: Bundle?
        if let certificate = values["tls.crt"], let key = values["tls.key"] {
            client = Bundle(
                secret: name,
                keys: ("tls.crt", "tls.key"),
                ca: either.ca,
                certificate: certificate,
                key: key,
                authorities: either.authorities
            )
        } else if options.clientSecret != nil {
            throw refusal(
                "Secret \(name) lacks tls.crt or tls.key",
                remedy: "check --client-secret"
            )
        }
        return SourceCertificates(
            server: either,
            peer: peer ?? either,
            client: client,
            etcd: etcd,
            namespace: namespace,
            caSecret: options.caSecret
        )
    }

    private static func bundle(
        _ prefix: String,
        of etcd: EtcdContainer,
        in namespace: Namespace,
        _ options: AdoptionOptions
    ) async throws -> Bundle? {
        guard let path = etcd.flags["\(prefix)cert-file"] else { return nil }
        let certificate = try await etcd.secret(at: path, "--\(prefix)cert-file")
        let keyPath = etcd.flags["\(prefix)key-file"] ?? ""
        let key = try await etcd.secret(at: keyPath, "--\(prefix)key-file")
        guard key.name == certificate.name else {
            throw refusal(
                "\(certificate) has its private key in another Secret",
                remedy: "put them into one, and write the EtcdCluster by hand, with spec.adopt"
            )
        }
        var ca = Entry(name: certificate.name, key: "ca.crt")
        if let trusted = etcd.flags["\(prefix)trusted-ca-file"] {
            ca = try await etcd.secret(at: trusted, "--\(prefix)trusted-ca-file")
        } else if try await namespace.values(.secrets, ca.name)[ca.key] == nil {
            guard let other = options.caSecret else {
                throw refusal("the CA of \(certificate) is unknown", remedy: "pass --ca-secret")
            }
            let hasUsualKey = try await namespace.values(.secrets, other)["ca.crt"] != nil
            ca = Entry(name: other, key: hasUsualKey ? "ca.crt" : "tls.crt")
        }
        return Bundle(
            secret: certificate.name,
            keys: (certificate.key, key.key),
            ca: ca,
            certificate: try await namespace.text(of: certificate),
            key: try await namespace.text(of: key),
            authorities: try await namespace.text(of: ca)
        )
    }

    /// The index of the first list of hosts that the members' certificate is valid for. Throws if
    /// there is none: the operator verifies the certificate, which the plugin's own probes do not.
    func firstCovered(among choices: [[String]], at now: Int64) throws -> Int {
        let leaf = try Certificate(pem: server.certificate)
        let subject = "the certificate in Secret \(server.secret)"
        guard leaf.notAfter > now else {
            throw refusal("\(subject) has expired", remedy: "renew it")
        }
        let index = choices.firstIndex { hosts in hosts.allSatisfy { leaf.covers(host: $0) } }
        if let index { return index }
        let missing = (choices.first ?? []).filter { !leaf.covers(host: $0) }
        throw refusal(
            "\(subject) does not cover \(missing.joined(separator: ", ")), so the operator cannot "
                + "verify the members",
            remedy: "reissue it with those names too, or \(snapshotRemedy)"
        )
    }

    /// The client certificate and key to present to the original members.
    func identity(at now: Int64) async throws -> (certificate: String, key: String) {
        if let client { return (client.certificate, client.key) }
        let leaf = try Certificate(pem: server.certificate)
        guard !leaf.usages.contains(.client), let authority = try await authority(of: server) else {
            return (server.certificate, server.key)
        }
        let issued = try authority.issue(
            name: leaf.commonName,
            hosts: [],
            usages: [.client],
            now: now
        )
        return (issued.certificate, issued.key)
    }

    /// `spec.tls`, and the Secrets that it needs besides the existing ones.
    ///
    /// - Parameter domain: The DNS domain of the Kubernetes cluster.
    func translate(
        for cluster: ClusterName,
        domain: String,
        at now: Int64
    ) async throws -> (tls: Object, secrets: [Object]) {
        var tls: Object = ["mode": "Provided"]
        var secrets: [Object] = []
        let peers = "\(cluster.name)-peers.\(cluster.namespace).svc"
        let names = ["*.\(peers)", "*.\(peers).\(domain)"]
        for (role, bundle) in [("server", server), ("peer", peer)] {
            let leaf = try Certificate(pem: bundle.certificate)
            let isFit = names.allSatisfy(leaf.hosts.contains) && leaf.usages.contains(.client)
            tls["provided", role] = bundle.source
            if isFit { continue }
            guard let authority = try await authority(of: bundle) else {
                throw refusal(
                    "the certificate in Secret \(bundle.secret) does not fit the new members, and "
                        + "the key of its CA was not found",
                    remedy: "pass --ca-secret, or reissue the certificate for server and client "
                        + "use with the names \(names.joined(separator: " and "))"
                )
            }
            let service = "\(cluster.name).\(cluster.namespace).svc"
            let own = role == "server" ? [cluster.name, service, "\(service).\(domain)"] : []
            // Nothing renews the certificate, so it is valid for as long as its CA.
            let lifetime = try Certificate(pem: authority.certificate).notAfter - now
            let issued = try authority.issue(
                name: leaf.commonName,
                hosts: Set(leaf.hosts + names + own).sorted(),
                usages: [.server, .client],
                validity: .seconds(lifetime),
                now: now
            )
            let name = "\(cluster.name)-\(role)-tls"
            secrets.append(Self.secret(name, issued, authorities: bundle.authorities))
            tls["provided", role] = ["secretName": .string(name)]
        }
        tls["provided", "operator"] = client?.source ?? tls["provided", "server"]
        // etcd requires a certificate if it has either flag.
        if !etcd.mayBeSet("client-cert-auth"), !etcd.mayBeSet("trusted-ca-file") {
            tls["client", "requireCertificate"] = false
        }
        return (tls, secrets)
    }

    /// The CA of a certificate, if its key is beside it or in the Secret that the user named.
    private func authority(of bundle: Bundle) async throws -> CertificateAuthority? {
        var keys: [String] = []
        for name in [bundle.ca.name] + (caSecret.map { [$0] } ?? []) {
            keys += try await namespace.values(.secrets, name).values
        }
        for ca in try Certificate.all(in: bundle.authorities) where ca.isAuthority {
            guard let key = keys.first(where: { ca.matches(key: $0) }) else { continue }
            return try CertificateAuthority(certificate: ca.pem, key: key)
        }
        return nil
    }

    private static func secret(
        _ name: String,
        _ issued: IssuedCertificate,
        authorities: String
    ) -> Object {
        let files = ["tls.crt": issued.certificate, "tls.key": issued.key, "ca.crt": authorities]
        return [
            "apiVersion": "v1", "kind": "Secret", "type": "kubernetes.io/tls",
            "metadata": ["name": .string(name)],
            "data": .strings(files.mapValues { Data($0.utf8).base64EncodedString() }),
        ]
    }
}

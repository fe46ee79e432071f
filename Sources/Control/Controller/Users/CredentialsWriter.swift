import ClusterAPI
import Planning

/// Brings one user's stored credentials up to date.
struct CredentialsWriter: Sendable {
    let store: any UserStore
    let certificates: (any Certificates)?

    /// Returns the password once it is stored, so that etcd never has one that is lost.
    ///
    /// - Parameter withCertificate: False leaves out the certificate in the user's name.
    func update(
        _ user: UserResource,
        in record: ClusterRecord,
        withCertificate: Bool = true,
        at now: Timestamp
    ) async throws(OperatorError) -> String {
        let held = try await store.credentials(of: user)
        // After a change of `spec.username`, the old user's password must not open the new one.
        let isSameUser = (held?.files["username"] ?? user.name) == user.name
        var wanted = UserCredentials(rotation: user.spec.rotatePassword ?? held?.rotation)
        if record.usesTLS, let certificates {
            wanted.files = try await certificates.files(
                for: user.name,
                held: held?.files ?? [:],
                in: record,
                at: now
            )
            if !withCertificate { (wanted.files["tls.crt"], wanted.files["tls.key"]) = (nil, nil) }
        }
        let password: String
        if user.spec.password != .init() {
            password = try Account.password(
                in: try await store.password(of: user),
                field: "spec.password"
            )
        } else if let kept = held?.files["password"], !kept.isEmpty, isSameUser,
            held?.rotation == wanted.rotation
        {
            password = kept
        } else {
            password = Account.newPassword()
        }
        wanted.files["username"] = user.name
        wanted.files["password"] = password
        wanted.files["endpoints"] = store.endpoints(of: record).joined(separator: ",")
        if wanted != held { try await store.save(wanted, of: user) }
        return password
    }
}

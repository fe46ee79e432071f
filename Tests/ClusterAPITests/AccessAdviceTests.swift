import ClusterAPI
import Testing

/// What a user is told about a permission error.
@Suite struct AccessAdviceTests {
    private static let passwd = "root:x:0:0::/:/bin/sh\netcd:x:999:999::/:/bin/false\n"
    private static let mend = "belongs to user root; to give the operator access, run"
    private let state: [String: UInt32] = [
        "/s": 999, "/s/.": 999, "/s/bin": 999, "/s/trash": 999, "/s/clusters": 999,
        "/s/clusters/lock": 0,
    ]

    /// - Parameter owners: What the user can reach. `DIRECTORY/.` means that it can be searched.
    private func advice(_ owners: [String: UInt32], as user: UInt32 = 999, link: String = "")
        -> AccessAdvice
    {
        AccessAdvice(
            user: user,
            passwd: Array(Self.passwd.utf8),
            owner: { owners[$0] },
            isLink: { $0 == link }
        )
    }

    @Test func `root's file in the state directory is fixed by one chown of the directory`() {
        let remedy = advice(state).remedy(for: "/s/clusters/lock", inState: nil)
        #expect(remedy == "/s/clusters/lock \(Self.mend) `sudo chown -R etcd: /s`")
    }

    @Test func `another user of the service's state directory is told to use sudo`() {
        let expected = "state directory /s belongs to user etcd; run the command with `sudo`"
        #expect(advice(["/s": 999], as: 1000).remedy(for: "/s", inState: "/s") == expected)
        #expect(advice(state, as: 1000).remedy(for: "/s/clusters/lock", inState: nil) == expected)
    }

    @Test func `a file outside the state directory gets neither chown nor sudo`() {
        let expected =
            "/root belongs to user root, and this process runs as etcd; make it readable and "
            + "writable for this user"
        #expect(advice(["/root": 0]).remedy(for: "/root/a.db", inState: nil) == expected)
        #expect(advice(["/root": 0]).remedy(for: "/root/a", inStore: "/root") == expected)
    }

    @Test func `the command quotes the store, and gives an unlisted user no group`() {
        let remedy = advice(["/a b": 7, "/a b/ns": 0], as: 7)
            .remedy(for: "/a b/ns/orders", inStore: "/a b")
        #expect(remedy == "/a b/ns \(Self.mend) `sudo chown -R 7 '/a b'`")
    }

    @Test func `the command follows a store that is a symbolic link`() {
        let remedy = advice(["/b": 999, "/b/f": 0], link: "/b").remedy(for: "/b/f", inStore: "/b")
        #expect(remedy == "/b/f \(Self.mend) `sudo chown -R etcd: /b/`")
    }

    @Test func `a store that root has created is given to the operator`() {
        let remedy = advice(["/v": 0, "/v/b": 0]).remedy(for: "/v/b/ns", inStore: "/v/b")
        #expect(remedy == "/v/b \(Self.mend) `sudo chown -R etcd: /v/b`")
    }

    @Test func `a directory that root shares keeps its owner`() {
        var owners: [String: UInt32] = ["/v": 0, "/v/b": 0, "/v/b/.": 0]
        let missing = advice(owners).remedy(for: "/v/b/ns", inStore: "/v/b")
        #expect(missing == "/v/b \(Self.mend) `sudo install -d -m 700 -o etcd /v/b/ns`")
        owners["/v/b/ns"] = 0
        let closed = advice(owners).remedy(for: "/v/b/ns/orders", inStore: "/v/b")
        #expect(closed == "/v/b/ns \(Self.mend) `sudo chown -R etcd: /v/b/ns`")
    }

    @Test func `the service's store is never given to another user`() {
        let remedy = advice(["/b": 999, "/b/f": 0], as: 1000).remedy(for: "/b/f", inStore: "/b")
        #expect(remedy.contains("run the command with `sudo`") && !remedy.contains("chown"))
    }
}

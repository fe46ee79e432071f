import DiskIO
import EtcdProto
import Server
import StorageDoubles
import Testing

extension RunningMembers {
    /// Ownership and locking of a data directory.
    @Suite struct DataDirectoryTests {
        private let directory: TemporaryDirectory
        private let disk = FileDisk()

        init() throws {
            directory = try TemporaryDirectory()
        }

        private var path: String { directory.path + "/a.etcd" }

        private func write(_ name: String, _ text: String) throws {
            let file = path + "/" + name
            let parent = file.split(separator: "/").dropLast().joined(separator: "/")
            try disk.createDirectory("/" + parent)
            try disk.replace(file, with: Array(text.utf8))
        }

        private func claimFailure() -> Fatal? {
            #expect(throws: Fatal.self) { _ = try DataDirectory(claiming: path, on: disk) }
        }

        @Test func `an empty path is initialized as a data directory`() throws {
            let data = try DataDirectory(claiming: path, on: disk)
            #expect(try disk.list(path + "/member") == ["lock", "snapshot"])
            #expect(try !data.hasLog())
            data.release()
        }

        @Test func `a data directory cannot be opened again until its lock is released`() throws {
            let held = try DataDirectory(claiming: path, on: disk)
            let error = claimFailure()
            #expect(error?.code == .locked)
            #expect(error?.description.contains(path) == true)
            held.release()
            try DataDirectory(claiming: path, on: disk).release()
        }

        @Test
        func `a member refuses to use a data directory that has a do-not-restart marker file`()
            throws
        {
            try write("retired", "restored as b")
            #expect(claimFailure()?.code == .retired)
            #expect(try !disk.list(path).contains("member"))
        }

        @Test func `an upstream etcd's data directory is refused and left unchanged`() throws {
            try write("member/snap/db", "bbolt")
            let error = claimFailure()
            #expect(error?.code == .foreignData)
            #expect(try disk.list(path + "/member") == ["snap"])
        }

        @Test func `a file at the data directory's path is reported by name`() throws {
            try disk.replace(path, with: [1])
            let error = claimFailure()
            #expect(error?.code == .dataDirectory)
            #expect(error?.description.contains(path) == true)
        }

        @Test func `another member's identity file is not overwritten`() throws {
            let data = try DataDirectory(claiming: path, on: disk)
            defer { data.release() }
            let cluster = ClusterID(rawValue: 3)
            let own = Identity(name: "a", memberID: MemberID(rawValue: 1), clusterID: cluster)
            try data.stamp(own)
            let renamed = Identity(name: "b \"x\"", memberID: own.memberID, clusterID: cluster)
            try data.stamp(renamed)
            let text = String(decoding: try disk.read(path + "/identity.json"), as: UTF8.self)
            let json = #"{"name":"b \"x\"","member_id":"1","cluster_id":"3","auth":"supported"}"#
            #expect(text == json + "\n")
            let other = Identity(name: "a", memberID: MemberID(rawValue: 2), clusterID: cluster)
            let error = #expect(throws: Fatal.self) { try data.stamp(other) }
            #expect(error?.code == .foreignData)
        }

        @Test func `a member whose WAL is missing does not bootstrap again`() throws {
            let data = try DataDirectory(claiming: path, on: disk)
            defer { data.release() }
            try data.refuseMissingWAL()
            let cluster = ClusterID(rawValue: 3)
            try data.stamp(Identity(name: "a", memberID: MemberID(rawValue: 1), clusterID: cluster))
            let error = #expect(throws: Fatal.self) { try data.refuseMissingWAL() }
            #expect(error?.code == .corruption)
        }
    }
}

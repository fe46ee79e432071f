import DiskIO
import Foundation
import Storage
import Testing

@Suite(.timeLimit(.minutes(1))) struct SyncingTests {
    private let path = FileManager.default.temporaryDirectory.path + "/syncing-\(UUID())"

    @Test func `a file that is synced in the background gets all its bytes`() throws {
        let file = try FileDisk().open(path, .create)
        defer { try? FileDisk().remove(path) }
        let size = try file.syncing(orThrow: \.self) { () throws(DiskError) in
            try file.write([1, 2, 3], at: 0)
            return try file.size()
        }
        #expect(size == 3)
        #expect(try FileDisk().read(path) == [1, 2, 3])
    }

    // The kernel reports a failed write only once, so the last sync would not see it.
    @Test func `a failed background sync fails the write`() throws {
        let file = try FileDisk().open(path, .create)
        defer { try? FileDisk().remove(path) }
        file.close()
        #expect(throws: DiskError.self) {
            try file.syncing(orThrow: \.self) { () throws(DiskError) in }
        }
    }
}

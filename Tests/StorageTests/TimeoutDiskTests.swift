import DiskIO
import Foundation
import TestKit
import Testing

@Suite(.timeLimit(.minutes(1))) struct TimeoutDiskTests {
    @Test
    func `while a disk call hangs, calls to that file system fail and calls to others succeed`()
        async throws
    {
        let root = FileManager.default.temporaryDirectory.path + "/timeout-\(UUID())"
        let (bad, good) = (root + "/bad", root + "/good")
        try FileDisk().createDirectory(bad)
        defer { try? FileDisk().removeAll(root) }
        let locate: TimeoutDisk.Locate = { path, _ in path.hasPrefix(bad) ? bad : good }
        let disk = TimeoutDisk(FileDisk(), seconds: 30, locate: locate)
        let release = DispatchSemaphore(value: 0)
        let hanging = TimeoutDisk(FileDisk()) { _, _ in
            release.wait()
            return nil
        }
        let error = #expect(throws: DiskError.self) {
            try TimeoutDisk(hanging, seconds: 0.1, locate: locate).list(bad)
        }
        #expect(error?.blamesDisk == true)
        #expect(throws: DiskError.self) { try disk.list(bad) }
        try disk.replace(good, with: [1, 2])
        #expect(try disk.read(good) == [1, 2])

        release.signal()
        try await eventually("the file system is usable again") { (try? disk.list(bad)) != nil }
    }
}

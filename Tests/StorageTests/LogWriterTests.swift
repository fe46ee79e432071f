import DiskIO
import Raft
import Storage
import StorageDoubles
import Synchronization
import TestKit
import Testing

@Suite struct LogWriterTests {
    @Test func `WAL batches complete in order, and are durable on completion`() async throws {
        let disk = MemoryDisk()
        let writer = LogWriter(wal: try makeWAL(on: disk), name: "test")
        let done = Mutex<[UInt64]>([])
        await withCheckedContinuation { continuation in
            for index: UInt64 in 1...200 {
                writer.submit(LogBatch(entries: entries(index...index))) { result in
                    let after = disk.afterPowerLoss(seed: index, tear: .nothing)
                    let found = try? WAL.read(on: after, directory: walDirectory)
                    let isDurable = (found?.entries.count ?? 0) >= index
                    if case .success = result, isDurable {
                        done.withLock { $0.append(index) }
                    }
                    if index == 200 { continuation.resume() }
                }
            }
        }
        #expect(done.withLock { $0 } == Array(1...200))
        #expect(disk.syncs < 200, "a group shares a sync")
        writer.stop()
    }

    @Test func `the duration of each WAL sync is reported`() async throws {
        let told = Mutex<[Double]>([])
        let disk = MemoryDisk()
        let writer = LogWriter(wal: try makeWAL(on: disk), name: "test") { seconds in
            told.withLock { $0.append(seconds) }
        }
        for index: UInt64 in 1...2 {
            try await writer.write(LogBatch(entries: entries(index...index)))
        }
        writer.stop()
        #expect(told.withLock { $0.count } == 2)
    }

    @Test
    func `stopping the WAL writer finishes queued batches and refuses later ones`() async throws {
        let disk = MemoryDisk()
        let writer = LogWriter(wal: try makeWAL(on: disk), name: "test")
        let done = Atomic(0)
        for index: UInt64 in 1...50 {
            writer.submit(LogBatch(entries: entries(index...index))) { result in
                if case .success = result { done.add(1, ordering: .relaxed) }
            }
        }
        writer.stop()
        writer.stop()
        #expect(done.load(ordering: .relaxed) == 50)
        let late = Mutex<Result<Void, WALError>?>(nil)
        writer.submit(LogBatch(entries: entries(51...51))) { result in
            late.withLock { $0 = result }
        }
        #expect(throws: WALError.stopped) { try late.withLock { try $0?.get() } }

        #expect(try openWAL(on: disk).1.entries == entries(1...50))
    }

    @Test
    func `a WAL batch without mustSync is not synced, unless it has a snapshot marker`()
        async throws
    {
        let disk = MemoryDisk()
        let writer = LogWriter(wal: try makeWAL(on: disk), name: "test")
        try await writer.write(
            LogBatch(entries: entries(1...20), hardState: state(commit: 0))
        )
        let before = disk.syncs
        try await writer.write(LogBatch(hardState: state(commit: 9), mustSync: false))
        #expect(disk.syncs == before)
        try await writer.write(LogBatch(marker: marker(8), mustSync: false))
        #expect(disk.syncs == before + 1)
        #expect(
            try openWAL(on: disk.afterPowerLoss(seed: 1, tear: .nothing)).1.marker == marker(8)
        )
        writer.stop()
    }

    @Test func `a failed WAL sync fails its batches and all later ones`() async throws {
        let disk = MemoryDisk()
        let writer = LogWriter(wal: try makeWAL(on: disk), name: "test")
        disk.failSync()
        await #expect(throws: WALError.self) {
            try await writer.write(LogBatch(entries: entries(1...1)))
        }
        let failed = await withCheckedContinuation { continuation in
            writer.submit(LogBatch(entries: entries(2...2))) { result in
                if case .failure(.poisoned) = result {
                    continuation.resume(returning: true)
                } else {
                    continuation.resume(returning: false)
                }
            }
        }
        #expect(failed)
        writer.stop()
    }

    @Test
    func `the WAL writer deletes old segments on request, and keeps entries after the snapshot`()
        async throws
    {
        let disk = MemoryDisk()
        let writer = LogWriter(wal: try makeWAL(on: disk), name: "test")
        for index: UInt64 in 1...150 {
            try await writer.write(
                LogBatch(entries: entries(index...index), hardState: state(commit: index))
            )
        }
        let before = try segmentFiles(on: disk).count
        writer.submit(LogBatch(marker: marker(120))) { _ in }
        try await withCheckedThrowingContinuation { continuation in
            writer.release(before: LogIndex(rawValue: 120)) { continuation.resume(with: $0) }
        }
        #expect(try segmentFiles(on: disk).count < before)
        writer.stop()
        #expect(try openWAL(on: disk).1.entries == entries(121...150))
    }

    @Test func `a WAL of several segments round-trips on a real disk`() async throws {
        let directory = try TemporaryDirectory("storage-writer")
        defer { directory.remove() }
        let wal = try WAL.create(
            on: FileDisk(),
            directory: directory.path + "/member/wal",
            metadata: [1],
            segmentSize: 1 << 20
        )
        let writer = LogWriter(wal: wal, name: "test")
        let failures = Atomic(0)
        for index: UInt64 in 1...400 {
            let batch = LogBatch(
                entries: entries(index...index, bytes: 10_000),
                hardState: state(commit: index - 1)
            )
            if index % 10 == 0 {
                await withCheckedContinuation { continuation in
                    writer.submit(batch) { _ in continuation.resume() }
                }
            } else {
                writer.submit(batch) { result in
                    if case .failure = result { failures.add(1, ordering: .relaxed) }
                }
            }
        }
        writer.stop()
        #expect(failures.load(ordering: .relaxed) == 0)
        let (reopened, contents) = try WAL.open(
            on: FileDisk(),
            directory: directory.path + "/member/wal"
        )
        reopened.close()
        #expect(contents.entries == entries(1...400, bytes: 10_000))
        #expect(contents.tornTail == nil)
        let files = try FileDisk().list(directory.path + "/member/wal")
        #expect(files.filter { $0.hasSuffix(".wal") }.count > 3)
    }
}

extension LogWriter {
    fileprivate func write(_ batch: LogBatch) async throws {
        try await withCheckedThrowingContinuation { continuation in
            submit(batch) { continuation.resume(with: $0) }
        }
    }
}

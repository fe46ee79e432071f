internal import Dispatch
internal import Glibc
internal import Keyspace

/// A value file in memory. It stays readable after its name is removed, and needs no descriptor.
@safe
final class ValueFile: Sendable {
    /// A file takes no record that would make it longer, except as its first.
    static let capacity = 16 << 20

    private let address: Int
    private let size: Int

    /// Unmapping a removed file frees its blocks, which a reader must not wait for.
    private static let unmapping = DispatchQueue(label: "unmap")

    /// Maps at least `length` bytes, and enough for the file to grow to its capacity.
    init(_ number: UInt32, in folder: StoreFolder, length: Int) throws(BackendError) {
        let name = StoreFolder.name(ofValues: number)
        let descriptor = unsafe open(folder.values(number), O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else {
            if errno == ENOENT { throw folder.damage("\(name) is missing") }
            throw LMDBEnvironment.error(errno, "open \(name)", folder.path)
        }
        defer { close(descriptor) }
        let found = lseek(descriptor, 0, SEEK_END)
        guard found >= 0 else { throw LMDBEnvironment.error(errno, "open \(name)", folder.path) }
        guard found >= length else {
            throw folder.damage("\(name) has \(found) of its \(length) bytes")
        }
        size = max(length, Self.capacity)
        address = unsafe Int(bitPattern: mmap(nil, size, PROT_READ, MAP_SHARED, descriptor, 0))
        guard address != -1 else { throw LMDBEnvironment.error(errno, "map \(name)", folder.path) }
        PageCache.advise(MADV_RANDOM, address, size)
    }

    deinit {
        Self.unmapping.async { [address, size] in
            _ = unsafe munmap(UnsafeMutableRawPointer(bitPattern: address), size)
        }
    }

    /// Valid while this object lives. The file must have these bytes.
    func bytes(at offset: Int, count: Int) -> UnsafeRawBufferPointer {
        precondition(offset + count <= size, "a record lies outside its value file")
        let start = unsafe UnsafeRawPointer(bitPattern: address + offset)
        return unsafe UnsafeRawBufferPointer(start: start, count: count)
    }
}

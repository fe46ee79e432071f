import Glibc
import NIOCore

extension ByteBuffer {
    /// A huge page that is partly used wastes at most an eighth of such a buffer.
    private static let leastBytesForHugePages = 16 << 20
    /// How far into its first page a block begins, if glibc has mapped it alone.
    private static let mappedBlockOffset = 16

    /// Asks for huge pages for a large buffer that was freshly mapped. Faulting it in by small
    /// pages takes longer than filling it. Only a hint, so a failure changes no result.
    func preferHugePages() {
        guard capacity >= Self.leastBytesForHugePages else { return }
        unsafe withVeryUnsafeBytes { storage in
            let start = Int(bitPattern: storage.baseAddress) - Self.mappedBlockOffset
            // In an arena, the advice would outlive the buffer.
            guard start.isMultiple(of: Int(getpagesize())) else { return }
            // Advising only a part would split the mapping, and `realloc` would have to copy it.
            let size = Self.mappedBlockOffset + storage.count
            _ = unsafe madvise(UnsafeMutableRawPointer(bitPattern: start), size, MADV_HUGEPAGE)
        }
    }
}

import CLinux

/// Keeps free memory from accumulating in many arenas. Call it before starting threads.
package func shareMallocArenas() { clinux_share_arenas() }

/// For a process that lives long and seldom needs a large buffer, as when it copies a database.
/// Otherwise it would keep that memory for good.
package func returnLargeBuffersToSystem() { clinux_unmap_large_blocks() }

import CLinux

/// Keeps free memory from accumulating in many arenas. Call it before starting threads.
package func shareMallocArenas() { clinux_share_arenas() }

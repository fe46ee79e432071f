/// The exit codes of a member. The operator classifies exits by them: only `.corruption` may lead
/// to a replacement; everything else is repaired in place or reported.
///
/// | code | case | meaning | remedy |
/// |---|---|---|---|
/// | 0 | `stopped` | stopped cleanly on request | none |
/// | 1 | `failure` | none of the cases below | read the last log line |
/// | 64 | `configuration` | a flag, a variable or a combination of them is wrong | correct it |
/// | 65 | `corruption` | the data is damaged: bad checksum or format, a gap | replace the member |
/// | 66 | `foreignData` | intact data of another member, cluster or binary | investigate |
/// | 67 | `retired` | the data directory has a `retired` marker file | use the new directory |
/// | 68 | `removed` | the cluster has removed this member | a new member, empty directory |
/// | 69 | `addressInUse` | a listen address is in use or not local | free it |
/// | 73 | `dataDirectory` | cannot create, read or write the data directory | fix permissions |
/// | 74 | `diskFailure` | a read, a write or an fsync failed | check the disk, restart |
/// | 75 | `locked` | another process holds the data directory | stop it, or reattach to it |
/// | 76 | `noSpace` | the file system is full | free space, restart |
/// | 77 | `bootstrapRefused` | peers say it has run before, or list other members | check, retry |
///
/// A broken invariant traps (SIGILL or SIGTRAP) with a message on standard error, and running out
/// of memory ends in the kernel's SIGKILL. Neither has an exit code.
package enum ExitCode: Int32, Sendable, CaseIterable {
    case stopped = 0
    case failure = 1
    case configuration = 64
    case corruption = 65
    case foreignData = 66
    case retired = 67
    case removed = 68
    case addressInUse = 69
    case dataDirectory = 73
    case diskFailure = 74
    case locked = 75
    case noSpace = 76
    case bootstrapRefused = 77
}

import DiskIO
import Keyspace
import Server

/// Converts a file system error into a `Fatal`.
func onDisk<Result>(_ body: () throws(DiskError) -> Result) throws(Fatal) -> Result {
    do {
        return try body()
    } catch {
        throw .disk(error)
    }
}

/// Converts a backend error into a `Fatal`.
func inBackend<Result>(_ body: () throws(BackendError) -> Result) throws(Fatal) -> Result {
    do {
        return try body()
    } catch {
        throw .backend(error)
    }
}

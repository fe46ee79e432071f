import DiskIO
import Keyspace
import Server

/// Ends the command if the file system fails.
func onDisk<Result>(_ body: () throws(DiskError) -> Result) throws(Fatal) -> Result {
    do {
        return try body()
    } catch {
        throw .disk(error)
    }
}

/// Ends the command if the backend fails.
func inBackend<Result>(_ body: () throws(BackendError) -> Result) throws(Fatal) -> Result {
    do {
        return try body()
    } catch {
        throw .backend(error)
    }
}

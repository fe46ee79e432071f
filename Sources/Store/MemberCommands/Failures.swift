import DiskIO
import Keyspace
import Server

func onDisk<Result>(_ body: () throws(DiskError) -> Result) throws(Fatal) -> Result {
    do {
        return try body()
    } catch {
        throw .disk(error)
    }
}

func inBackend<Result>(_ body: () throws(BackendError) -> Result) throws(Fatal) -> Result {
    do {
        return try body()
    } catch {
        throw .backend(error)
    }
}

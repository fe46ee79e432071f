import Adapters
package import ClusterAPI
import Controller
import DiskIO
import Libc
import ProcessesAndFiles

/// Only warnings, because a spec may be meant for another machine than the one that checks it.
extension Declaration {
    /// The problems that the cluster would have if it ran on this machine.
    package func machineWarnings() -> [SpecProblem] {
        let spec = cluster.spec
        var found: [SpecProblem] = []
        for (field, paths) in spec.pathsByField.sorted(by: { $0.key < $1.key }) {
            for path in paths {
                if let problem = Self.problem(of: path, in: field) {
                    found.append(warning(field, problem))
                }
            }
        }
        for (field, zone) in spec.timeZones {
            if let problem = timeZoneProblem(zone) { found.append(warning(field, problem)) }
        }
        if case .impossible(let why) = PortCheck.of(spec.network.address, port: 0) {
            let problem = "cannot listen on this machine: \(why); use one of its addresses"
            found.append(warning("spec.network.address", problem))
        }
        return found
    }

    /// - Parameter blocks: The first port of each other cluster's block.
    package func portWarnings(given blocks: [ClusterName: Int]) -> [SpecProblem] {
        let base = cluster.spec.network.basePort
        guard base != 0 else { return [] }
        var found: [SpecProblem] = []
        for (other, start) in blocks.sorted(by: { $0.key < $1.key })
        where other != name && abs(start - base) < Ports.block {
            let last = Ports.block - 1
            let problem =
                "ports \(base)-\(base + last) overlap ports \(start)-\(start + last) of cluster "
                + "\(other); on one machine, keep base ports at least \(Ports.block) apart"
            found.append(warning("spec.network.basePort", problem))
        }
        return found
    }

    private func warning(_ field: String, _ message: String) -> SpecProblem {
        var value = text
        for key in FieldPath(parsing: field).names { value = value?[key] }
        return SpecProblem(severity: .warning, path: field, message: message, mark: value?.mark)
    }

    private static func problem(of path: String, in field: String) -> String? {
        let isBinary = field == "spec.engine.etcd.binary"
        if isBinary, !path.contains("/") {
            if findProgram(path) != nil { return nil }
            return "\(path) is not in PATH on this machine; install it, or give its full path"
        }
        let isStore = field.hasSuffix(".store.file.path")
        let status: FileStatus?
        do throws(DiskError) {
            status = try FileDisk().status(path)
            // A standby only reads its store, so nothing creates that directory.
            if isStore, field.hasPrefix("spec.backup."), status == nil {
                let parent = absolutePath(path).parent
                if try FileDisk().status(parent)?.isDirectory == true { return nil }
                return "the parent directory \(parent) does not exist on this machine; create it"
            }
        } catch {
            return "cannot be checked: \(error)"
        }
        guard let status else {
            return "\(path) does not exist on this machine; create it, or correct the path"
        }
        if isStore || field == "spec.storage.paths" || field.hasSuffix(".directory") {
            return status.isDirectory ? nil : "\(path) is not a directory; correct the path"
        }
        // A restore also takes a member's data directory.
        if field == "spec.restore.from.file" { return nil }
        if status.isDirectory { return "\(path) is a directory; give the path of a file" }
        if isBinary {
            return isProgram(path) ? nil : "\(path) is not executable; run `chmod +x \(path)`"
        }
        // The operator does not own an external etcd's files, so it accepts any permissions.
        if field.hasPrefix("spec.external.") {
            if unsafe access(path, R_OK) == 0 { return nil }
            return "\(path) is not readable by this user; give the operator's user access"
        }
        if field.hasSuffix(".caFile") { return nil }
        do throws(OperatorError) {
            // Only under sudo is this process known to have the operator's rights.
            try Sudo.isActive ? checkSecret(path) : checkPrivate(path)
            guard field == "spec.auth.rootPassword.file", unsafe access(path, R_OK) == 0 else {
                return nil
            }
            let password = try Account.password(in: try readSecret(path), field: path)
            return Account.warning(about: password, of: Account.rootName)
        } catch {
            return error.description
        }
    }
}

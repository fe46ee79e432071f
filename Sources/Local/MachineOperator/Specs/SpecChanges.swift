import Adapters
package import ClusterAPI
import ClusterModel
package import Controller
import DiskIO
import Libc
package import ProcessesAndFiles
import YAML

/// Edits of the files that an operator watches. Nothing is written before `commit`.
package struct SpecChanges {
    /// One manifest, as the watched files declare it after the edit.
    package struct Applied: Sendable {
        package let manifest: Manifest
        package let file: String
        /// Exactly one of the three is set.
        package let declaration: Declaration?
        package let backup: EtcdBackup?
        package let user: UserResource?
        package let wasDeclared: Bool
        package let isEdited: Bool
        /// Fields below `spec` that the manifest omits and that were kept.
        package let keptFields: [String]
    }

    private let directory: StateDirectory
    private var original: [String: [UInt8]] = [:]
    private var texts: [String: SpecText] = [:]
    private var edited: Set<String> = []
    private var files: [ObjectReference: [String]] = [:]
    /// Files and directories whose declarations are unknown, with the reason.
    private var unreadable: [String: String] = [:]
    private var folders: [String] = []
    /// Files that are watched by name and do not exist.
    private var vacant: [String] = []

    /// - Parameter paths: The operator's spec files and directories, absolute.
    package init(watching paths: [String], in directory: StateDirectory) {
        self.directory = directory
        for path in paths {
            do throws(DiskError) {
                try scan(path)
            } catch {
                unreadable[path] = error.description
            }
        }
    }

    private mutating func scan(_ path: String) throws(DiskError) {
        guard let status = try directory.disk.status(path) else {
            guard SpecFile.isSpec(path.lastComponent), realPath(path.parent) != nil,
                linkTarget(path) == nil
            else { throw DiskError(errno: ENOENT, "find", path) }
            vacant.append(path)
            return
        }
        guard status.isDirectory else { return read(path) }
        if folders.contains(where: { realPath($0) == realPath(path) }) { return }
        let names = try directory.disk.list(path)
        folders.append(path)
        for name in names where SpecFile.isSpec(name) { read("\(path)/\(name)") }
    }

    private mutating func read(_ path: String) {
        guard original[path] == nil else { return }
        do {
            let bytes = try directory.disk.read(path, maxSize: 1 << 20)
            let text = try SpecText(bytes, at: path)
            original[path] = bytes
            texts[path] = text
            for reference in text.objects.compactMap({ ObjectReference($0) }) {
                files[reference, default: []].append(path)
            }
        } catch {
            unreadable[path] = "\(error)"
        }
    }

    package func declares(_ reference: ObjectReference) -> Bool { files[reference] != nil }

    /// Replaces the object in the file that declares it, or adds it to a new file.
    package mutating func apply(_ manifest: Manifest) throws(OperatorError) -> Applied {
        let reference = manifest.reference
        let known = try record(of: reference)
        let declaring = try declaringFile(of: reference, known)
        let path = if let declaring { declaring } else { try newFile(for: reference, known) }
        var text = if let existing = texts[path] { existing } else { try SpecText([], at: path) }
        let old = text.objects.first { ObjectReference($0) == reference }
        let before = old.map { SpecFile($0, at: path) }
        let current = before?.effectiveCluster(known)

        var object = manifest.relocated(to: path, current: current ?? known?.accepted)
        // Without a declaration, the members still run with the accepted value.
        let restartedAt = known?.accepted.spec.restartedAt.map { Node(text: $0) }
        let previous = old?["spec"] ?? Node(.mapping([])).setting("restartedAt", to: restartedAt)
        let kept = SpecChanges.keepCommandFields(of: previous, in: &object)
        let after = SpecFile(object, at: path)
        if let error = after.errors.first {
            let fields = kept.map { "spec.\($0)" }.joined(separator: " or ")
            throw OperatorError(
                .refused,
                "\(reference) would be invalid: \(error)",
                at: manifest.source,
                remedy: kept.isEmpty ? "" : "to remove the existing \(fields), set it to null"
            )
        }
        let isSame =
            current == after.effectiveCluster(known) && before?.backups == after.backups
            && before?.users == after.users
        if !isSame {
            if old == nil { text.append(object) } else { text.replace(reference, with: object) }
            texts[path] = text
            files[reference] = [path]
            edited.insert(path)
        }
        return Applied(
            manifest: manifest,
            file: path,
            declaration: after.declarations.first,
            backup: after.backups.first,
            user: after.users.first,
            wasDeclared: old != nil,
            isEdited: !isSame,
            keptFields: kept
        )
    }

    /// Dropping `restartedAt` would restart all members, and dropping `restore` would cancel a
    /// restore in progress. So only an explicit null removes them. Returns the fields it kept.
    private static func keepCommandFields(of previous: Node, in object: inout Node) -> [String] {
        var kept: [String] = []
        for key in ["restartedAt", "restore"] {
            let spec = object["spec"] ?? Node(.mapping([]))
            if spec[key]?.isNull == true {
                object = object.setting("spec", to: spec.setting(key, to: nil))
            } else if spec[key] == nil, let value = previous[key], !value.isNull {
                object = object.setting("spec", to: spec.setting(key, to: value))
                kept.append(key)
            }
        }
        return kept
    }

    /// Removes the object's declaration, unless the operator would refuse to delete the cluster.
    package mutating func remove(_ reference: ObjectReference) throws(OperatorError) {
        var known = try record(of: reference)
        try known?.order(.delete)
        guard let path = try declaringFile(of: reference, known) else { return }
        texts[path]?.replace(reference, with: nil)
        files[reference] = nil
        edited.insert(path)
    }

    private func record(of reference: ObjectReference) throws(OperatorError) -> ClusterRecord? {
        guard reference.isCluster else { return nil }
        return try directory.cluster(reference.name).record()
    }

    private func declaringFile(
        of reference: ObjectReference,
        _ record: ClusterRecord?
    ) throws(OperatorError) -> String? {
        if let source = record?.source, let why = unreadable[source] ?? unreadable[source.parent] {
            let what = "cannot read the spec file of \(reference): \(why)"
            throw OperatorError(.refused, what, remedy: "fix that first")
        }
        let paths = files[reference] ?? []
        guard paths.count <= 1 else {
            let what = "\(reference) is declared in \(paths.joined(separator: " and "))"
            throw OperatorError(.refused, what, remedy: "remove all but one declaration")
        }
        return paths.first
    }

    private func newFile(
        for reference: ObjectReference,
        _ record: ClusterRecord?
    ) throws(OperatorError) -> String {
        if let source = record?.source, vacant.contains(source) { return source }
        guard let folder = folders.first else {
            if let path = vacant.first { return path }
            let why = unreadable.values.min() ?? "the operator watches no directory"
            throw OperatorError(
                .refused,
                "cannot add \(reference): \(why)",
                remedy: "run the operator on a directory (`etcd-operator run DIRECTORY`)"
            )
        }
        let name = reference.name
        var stem = "\(folder)/"
        if name.namespace != ClusterName.defaultNamespace { stem += "\(name.namespace)." }
        stem += reference.fileStem
        var path = "\(stem).yaml"
        var number = 1
        while texts[path] != nil || unreadable[path] != nil {
            number += 1
            path = "\(stem).\(number).yaml"
        }
        return path
    }

    /// Throws if a file could not be replaced, or if the operator would reject it.
    ///
    /// - Parameter unedited: Files that must be valid too.
    package func check(including unedited: [String] = []) throws(OperatorError) {
        for path in edited.union(unedited).sorted() {
            guard let bytes = texts[path]?.bytes, !bytes.isEmpty else { continue }
            if let error = SpecFile(path: path, bytes: bytes).errors.first {
                let what = "another object in \(path) is invalid, so the file would be rejected"
                throw OperatorError(.refused, "\(what): \(error)")
            }
            if edited.contains(path), original[path] != nil { _ = try SpecReplacement(of: path) }
        }
    }

    /// Writes each edited file atomically. A file's previous content is saved first, because it
    /// may be the user's only copy.
    ///
    /// - Parameter saved: Called with each existing file and the path of its copy.
    package func commit(saved: (String, String) -> Void) throws(OperatorError) {
        try check()
        for path in edited.sorted() {
            let bytes = texts[path]?.bytes ?? []
            guard let old = original[path] else {
                try create(path, with: bytes)
                continue
            }
            do throws(DiskError) {
                saved(path, try saveCopy(of: path, old))
            } catch {
                throw OperatorError(.state, "cannot update \(path): \(error)")
            }
            try overwrite(path, with: bytes)
        }
    }

    private func create(_ path: String, with bytes: [UInt8]) throws(OperatorError) {
        try Sudo.editing(path) { path throws(OperatorError) in
            do throws(DiskError) {
                guard try directory.disk.status(path) == nil else {
                    throw DiskError(errno: EEXIST, "create", path)
                }
                try directory.disk.replace(path, with: bytes, permissions: 0o644)
                // Whatever root's umask is, the operator's user must be able to read the file.
                if Sudo.isActive, unsafe chmod(path, 0o644) != 0 {
                    throw DiskError(errno: errno, "set the mode of", path)
                }
            } catch {
                throw OperatorError(.state, "cannot update \(path): \(error)")
            }
        }
    }

    private func overwrite(_ path: String, with bytes: [UInt8]) throws(OperatorError) {
        let modified = SpecReplacement.concurrentEdit(of: path)
        guard bytes.isEmpty else {
            let replacement = try SpecReplacement(of: path)
            guard replacement.text == original[path] else { throw modified }
            return try replacement.write(bytes)
        }
        guard (try? directory.disk.read(path)) == original[path] else { throw modified }
        try Sudo.editing(path) { path throws(OperatorError) in
            do throws(DiskError) {
                try directory.disk.remove(path)
                try directory.disk.syncDirectory(path.parent)
            } catch {
                throw OperatorError(.state, "cannot remove the file: \(error.reason)", at: path)
            }
        }
    }

    private func saveCopy(of path: String, _ bytes: [UInt8]) throws(DiskError) -> String {
        let folder = directory.root + "/replaced-specs"
        let unique = UInt16.random(in: 1000...9999)
        let copy = "\(folder)/\(wallNow().fileName)-\(unique)-\(path.lastComponent)"
        try directory.disk.createDirectory(folder)
        try directory.disk.replace(copy, with: bytes)
        return copy
    }
}

extension SpecFile {
    /// The first cluster, with the defaults that apply to it if it exists.
    fileprivate func effectiveCluster(_ record: ClusterRecord?) -> EtcdCluster? {
        record.flatMap { cluster(for: $0) } ?? clusters.first
    }
}

/// Makes concurrent `apply` and `delete` commands edit the spec files one after another.
package struct SpecLock: Sendable {
    private let descriptor: Int32

    /// Blocks until the lock is free. Locks the state directory itself.
    package init(_ directory: StateDirectory) throws(OperatorError) {
        let opened = unsafe open(directory.root, O_RDONLY | O_CLOEXEC)
        guard opened >= 0, flock(opened, LOCK_EX) == 0 else {
            let what = "cannot lock the state directory: \(systemMessage(errno))"
            if opened >= 0 { close(opened) }
            throw OperatorError(.state, what, at: directory.root)
        }
        descriptor = opened
    }

    package func release() { close(descriptor) }
}

package import ClusterAPI
package import ClusterModel
import DiskIO
import YAML

/// The current declarations, derived from all scans of the spec files so far. It does no I/O: the
/// caller passes in file contents and times.
///
/// Only a complete, stable and valid file changes what is accepted (safety rule 10, no implicit
/// deletion; safety rule 37, stable inputs).
package struct SpecCatalog: Sendable {
    package enum FileReadResult: Hashable, Sendable {
        /// `age` is the time since the file's last change, by the wall clock.
        case content([UInt8], age: Duration)
        /// The file exists but cannot be read.
        case unreadable(String)
    }

    package struct AcceptedSpec: Hashable, Sendable {
        package let declaration: Declaration
        package let file: String
        /// The file's directory when it was last read.
        package let folder: FileIdentity?

        package var cluster: EtcdCluster { declaration.cluster }
    }

    /// How long a file must stay unchanged before it is accepted.
    package static let settling = Duration.milliseconds(500)
    /// Declarations that disappear within this time count as one event.
    private static let together = Duration.seconds(600)
    /// A longer gap between two scans does not count as watched time: the machine slept, or a file
    /// system hung.
    private static let longestGap = Duration.seconds(60)

    private struct Candidate {
        var bytes: [UInt8]
        var since: Duration
    }

    private var candidates: [String: Candidate] = [:]
    private var files: [String: SpecFile] = [:]
    private var texts: [String: [UInt8]] = [:]
    /// By path: the users of the file's last text that was neither invalid nor empty.
    private var acceptedUsers: [String: [UserResource]] = [:]
    /// The users that a file has stopped declaring, with that file's path.
    private var formerUsers: [UserResource: String] = [:]
    private var declared: [ClusterName: AcceptedSpec] = [:]
    private var vanishedAt: [ClusterName: Duration] = [:]
    /// The times of the last scan, and of the first scan since the last long gap.
    private var scanTimes: (last: Duration, first: Duration)?
    private var unreadable: [String: String] = [:]
    /// Files that exist but cannot be read.
    private var closed: Set<String> = []
    /// The identity of the directory that was scanned, by watched path: a file, or a directory of
    /// files.
    private var folders: [String: FileIdentity] = [:]
    /// The error for each cluster name that has more than one declaration.
    private var doubled: [ClusterName: String] = [:]
    /// The current errors and warnings, one message each, in the order of the files.
    package private(set) var problems: [String] = []
    /// One message for each file or object that is skipped.
    package private(set) var notes: [String] = []
    /// The files that are not accepted: unreadable, invalid, or in conflict with another file.
    package private(set) var rejections: [SpecRejection] = []
    /// When a scan can accept the next of the files that have changed too recently; nil if there
    /// is none.
    package private(set) var settlesAt: Duration?
    /// True until a scan has found all files stable.
    private var isLoading = true

    package init() {}

    package var isSettling: Bool { settlesAt != nil }

    package var clusters: [AcceptedSpec] {
        declared.keys.sorted().compactMap { declared[$0] }
    }

    /// The parts of the catalog whose changes must be reported to its readers.
    struct Declarations: Hashable {
        let clusters: [AcceptedSpec]
        let backups: Set<EtcdBackup>
        let users: [UserResource]
        let knowsAllUsers: Bool
        let withdrawnUsers: Set<UserResource>
        let problems: [String]
        let notes: [String]
        let missing: [ClusterName]
    }

    var declarations: Declarations {
        Declarations(
            clusters: clusters,
            backups: Set(files.values.flatMap(\.backups)),
            users: allUsers,
            knowsAllUsers: knowsAllUsers,
            withdrawnUsers: withdrawnUsers,
            problems: problems,
            notes: notes,
            missing: missingNames
        )
    }

    /// The backups of a cluster that files ask for, in the order of their names.
    package func backups(of cluster: ClusterName) -> [EtcdBackup] {
        files.values.flatMap(\.backups).filter { $0.cluster == cluster }
            .sorted { $0.metadata.name < $1.metadata.name }
    }

    private var allUsers: [UserResource] {
        acceptedUsers.sorted { $0.key < $1.key }.flatMap(\.value)
    }

    /// The files that are invalid or empty, whose intended declarations are therefore unknown.
    private var brokenFiles: [String] {
        files.values.filter { file in
            (!file.errors.isEmpty || texts[file.path] == [])
                && !(file.isUnrelated && mayBeUnrelated(file.path))
        }.map(\.path)
    }

    private var knowsAllUsers: Bool {
        brokenFiles.isEmpty && !isSettling && closed.isEmpty && unreadable.isEmpty
    }

    /// The former users that cannot be meant by a file which is broken, or still being read.
    private var withdrawnUsers: Set<UserResource> {
        guard !formerUsers.isEmpty else { return [] }
        let broken = brokenFiles
        let doubtful = broken.compactMap { texts[$0] } + candidates.values.map(\.bytes)
        let sources = doubtful.map { SourceText.readable($0) }
        let withdrawn = formerUsers.filter { user, path in
            !broken.contains(path) && !sources.contains { $0.contains(user.name) }
        }
        return Set(withdrawn.keys)
    }

    private mutating func accept(_ users: [UserResource]?, in path: String) {
        for user in acceptedUsers[path] ?? [] { formerUsers[user] = path }
        acceptedUsers[path] = users
        let current = Set(allUsers.map { [$0.cluster.description, $0.name] })
        formerUsers = formerUsers.filter { user, _ in
            !current.contains([user.cluster.description, user.name])
        }
    }

    /// Whether a user or backup of the cluster that no file declares has really been removed. Not
    /// while the cluster's own declaration is missing, as its files may just be lost.
    package func knowsAllDeclarations(of cluster: ClusterName) -> Bool {
        knowsAllUsers && vanishedAt[cluster] == nil
    }

    package func users(of cluster: ClusterName) -> DeclaredUsers {
        let all = allUsers
        let doubled = SpecFile.doubled(all)
        var own: [String: UserResource] = [:]
        var isComplete = knowsAllDeclarations(of: cluster)
        for user in all where user.cluster == cluster {
            let name = user.metadata.name
            // The etcd user of the copy that is dropped here must not be deleted.
            if let copy = own[name], copy.name != user.name { isComplete = false }
            own[name] = user
            guard doubled.contains(user.metadata.clusterName) else { continue }
            own[name]?.rejection = "several files declare this user"
        }
        var users = DeclaredUsers(Array(own.values), isComplete: isComplete)
        users.isLoading = isLoading
        if vanishedAt[cluster] == nil {
            users.withdrawn = Set(withdrawnUsers.filter { $0.cluster == cluster }.map(\.name))
        }
        for path in brokenFiles {
            let error = files[path]?.errors.first?.prefix { $0 != "\n" } ?? "\(path) is empty"
            for user in acceptedUsers[path] ?? [] where user.cluster == cluster {
                users.invalidEdits[user.metadata.name] = String(error)
            }
        }
        return users
    }

    /// Updates the catalog from one scan of all files. A directory that could not be listed is
    /// named in `unreadable`, and its earlier declarations stay.
    ///
    /// - Parameters:
    ///   - folders: The identity of each listed directory, and of the parent directory of each file
    ///     that is watched by name.
    ///   - skipped: Notes on the directory entries that were not read.
    package mutating func look(
        _ readings: [String: FileReadResult],
        in folders: [String: FileIdentity],
        unreadable: [String: String],
        skipped: [String] = [],
        at now: Duration
    ) {
        scanTimes = (now, isWatched(at: now) ? scanTimes?.first ?? now : now)
        self.unreadable = unreadable
        self.folders = folders
        notes = skipped
        closed = []
        rejections = []
        settlesAt = nil
        for path in Set(candidates.keys).union(files.keys).sorted() where readings[path] == nil {
            if isInUnreadableLocation(path) { continue }
            candidates[path] = nil
            files[path] = nil
            texts[path] = nil
            accept(nil, in: path)
        }
        var broken: [String] = []
        for (path, reading) in readings.sorted(by: { $0.key < $1.key }) {
            switch reading {
            case .unreadable(let why) where mayBeUnrelated(path):
                notes.append(SpecFile.skipNote(path, because: why))
            case .unreadable(let why):
                broken.append("\(path): error: \(why)")
                reject(path, because: "\(path): error: \(why)", isReadable: false)
                closed.insert(path)
            case .content(let bytes, let age):
                settle(path, bytes, age, now)
            }
        }
        isLoading = isLoading && isSettling
        decide(
            now,
            broken + unreadable.sorted { $0.key < $1.key }.map { "\($0.key): error: \($0.value)" }
        )
    }

    /// Parses a file once its content has been unchanged for long enough.
    private mutating func settle(_ path: String, _ bytes: [UInt8], _ age: Duration, _ now: Duration)
    {
        if texts[path] == bytes {
            candidates[path] = nil
            return
        }
        guard let candidate = candidates[path], candidate.bytes == bytes else {
            // The file's age counts toward the settling time, but is never enough by itself: a
            // second scan must find the same content.
            let since = max(.zero, now - max(.zero, min(age, SpecCatalog.settling)))
            candidates[path] = Candidate(bytes: bytes, since: since)
            return noteUnsettled(since: since)
        }
        guard now - candidate.since >= SpecCatalog.settling else {
            return noteUnsettled(since: candidate.since)
        }
        candidates[path] = nil
        texts[path] = bytes
        let file = SpecFile(path: path, bytes: bytes)
        files[path] = file
        if file.errors.isEmpty, !bytes.isEmpty { accept(file.users, in: path) }
    }

    private mutating func noteUnsettled(since: Duration) {
        let due = since + SpecCatalog.settling
        settlesAt = min(settlesAt ?? due, due)
    }

    /// Works out which file declares each cluster, and collects the problems.
    private mutating func decide(_ now: Duration, _ broken: [String]) {
        problems = broken
        doubled = [:]
        let sortedFiles = files.keys.sorted().compactMap { files[$0] }
        var claims: [ClusterName: [AcceptedSpec]] = [:]
        for file in sortedFiles {
            if file.isUnrelated, mayBeUnrelated(file.path) {
                notes.append(SpecFile.skipNote(file.path, because: "not a Kubernetes manifest"))
                continue
            }
            notes += file.skipped
            problems += file.errors
            if let error = file.errors.first { reject(file.path, because: error, isReadable: true) }
            for declaration in file.declarations {
                let name = declaration.name
                if !SpecFile.isPrimary(file.path), folders[file.path] == nil,
                    let source = primarySource(of: name)
                {
                    let reason = "cluster \(name) is already declared in \(source)"
                    notes.append(SpecFile.skipNote(file.path, because: reason))
                    continue
                }
                claims[name, default: []].append(
                    AcceptedSpec(
                        declaration: declaration,
                        file: file.path,
                        folder: folder(of: file.path) ?? declared[name]?.folder
                    )
                )
            }
        }
        for (name, claimants) in claims.sorted(by: { $0.key < $1.key }) {
            vanishedAt[name] = nil
            if claimants.count == 1 {
                declared[name] = claimants[0]
            } else {
                let paths = claimants.map(\.file).joined(separator: " and ")
                let problem = "error: cluster \(name) is declared in \(paths); neither is used"
                doubled[name] = problem
                problems.append(problem)
                rejectDuplicates(of: name, in: claimants.map(\.file), because: problem)
            }
        }
        for file in sortedFiles {
            problems += file.backups.filter { declared[$0.cluster] == nil }.map { backup in
                "\(file.path): warning: backup \(backup.metadata.name) refers to cluster "
                    + "\(backup.cluster), which no file declares"
            }
        }
        for file in sortedFiles {
            problems += file.users.filter { declared[$0.cluster] == nil }.map { user in
                "\(file.path): warning: user \(user.metadata.name) refers to cluster "
                    + "\(user.cluster), which no file declares"
            }
        }
        for (name, old) in declared where claims[name] == nil {
            let isKnown = vanishedAt[name] != nil
            if isUncertain(old.file), !isKnown { continue }
            // Restart the timer unless the declaration has been seen to be absent without
            // interruption.
            if !isKnown || !isSeenToBeAbsent(old) { vanishedAt[name] = now }
        }
    }

    /// False for a file that the user named, and for one that has declared a cluster: damage to it
    /// must not look like the cluster's removal.
    private func mayBeUnrelated(_ path: String) -> Bool {
        !SpecFile.isPrimary(path) && folders[path] == nil
            && !declared.values.contains { $0.file == path }
            && acceptedUsers[path]?.isEmpty != false
    }

    /// The YAML file that a cluster runs from, while it may still declare the cluster. A copy such
    /// as the saved output of `get -o json` neither blocks that file nor replaces it.
    private func primarySource(of name: ClusterName) -> String? {
        guard let file = declared[name]?.file, SpecFile.isPrimary(file) else { return nil }
        return isUncertain(file) || files[file]?.names.contains(name) == true ? file : nil
    }

    /// Rejects a file for each cluster that it names now or declared before.
    private mutating func reject(_ path: String, because error: String, isReadable: Bool) {
        let known = declared.filter { $0.value.file == path }.map(\.key)
        let names = Set(known).union(files[path]?.names ?? []).sorted()
        let clusters: [ClusterName?] = names.isEmpty ? [nil] : names
        rejections += clusters.map { cluster in
            SpecRejection(
                file: path,
                cluster: cluster,
                error: error,
                contents: texts.filter { isReadable && $0.key == path },
                isInClusterStatus: isReadable && known.contains { $0 == cluster }
            )
        }
    }

    private mutating func rejectDuplicates(
        of name: ClusterName,
        in paths: [String],
        because error: String
    ) {
        rejections += paths.map { path in
            SpecRejection(
                file: path,
                cluster: name,
                error: error,
                contents: texts.filter { paths.contains($0.key) },
                isInClusterStatus: declared[name] != nil
            )
        }
    }

    /// The rejection of a valid declaration that its cluster cannot apply.
    func refusal(of refused: AcceptedSpec, because error: String) -> SpecRejection {
        SpecRejection(
            file: refused.file,
            cluster: refused.declaration.name,
            error: error,
            contents: texts.filter { $0.key == refused.file },
            isInClusterStatus: true
        )
    }

    /// Whether a file is invalid, still changing or unreadable, and so may still declare its
    /// clusters.
    private func isUncertain(_ file: String) -> Bool {
        files[file]?.errors.isEmpty == false || candidates[file] != nil || closed.contains(file)
            || isInUnreadableLocation(file)
    }

    /// Whether the declaration's directory is watched, is still the same directory, and no longer
    /// declares the cluster. An empty file proves nothing: a copy onto a full disk leaves one.
    private func isSeenToBeAbsent(_ old: AcceptedSpec) -> Bool {
        guard !isUncertain(old.file), texts[old.file] != [], let folder = folder(of: old.file)
        else { return false }
        return folder == old.folder
    }

    private func folder(of file: String) -> FileIdentity? {
        folders[file] ?? folders[file.parent]
    }

    /// Declares a cluster that an earlier operator accepted, until a file says otherwise.
    package mutating func remember(
        _ cluster: EtcdCluster,
        from file: String,
        in folder: FileIdentity?,
        at now: Duration
    ) {
        guard declared[cluster.name] == nil else { return }
        declared[cluster.name] = AcceptedSpec(
            declaration: Declaration(cluster),
            file: file,
            folder: folder
        )
        vanishedAt[cluster.name] = now
    }

    /// Forgets a cluster that was deleted; a file that still declares it counts again.
    package mutating func forget(_ name: ClusterName) {
        vanishedAt[name] = nil
        declared[name] = nil
    }

    /// The error in the file that declares a cluster; nil if there is none.
    package func rejection(_ name: ClusterName) -> String? {
        guard let file = declared[name]?.file else { return nil }
        let errors = files[file]?.errors ?? []
        if let first = errors.first { return first.split(separator: "\n").first.map(String.init) }
        return doubled[name]
    }

    /// Why it is unknown whether the cluster is still declared; nil if its file's location can be
    /// read.
    package func outOfReach(_ name: ClusterName) -> String? {
        guard vanishedAt[name] == nil, let file = declared[name]?.file else { return nil }
        return [file, file.parent].lazy.compactMap { path in
            self.unreadable[path].map { "\(path): \($0)" }
        }.first
    }

    /// The clusters that no file declares any more, in order.
    package var missingNames: [ClusterName] { vanishedAt.keys.sorted() }

    /// Set while no file declares the cluster.
    package func missing(_ name: ClusterName, at now: Duration) -> SpecMissing? {
        guard let since = vanishedAt[name], let old = declared[name] else { return nil }
        // Only continuously watched time counts (safety rule 10, no implicit deletion).
        let watchedSince = scanTimes?.first ?? now
        let near = vanishedAt.values.filter { other in
            (other > since ? other - since : since - other) < SpecCatalog.together
        }
        return SpecMissing(
            lasting: now - max(since, watchedSince),
            sourceReadable: isWatched(at: now) && isSeenToBeAbsent(old),
            vanishedTogether: near.count
        )
    }

    private func isWatched(at now: Duration) -> Bool {
        scanTimes.map { now - $0.last <= SpecCatalog.longestGap } ?? false
    }

    private func isInUnreadableLocation(_ file: String) -> Bool {
        unreadable[file] != nil || unreadable[file.parent] != nil
    }
}

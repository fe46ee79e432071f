extension ClusterSpec {
    package struct Backup: Hashable, Sendable {
        /// Nil for on-demand backups only.
        package var schedule: Schedule?
        /// The IANA time zone of the schedules.
        package var timeZone = "UTC"
        @Shared package var store = Store()
        package var retention = Retention()
        @Shared package var secondary = Secondary()
        /// A file of encryption keys; nil leaves backups unencrypted.
        package var keyFile: String?
        package var keySecretRef: SecretRef?
        /// The work Pod's service account; nil for the namespace's default.
        package var serviceAccountName: String?
        package var objectives = Objectives()
        package var continuous = Continuous()
        /// The schedule of restore drills; nil for on-demand drills only.
        package var drillSchedule: Schedule?
        /// The fields that declare the two stores and the keys, for messages. These are not part of
        /// the schema, and only `standbySource` has others.
        package internal(set) var slots: [StoreSlot] = [.primary, .secondary]
        package internal(set) var keyField = Backup.ownKeyField

        /// Without `File` or `SecretRef`; see `RuntimeKind.field`.
        package static let ownKeyField = "spec.backup.encryption.key"

        package init() {}
    }

    /// A restore request. Exactly one of `backup`, `file`, `url` and `urlSecretRef` is set.
    package struct Restore: Hashable, Sendable, Codable {
        /// Each ID is restored at most once, so a request left in the spec never restores again.
        package var id = ""
        /// A backup name, or `latest`.
        package var backup: String?
        /// The source cluster, as `name` or `namespace/name`; nil for this cluster.
        package var cluster: String?
        /// The timeline that `latest` refers to; nil for the cluster's own, or else the newest.
        package var timeline: String?
        /// The absolute path of a snapshot file or of a member's data directory.
        package var file: String?
        /// The URL of a snapshot file. It may contain a secret, so never show it in full.
        package var url: String?
        package var urlSecretRef: Backup.SecretRef?
        /// The URL in the spec's `urlSecretRef`, or why the operator could not read one there. Set
        /// only in the command that starts a fetch, and never stored.
        package var secretURL: String?
        package var secretURLProblem: String?
        /// The point in time to restore to. If this and `revision` are nil, the source is restored
        /// in full.
        package var time: Timestamp?
        package var revision: Int64?
        /// Whether the restored users and roles may be older than the keys.
        package var allowsOldUsers: Bool?
        /// Used when rewinding a user's keys. A cluster restore follows `Healing.leases` instead.
        package var revokesLeases: Bool?

        package init() {}

        /// The URL in a Secret or an argument; nil if `spec.restore.from.url` would reject it.
        package static func parseURL(_ text: String) -> String? {
            let words: [Substring] = text.split(whereSeparator: \.isWhitespace)
            guard words.count == 1, TextRule.url.accepts(String(words[0])) else { return nil }
            return TextRule.url.normalized(String(words[0]))
        }
    }
}

extension ClusterSpec.Backup {
    /// A backup store. At most one field is set.
    package struct Store: Hashable, Sendable {
        /// An absolute path.
        package var folder: String?
        package var s3: S3?
        package var pvc: PVC?
        package var azure: Azure?
        package var gcs: GCS?

        package init() {}

        package var isThere: Bool { self != Store() }
    }

    /// A second store, which receives every backup and delta log segment too.
    package struct Secondary: Hashable, Sendable {
        package var store = Store()
        package var retention = Retention()

        package init() {}
    }

    package struct Azure: Hashable, Sendable, ObjectStoreSpec {
        package var account = ""
        package var container = ""
        package var access = Access()

        package init() {}
    }

    package struct GCS: Hashable, Sendable, ObjectStoreSpec {
        package var bucket = ""
        package var access = Access()

        package init() {}
    }

    /// A directory on a PersistentVolumeClaim of the cluster's namespace.
    package struct PVC: Hashable, Sendable {
        package var claimName = ""
        /// Nil for the volume's root.
        package var path: String?

        package init() {}
    }

    /// A key of a Secret of the cluster's namespace.
    package struct SecretRef: Hashable, Sendable, Codable {
        package var name = ""
        /// Nil only for S3 or Azure credentials, which are then in keys with standard names.
        package var key: String?

        package init() {}
    }

    /// A bucket of Amazon S3 or an S3-compatible service.
    package struct S3: Hashable, Sendable, ObjectStoreSpec {
        package enum Addressing: String, CaseIterable, Hashable, Sendable {
            /// `https://host/bucket/key`
            case path = "Path"
            /// `https://bucket.host/key`
            case virtualHost = "VirtualHost"
        }

        package enum ServerSideEncryption: String, CaseIterable, Hashable, Sendable {
            case aes256 = "AES256"
            case kms = "aws:kms"
        }

        package var bucket = ""
        package var region = ""
        package var addressing: Addressing?
        package var access = Access()
        /// A profile of `credentialsFile`, or else of the shared AWS files.
        package var profile: String?
        /// Nil: the bucket's default.
        package var serverSideEncryption: ServerSideEncryption?
        package var kmsKeyID: String?

        package init() {}

        /// Looser than AWS's rule, because older buckets and other services allow upper case, `_`
        /// and `tenant:bucket`.
        package static func isBucketName(_ name: String) -> Bool {
            let isPlain = name.allSatisfy { character in
                character.isASCII && (character.isLetter || character.isNumber)
                    || "._:-".contains(character)
            }
            return isPlain && !name.isEmpty && !hasDotSegment(name)
        }

        /// HTTP clients and servers resolve `.` and `..` in a URL's path, so such a key would
        /// address another object, or another bucket.
        package static func hasDotSegment(_ key: String) -> Bool {
            key.utf8.split(separator: UInt8(ascii: "/")).contains { segment in
                segment.count <= 2 && segment.allSatisfy { $0 == UInt8(ascii: ".") }
            }
        }
    }

    package struct Objectives: Hashable, Sendable {
        /// The maximum age of the newest backup; zero to rely on the schedule alone.
        package var rpo = Duration.zero
        /// The maximum duration of a restore; zero for no limit.
        package var rto = Duration.zero
    }

    /// Continuous backup of every change to the delta log.
    package struct Continuous: Hashable, Sendable {
        package var isEnabled = false
        /// Buffered changes are flushed after this interval, or on reaching `flushSize`.
        package var flushInterval = Duration.seconds(10)
        package var flushSize = Quantity(bytes: 8 << 20)
        /// How long the log is kept; zero for as long as a backup precedes it.
        package var window = Duration.zero

        /// Retention keeps every point of the last day restorable.
        static let shortestWindow = Duration.seconds(86_400)
    }

    package struct Retention: Hashable, Sendable {
        package enum Policy: String, CaseIterable, Hashable, Sendable {
            /// One for each of the last 24 hours, 7 days and 4 weeks.
            case exponential = "Exponential"
            case keepLast = "KeepLast"
            /// Keeps every backup taken within `window`.
            case window = "Window"
        }

        package var policy = Policy.exponential
        package var keepLast = 7
        package var window = Duration.seconds(30 * 86_400)

        package init() {}
    }
}

extension ClusterSpec {
    /// When backups are taken, where they go and how long they stay.
    package struct Backup: Hashable, Sendable {
        /// Nil: only when somebody asks for one.
        package var schedule: Schedule?
        /// A name of the time zone database, by which the schedule goes.
        package var timeZone = "UTC"
        @Shared package var store = Store()
        package var retention = Retention()
        @Shared package var secondary = Secondary()
        /// A file with the keys that backups are sealed with; nil: they are not.
        package var keyFile: String?
        package var keySecretRef: SecretRef?
        /// Of the work Pod; nil for the namespace's default.
        package var serviceAccountName: String?
        package var objectives = Objectives()
        package var continuous = Continuous()
        /// When backups are restored only to see whether they can be; nil: only when somebody asks.
        package var drillSchedule: Schedule?

        package init() {}
    }
}

extension ClusterSpec {
    /// The past that a cluster is to go on from; one of `backup`, `file` and `url` is there.
    package struct Restore: Hashable, Sendable, Codable {
        /// Each is carried out once, for ever (safety rule 1).
        package var id = ""
        /// A name, or `latest`.
        package var backup: String?
        /// `name` or `namespace/name`; nil: the cluster itself.
        package var cluster: String?
        /// The timeline that `latest` refers to; nil for the cluster's own, or else the newest.
        package var timeline: String?
        /// An absolute path, of a snapshot file or of a member's data directory.
        package var file: String?
        /// Of a snapshot file. It may hold a secret: only its beginning is for people.
        package var url: String?
        /// The moment to go back to; nil with `revision`: as far as what is named goes.
        package var time: Timestamp?
        package var revision: Int64?
        /// True: users and roles may be those of an earlier time than the rest.
        package var allowsOldUsers: Bool?
        /// For the rewind of a user's keys. A cluster's restore follows `Healing.leases`.
        package var revokesLeases: Bool?

        package init() {}
    }
}

extension ClusterSpec.Backup {
    /// Exactly one of them is there where there are backups.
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

    /// A container of Azure Blob Storage.
    package struct Azure: Hashable, Sendable, ObjectStoreSpec {
        package var account = ""
        package var container = ""
        package var access = Access()

        package init() {}
    }

    /// A bucket of Google Cloud Storage.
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
    package struct SecretRef: Hashable, Sendable {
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
            key.split(separator: "/").contains { $0 == "." || $0 == ".." }
        }
    }

    /// What backups and restores are measured against.
    package struct Objectives: Hashable, Sendable {
        /// How old the newest backup may be; zero: as the schedule says.
        package var rpo = Duration.zero
        /// How long a restore may take; zero: any time.
        package var rto = Duration.zero

        package init() {}
    }

    /// The delta log: every change, as it happens.
    package struct Continuous: Hashable, Sendable {
        package var isEnabled = false
        /// After so much time, or so many bytes, what has changed goes to the store.
        package var flushInterval = Duration.seconds(10)
        package var flushSize = Quantity(bytes: 8 << 20)

        package init() {}
    }

    /// Which backups stay.
    package struct Retention: Hashable, Sendable {
        package enum Policy: String, CaseIterable, Hashable, Sendable {
            /// One for each of the last 24 hours, 7 days and 4 weeks.
            case exponential = "Exponential"
            case keepLast = "KeepLast"
            /// Every one of the last `window`.
            case window = "Window"
        }

        package var policy = Policy.exponential
        package var keepLast = 7
        package var window = Duration.seconds(30 * 86_400)

        package init() {}
    }
}

extension EtcdCluster {
    /// Rules rather than field types, so that a spec stored by an earlier release still decodes.
    static let s3Rules: [SpecRule<EtcdCluster>] = [
        .error(
            "spec.backup.store.s3.bucket",
            cel: CELRule(
                at: "spec.backup.store.s3",
                "!has(self.bucket) || (self.bucket.matches('^[A-Za-z0-9._:-]*$') "
                    + "&& self.bucket != '.' && self.bucket != '..')",
                says: "bucket must be a bucket name, without a scheme or a path"
            )
        ) { subject in
            let bucket = subject.cluster.spec.backup.store.s3?.bucket ?? ""
            if bucket.isEmpty || ClusterSpec.Backup.S3.isBucketName(bucket) { return nil }
            return "\"\(bucket)\" is not a bucket name; use a name such as etcd-backups, and put "
                + "any path in spec.backup.store.s3.prefix"
        },
        .error(
            "spec.backup.store.s3.prefix",
            cel: CELRule(
                at: "spec.backup.store.s3",
                "!has(self.prefix) || !self.prefix.matches('(^|/)[.][.]?(/|$)')",
                says: "prefix must not have . or .. as a path segment"
            )
        ) { subject in
            let prefix = subject.cluster.spec.backup.store.s3?.prefix ?? ""
            guard ClusterSpec.Backup.S3.hasDotSegment(prefix) else { return nil }
            return "must not have . or .. as a path segment; use a prefix such as clusters/etcd"
        },
        .error(
            "spec.backup.store.s3.kmsKeyId",
            and: "spec.backup.store.s3.serverSideEncryption",
            cel: CELRule(
                at: "spec.backup.store.s3",
                "!has(self.kmsKeyId) || (has(self.serverSideEncryption) "
                    + "&& self.serverSideEncryption == 'aws:kms')",
                says: "kmsKeyId requires serverSideEncryption aws:kms"
            )
        ) { subject in
            guard let s3 = subject.cluster.spec.backup.store.s3 else { return nil }
            if s3.kmsKeyID == nil || s3.serverSideEncryption == .kms { return nil }
            return "requires spec.backup.store.s3.serverSideEncryption; set it to aws:kms"
        },
        .warning("spec.backup.store.s3.addressing", and: "spec.backup.store.s3.bucket") { subject in
            guard let s3 = subject.cluster.spec.backup.store.s3, s3.addressing == .virtualHost,
                s3.bucket.contains("."), s3.endpoint?.hasPrefix("http:") != true
            else { return nil }
            return "wildcard TLS certificates do not cover a bucket name with dots; use Path"
        },
    ]
}

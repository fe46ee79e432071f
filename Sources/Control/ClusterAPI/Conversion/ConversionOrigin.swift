/// Another operator's cluster resource, and how each of its fields is converted.
struct ConversionOrigin: Sendable {
    enum Rule: Sendable {
        /// Copied to this `EtcdCluster` field.
        case field(String)
        /// The value of this etcd flag.
        case flag(String)
        /// A map whose fields are converted one by one.
        case group
        /// A list whose items are converted like the fields of a group, keyed by `name`.
        case namedItems
        case version
        /// etcd flags as a command line.
        case arguments
        /// etcd flags as a map. A key with a rule of its own follows that rule.
        case options
        /// etcd flags as a container's `env`.
        case environment
        case druidBackup
        /// Has no equivalent, for this reason.
        case dropped(String)
        /// TLS settings that name Secrets, keyed by their paths below this field.
        case tls([String: OriginalSecurity.Slot])
        /// Enables TLS with certificates that the other operator issues, even as an empty map.
        case issuedTLS
        /// Enables authentication, unless it is false.
        case authentication
        /// Refers to the Secret with root's password.
        case rootSecret
        /// Identifies the object, or was written by an API server or a controller.
        case ignored
    }

    let kind: String
    let groups: [String]
    /// The operator's auto-compaction retention in periodic mode, if the spec sets none.
    var defaultRetention = "0"
    /// For Secrets whose keys are `STEM.crt`, `STEM.key` and `STEM-ca.crt`, not the standard ones.
    var keyStems: [ClusterSpec.TLS.Provided.Role: String] = [:]
    /// Keyed by field path. Any other field is dropped with a warning.
    let rules: [String: Rule]

    static let all = [etcdIO, druid, cozystack]

    func rule(for path: FieldPath) -> Rule? {
        rules[path.description] ?? ConversionOrigin.common[path.description]
    }

    static let noPods = "members are processes, not pods"
    private static let pod = Rule.dropped(noPods)
    private static let image = Rule.dropped(
        "members run from a binary, not an image; set one with --binary"
    )
    private static let volume = Rule.dropped(
        "members store their data in the operator's state directory"
    )
    private static let port = Rule.dropped(
        "each member gets its own ports; see spec.network.basePort"
    )

    private static let coreOSTLS = Rule.tls([
        "static.member.serverSecret": .server,
        "static.member.peerSecret": .peer,
        "static.operatorSecret": .client,
    ])
    /// etcd-druid mounts the Secrets from the cluster's namespace, whichever one they state.
    private static let druidClientTLS = Rule.tls([
        "serverTLSSecretRef.name": .server,
        "serverTLSSecretRef.namespace": .unused,
        "clientTLSSecretRef.name": .client,
        "clientTLSSecretRef.namespace": .unused,
        "tlsCASecretRef.name": .clientCA,
        "tlsCASecretRef.namespace": .unused,
        "tlsCASecretRef.dataKey": .clientCAKey,
    ])
    private static let druidPeerTLS = Rule.tls([
        "serverTLSSecretRef.name": .peer,
        "serverTLSSecretRef.namespace": .unused,
        "clientTLSSecretRef.name": .unused,
        "clientTLSSecretRef.namespace": .unused,
        "tlsCASecretRef.name": .peerCA,
        "tlsCASecretRef.namespace": .unused,
        "tlsCASecretRef.dataKey": .peerCAKey,
    ])
    private static let aenixTLS = Rule.tls([
        "serverSecret": .server,
        "serverTrustedCASecret": .serverCA,
        "clientSecret": .client,
        "clientTrustedCASecret": .clientCA,
        "peerSecret": .peer,
        "peerTrustedCASecret": .peerCA,
    ])
    /// Without `certManager`, whose Certificates are deleted with the original.
    private static let cozystackTLS = Rule.tls([
        "client.serverSecretRef.name": .server,
        "client.operatorClientSecretRef.name": .client,
        "peer.secretRef.name": .peer,
    ])

    private static let common: [String: Rule] = [
        "apiVersion": .ignored,
        "kind": .ignored,
        "status": .ignored,
        "metadata": .group,
        "metadata.name": .field("metadata.name"),
        "metadata.namespace": .field("metadata.namespace"),
        "metadata.labels": .field("metadata.labels"),
        "metadata.annotations": .field("metadata.annotations"),
        "metadata.uid": .ignored,
        "metadata.generation": .ignored,
        "metadata.resourceVersion": .ignored,
        "metadata.creationTimestamp": .ignored,
        "metadata.managedFields": .ignored,
        "metadata.selfLink": .ignored,
        "spec": .group,
    ]

    /// etcd-io/etcd-operator and its predecessor, coreos/etcd-operator.
    private static let etcdIO = ConversionOrigin(
        kind: "EtcdCluster",
        groups: ["operator.etcd.io", "etcd.database.coreos.com"],
        keyStems: [.server: "server", .peer: "peer", .operator: "etcd-client"],
        rules: [
            "spec.size": .field("spec.replicas"),
            "spec.paused": .field("spec.paused"),
            "spec.version": .version,
            "spec.etcdOptions": .arguments,
            "spec.pod": .group,
            "spec.pod.etcdEnv": .environment,
            "spec.podTemplate": pod,
            "spec.tls": .issuedTLS,
            "spec.TLS": coreOSTLS,
            "spec.storageSpec": volume,
            "spec.imageRegistry": image,
            "spec.repository": image,
        ]
    )

    /// gardener/etcd-druid.
    private static let druid = ConversionOrigin(
        kind: "Etcd",
        groups: ["druid.gardener.cloud"],
        defaultRetention: "30m",
        rules: [
            "spec.replicas": .field("spec.replicas"),
            "spec.etcd": .group,
            "spec.etcd.quota": .flag("quota-backend-bytes"),
            "spec.etcd.snapshotCount": .flag("snapshot-count"),
            "spec.etcd.metrics": .flag("metrics"),
            "spec.etcd.enableGRPCGateway": .flag("enable-grpc-gateway"),
            "spec.etcd.defragmentationSchedule": .field("spec.maintenance.defragment.schedule"),
            "spec.etcd.tls": druidClientTLS,
            "spec.etcd.clientUrlTls": druidClientTLS,
            "spec.etcd.peerUrlTls": druidPeerTLS,
            "spec.etcd.authSecretRef": .authentication,
            "spec.etcd.heartbeatDuration": .dropped("members do not renew Kubernetes leases"),
            "spec.etcd.clientPort": port,
            "spec.etcd.serverPort": port,
            "spec.etcd.image": image,
            "spec.etcd.resources": pod,
            "spec.sharedConfig": .group,
            "spec.sharedConfig.autoCompactionMode": .flag("auto-compaction-mode"),
            "spec.sharedConfig.autoCompactionRetention": .flag("auto-compaction-retention"),
            "spec.backup": .druidBackup,
            "spec.labels": pod,
            "spec.annotations": pod,
            "spec.selector": pod,
            "spec.schedulingConstraints": pod,
            "spec.priorityClassName": pod,
            "spec.storageClass": volume,
            "spec.storageCapacity": volume,
            "spec.volumeClaimTemplate": volume,
        ]
    )

    /// cozystack/etcd-operator, whose first API version is in the group of aenix.
    private static let cozystack = ConversionOrigin(
        kind: "EtcdCluster",
        groups: ["etcd.aenix.io", "etcd-operator.cozystack.io"],
        rules: [
            "spec.replicas": .field("spec.replicas"),
            "spec.version": .version,
            "spec.options": .options,
            "spec.options.quotaBackendBytes": .flag("quota-backend-bytes"),
            "spec.options.snapshotCount": .flag("snapshot-count"),
            "spec.options.autoCompactionMode": .flag("auto-compaction-mode"),
            "spec.options.autoCompactionRetention": .flag("auto-compaction-retention"),
            "spec.podTemplate": .group,
            "spec.podTemplate.spec": .group,
            "spec.podTemplate.spec.containers": .namedItems,
            "spec.podTemplate.spec.containers.etcd": .group,
            "spec.podTemplate.spec.containers.etcd.name": .ignored,
            "spec.podTemplate.spec.containers.etcd.image": image,
            "spec.podTemplate.spec.containers.etcd.args": .arguments,
            "spec.podTemplate.spec.containers.etcd.env": .environment,
            "spec.security": .group,
            "spec.security.tls": aenixTLS,
            "spec.security.enableAuth": .authentication,
            "spec.tls": cozystackTLS,
            "spec.auth": .group,
            "spec.auth.enabled": .authentication,
            "spec.auth.rootCredentialsSecretRef": .rootSecret,
            "spec.bootstrap": .dropped(
                "THE CLUSTER WILL START EMPTY; download the snapshot and set spec.restore"
            ),
            "spec.storage": volume,
            "spec.resources": pod,
            "spec.affinity": pod,
            "spec.topologySpreadConstraints": pod,
        ]
    )
}

apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: etcdbackups.etcd-operator.dev
spec:
  group: etcd-operator.dev
  names:
    kind: EtcdBackup
    listKind: EtcdBackupList
    plural: etcdbackups
    singular: etcdbackup
    shortNames:
    - eb
    categories:
    - etcd
  scope: Namespaced
  versions:
  - name: v1alpha1
    served: true
    storage: true
    schema:
      openAPIV3Schema:
        type: object
        description: EtcdBackup requests a one-time backup of an etcd cluster.
        required:
        - spec
        properties:
          apiVersion:
            type: string
          kind:
            type: string
          metadata:
            type: object
            properties:
              name:
                type: string
                pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?$
                maxLength: 63
          spec:
            type: object
            description: The cluster to back up.
            properties:
              cluster:
                type: string
                pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?$
                maxLength: 63
                description: Name of an EtcdCluster in the same namespace. The backup is written to the store set in that cluster's spec.backup.
            required:
            - cluster
          status:
            type: object
            description: Observed state of the backup.
            properties:
              phase:
                type: string
                description: Phase of the backup. One of Pending, Taken.
              message:
                type: string
                description: Why the backup is still pending, or that it has expired.
              backup:
                type: string
                description: Name of the backup in the backup store.
              time:
                type: string
                format: date-time
                description: Time at which the backup started.
              revision:
                type: integer
                format: int64
                description: Last revision included in the backup.
              size:
                type: integer
                format: int64
                description: Size of the backup in the store, in bytes.
              reason:
                type: string
                description: Set while the backup cannot be taken.
              observedGeneration:
                type: integer
                format: int64
                description: Generation that this describes.
              conditions:
                type: array
                description: Ready, and Stalled while there is a reason.
                x-kubernetes-list-type: map
                x-kubernetes-list-map-keys:
                - type
                items:
                  type: object
                  required:
                  - type
                  - status
                  - reason
                  - message
                  - lastTransitionTime
                  properties:
                    type:
                      type: string
                      description: Type of the condition.
                    status:
                      type: string
                      enum:
                      - "True"
                      - "False"
                      - Unknown
                      description: 'Status of the condition: True, False or Unknown.'
                    reason:
                      type: string
                      description: Machine-readable CamelCase reason for the status.
                    message:
                      type: string
                      description: Human-readable explanation of the status.
                    lastTransitionTime:
                      type: string
                      format: date-time
                      description: Last time the condition changed from one status to another.
                    observedGeneration:
                      type: integer
                      format: int64
                      description: The metadata.generation that the condition was evaluated for.
            default:
              observedGeneration: -1
    subresources:
      status: {}
    additionalPrinterColumns:
    - name: Cluster
      type: string
      jsonPath: .spec.cluster
    - name: Status
      type: string
      jsonPath: .status.phase
    - name: Revision
      type: integer
      jsonPath: .status.revision
    - name: Size
      type: integer
      jsonPath: .status.size
    - name: Backup
      type: string
      jsonPath: .status.backup
    - name: Age
      type: date
      jsonPath: .metadata.creationTimestamp
    - name: Message
      type: string
      jsonPath: .status.message

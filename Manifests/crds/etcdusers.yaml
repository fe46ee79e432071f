apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: etcdusers.etcd-operator.dev
spec:
  group: etcd-operator.dev
  names:
    kind: EtcdUser
    listKind: EtcdUserList
    plural: etcdusers
    singular: etcduser
    shortNames:
    - eu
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
        description: EtcdUser declares a user of an etcd cluster, and the keys that it may use.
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
            description: The user's cluster, permissions and credentials.
            properties:
              cluster:
                type: string
                pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?$
                maxLength: 63
                description: Name of an EtcdCluster in the same namespace.
              username:
                type: string
                pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?$
                maxLength: 63
                description: Name of the user in etcd. Defaults to metadata.name. Changing it deletes the old user.
              permissions:
                type: array
                maxItems: 64
                items:
                  type: object
                  required:
                  - access
                  properties:
                    prefix:
                      type: string
                      minLength: 1
                      maxLength: 1024
                      description: All keys with this prefix.
                    key:
                      type: string
                      minLength: 1
                      maxLength: 1024
                      description: One key, or the first of a range.
                    rangeEnd:
                      type: string
                      minLength: 1
                      maxLength: 1024
                      description: The first key after the range.
                    access:
                      type: string
                      enum:
                      - Read
                      - Write
                      - ReadWrite
                  x-kubernetes-validations:
                  - rule: has(self.prefix) != has(self.key) && (has(self.key) || !has(self.rangeEnd))
                    message: set either prefix, or key with an optional rangeEnd
                x-kubernetes-list-type: atomic
                description: Keys that the user may use. Each entry has a prefix, a key, or a key and a rangeEnd; and the access Read, Write or ReadWrite.
              password:
                type: object
                description: Source of the password. If unset, a password is generated.
                properties:
                  file:
                    type: string
                    pattern: ^[^\x00]+$
                    maxLength: 4095
                    description: Path to a file that holds the password. Only the file's owner may have read access. Not on Kubernetes.
                  secretKeyRef:
                    type: object
                    description: Kubernetes only. A Secret in place of file.
                    properties:
                      name:
                        type: string
                        pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9-]*[a-z0-9])?)*$
                        maxLength: 253
                        description: Name of a Secret in the same namespace.
                      key:
                        type: string
                        pattern: ^\.?[A-Za-z0-9_-][A-Za-z0-9._-]*$
                        maxLength: 253
                        description: Key that holds the password.
                    x-kubernetes-validations:
                    - rule: has(self.name) && has(self.key)
                      message: name and key are required
                x-kubernetes-validations:
                - rule: '!has(self.file) || !has(self.secretKeyRef)'
                  message: file and secretKeyRef exclude each other
              rotatePassword:
                type: string
                pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?$
                maxLength: 63
                description: Each new value replaces the generated password, and in TLS mode Auto the certificate. The old ones stop working at once.
              secretName:
                type: string
                pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9-]*[a-z0-9])?)*$
                maxLength: 253
                description: Secret to write the credentials to. Defaults to <metadata.name>-etcd. Kubernetes only.
              secretNamespaces:
                type: array
                maxItems: 32
                items:
                  type: string
                  pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?$
                  maxLength: 63
                x-kubernetes-list-type: set
                description: Other namespaces that get a copy of the Secret. Each must consent by creating an empty Secret of that name, as status.copies says. Kubernetes only.
              secretLabels:
                type: object
                maxProperties: 64
                additionalProperties:
                  type: string
                  pattern: ^([A-Za-z0-9]([A-Za-z0-9_.-]{0,61}[A-Za-z0-9])?)?$
                  maxLength: 63
                description: Labels of the Secret, besides the cluster's commonLabels. Kubernetes only.
                x-kubernetes-validations:
                - rule: self.all(name, size(name) <= 317 && name.matches('^([a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?(\\.[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?)*/)?[A-Za-z0-9]([A-Za-z0-9_.-]{0,61}[A-Za-z0-9])?$'))
                  message: every key must be a name of at most 63 letters, digits, '-', '_' and '.', starting and ending with a letter or digit, with an optional DNS prefix and '/'
              secretAnnotations:
                type: object
                maxProperties: 64
                additionalProperties:
                  type: string
                  maxLength: 4096
                description: Annotations of the Secret, besides the cluster's commonAnnotations. Kubernetes only.
                x-kubernetes-validations:
                - rule: self.all(name, size(name) <= 317 && name.matches('^([a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?(\\.[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?)*/)?[A-Za-z0-9]([A-Za-z0-9_.-]{0,61}[A-Za-z0-9])?$'))
                  message: every key must be a name of at most 63 letters, digits, '-', '_' and '.', starting and ending with a letter or digit, with an optional DNS prefix and '/'
              secretKeyAliases:
                type: object
                maxProperties: 64
                additionalProperties:
                  type: string
                  pattern: ^\.?[A-Za-z0-9_-][A-Za-z0-9._-]*$
                  maxLength: 253
                description: 'Further keys of the Secret, each with the key that it copies, such as {etcd-client.crt: tls.crt}. Kubernetes only.'
                x-kubernetes-validations:
                - rule: self.all(name, size(name) <= 253 && name.matches('^\\.?[A-Za-z0-9_-][A-Za-z0-9._-]*$'))
                  message: every key must be a Secret's key of letters, digits, '-', '_' and '.', such as ca.crt
                - rule: self.all(k, !(k in ['ca.crt', 'tls.crt', 'tls.key', 'gateway.crt', 'gateway.key', 'endpoints', 'username', 'password']) && self[k] in ['ca.crt', 'tls.crt', 'tls.key', 'gateway.crt', 'gateway.key', 'endpoints', 'username', 'password'])
                  message: map a new name to one of ca.crt, tls.crt, tls.key, gateway.crt, gateway.key, endpoints, username, password
              softLimit:
                anyOf:
                - type: integer
                - type: string
                x-kubernetes-int-or-string: true
                minimum: 1024
                maximum: 137438953472
                pattern: ^\+?(([0-9]+(\.[0-9]*)?|\.[0-9]+)(k|Ki|[MGTPE]i?|[eE][+-]?[0-9]{1,2})?|[1-9][0-9]{6,}m)$
                maxLength: 32
                description: Size of the user's keys and values above which an alert fires. Writes still succeed.
                x-kubernetes-validations:
                - rule: type(self) == int || (quantity(self).compareTo(quantity('1Ki')) >= 0 && quantity(self).compareTo(quantity('128Gi')) <= 0)
                  message: must be a number of bytes from 1Ki to 128Gi, such as 8Gi or 500M
              restore:
                type: object
                description: Rewinds the keys that the user may write, once for each id, after a backup. Other keys stay as they are, and by default so do keys with a lease.
                properties:
                  id:
                    type: string
                    pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?$
                    maxLength: 63
                    description: Name of this rewind. An id that the EtcdUser was created with never runs.
                  revokeLeases:
                    type: boolean
                    description: If true, the rewind then revokes the leases of the user's keys, which deletes those keys. A lease that also has a key that the user may not write is kept.
                  from:
                    type: object
                    description: The backup to go back to.
                    properties:
                      backup:
                        type: string
                        pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?$
                        maxLength: 63
                        description: Name of a backup as shown by `backup list`.
                    x-kubernetes-validations:
                    - rule: '!has(self.backup) || self.backup != ''latest'''
                      message: backup must be a name, because latest may already include the mistake
                  to:
                    type: object
                    description: The point to go back to. Requires spec.backup.continuous in the cluster.
                    properties:
                      time:
                        type: string
                        pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}[Tt ][0-9]{2}:[0-9]{2}:[0-9]{2}(\.[0-9]{1,9})?([Zz]|[+-][0-9]{2}:[0-9]{2})$
                        maxLength: 35
                        description: Point in time to go back to.
                      revision:
                        type: integer
                        format: int64
                        minimum: 1
                        description: Revision to go back to.
                x-kubernetes-validations:
                - rule: has(self.id) && [has(self.from) && has(self.from.backup), has(self.to) && has(self.to.time), has(self.to) && has(self.to.revision)].exists_one(x, x)
                  message: id and exactly one of from.backup, to.time and to.revision are required
            required:
            - cluster
            x-kubernetes-validations:
            - rule: '!has(self.password) || !has(self.rotatePassword)'
              message: rotatePassword applies only to a generated password
          status:
            type: object
            description: Observed state of the user.
            properties:
              observedGeneration:
                type: integer
                format: int64
                description: Generation that this describes.
              conditions:
                type: array
                description: Ready, and Stalled while only a person can help.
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
              secretName:
                type: string
                description: Secret that holds the credentials.
              copies:
                type: array
                description: Its copies in spec.secretNamespaces.
                x-kubernetes-list-type: map
                x-kubernetes-list-map-keys:
                - namespace
                items:
                  type: object
                  required:
                  - namespace
                  properties:
                    namespace:
                      type: string
                      description: Namespace of the copy.
                    upToDate:
                      type: boolean
                      description: Whether it had the Secret's data when it was last checked.
                    message:
                      type: string
                      description: What it is waiting for.
              usage:
                type: object
                description: Current keys that the user may write.
                properties:
                  time:
                    type: string
                    format: date-time
                    description: When they were measured.
                  keys:
                    type: integer
                    format: int64
                    description: Number of keys.
                  bytes:
                    type: integer
                    format: int64
                    description: Size of keys and values, without history.
                  ranges:
                    type: array
                    description: The same for each permission.
                    x-kubernetes-list-type: map
                    x-kubernetes-list-map-keys:
                    - range
                    items:
                      type: object
                      required:
                      - range
                      properties:
                        range:
                          type: string
                          description: Its keys.
                        keys:
                          type: integer
                          format: int64
                          description: Number of keys.
                        bytes:
                          type: integer
                          format: int64
                          description: Size of keys and values.
              restore:
                type: object
                description: The latest rewind.
                properties:
                  id:
                    type: string
                    description: Its spec.restore.id.
                  phase:
                    type: string
                    enum:
                    - Pending
                    - Done
                    - Failed
                    - Skipped
                    description: Pending until it has ended. The other phases are final.
                  message:
                    type: string
                    description: What it changed, or why it has not.
                  safetyBackup:
                    type: string
                    description: Backup of the state before it.
            default:
              observedGeneration: -1
    subresources:
      status: {}
    additionalPrinterColumns:
    - name: Cluster
      type: string
      jsonPath: .spec.cluster
    - name: Ready
      type: string
      jsonPath: .status.conditions[?(@.type=="Ready")].status
    - name: Reason
      type: string
      jsonPath: .status.conditions[?(@.type=="Ready")].reason
    - name: Keys
      type: integer
      jsonPath: .status.usage.keys
    - name: Bytes
      type: integer
      jsonPath: .status.usage.bytes
    - name: Age
      type: date
      jsonPath: .metadata.creationTimestamp

- name: Check the inventory and the spec file
  ansible.builtin.assert:
    that:
      - ansible_play_hosts_all | length == 1
      - etcd_operator_spec | default('') | realpath is file
    fail_msg: select one host, and set etcd_operator_spec to a file that declares an EtcdCluster
    quiet: true

- ansible.builtin.import_role: {name: etcd_package}

- name: Copy the spec
  ansible.builtin.copy:
    src: "{{ etcd_operator_spec | realpath }}"
    dest: /etc/etcd-operator/clusters.yaml
    mode: "0644"
    backup: true
    validate: etcd-operator validate --state-dir /var/lib/etcd-operator %s

- name: Start the operator
  ansible.builtin.systemd: {name: etcd-operator, enabled: true, state: started}

- name: Wait until the clusters are rolled out
  ansible.builtin.command:
    argv:
      - etcd-operator
      - rollout
      - status
      - "{{ item.name }}"
      - --namespace={{ item.namespace | default('default') }}
      - --timeout={{ etcd_operator_timeout }}
      - --state-dir=/var/lib/etcd-operator
  loop: >-
    {{ lookup('file', etcd_operator_spec | realpath) | from_yaml_all | select
       | selectattr('kind', '==', 'EtcdCluster') | map(attribute='metadata') | list }}
  register: etcd_rollout
  # Exit code 3 means that the operator has not read the spec yet.
  until: etcd_rollout.rc != 3
  retries: 30
  delay: 1
  changed_when: false

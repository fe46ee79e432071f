- name: Check the snapshot file
  ansible.builtin.assert:
    that: etcd_snapshot | default('') | realpath is file
    fail_msg: >-
      etcd_snapshot is '{{ etcd_snapshot | default('') }}', which is not a file on this machine
    quiet: true
  run_once: true

- ansible.builtin.import_tasks: observe.yaml
- ansible.builtin.import_tasks: check_ca.yaml
- ansible.builtin.import_role: {name: etcd_package}
- ansible.builtin.import_tasks: choose_token.yaml

- name: Copy the snapshot
  ansible.builtin.copy:
    src: "{{ etcd_snapshot | realpath }}"
    dest: /var/lib/etcd-member/restore.db
    owner: etcd-member
    mode: "0600"
  diff: false

# Each task ends on all hosts before the next begins. A bad snapshot therefore stops no member, and
# no host has new data while another has old data.
- name: Restore the snapshot beside the data
  etcd_cluster: {step: stage}
  args: &member
    name: "{{ inventory_hostname }}"
    addresses: "{{ etcd_addresses }}"
    timeout: "{{ etcd_timeout }}"
    token: "{{ etcd_token }}"
    bump_revision: "{{ etcd_restore_bump_revision }}"
    revoke_leases: "{{ etcd_restore_revoke_leases }}"

- ansible.builtin.import_tasks: configure.yaml
- ansible.builtin.import_tasks: record.yaml

- name: Stop the member and move the old data aside
  etcd_cluster: {step: retire}
  args: *member

- name: Move the restored data into place
  etcd_cluster: {step: activate}
  args: *member

- name: Start the member
  etcd_cluster: {step: update}
  args: *member

- name: Wait until the cluster is healthy
  etcd_cluster: {step: wait}
  args: *member

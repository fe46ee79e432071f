# Replaces the data of all hosts with a snapshot from this machine. The old data is moved aside.
#
#   ansible-playbook -i inventory.yaml restore.yaml -e etcd_package=FILE.deb -e etcd_snapshot=FILE.db
- name: Restore a snapshot
  hosts: etcd
  become: true
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - ansible.builtin.import_role: {name: etcd_member, tasks_from: restore.yaml}

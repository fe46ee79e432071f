# Replaces the member of a lost or damaged host while the others serve. The new host takes the
# inventory name of the old one, and may have another address.
#
#   ansible-playbook -i inventory.yaml replace.yaml -e etcd_package=FILE.deb -e etcd_replace=HOST
- name: Replace a member
  hosts: etcd
  become: true
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - ansible.builtin.import_role: {name: etcd_member, tasks_from: replace.yaml}

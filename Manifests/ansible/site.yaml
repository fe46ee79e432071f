# Forms the cluster, or applies changes and upgrades to it one host at a time.
#
#   ansible-playbook -i inventory.yaml site.yaml -e etcd_package=FILE.deb
- name: Check the hosts
  hosts: etcd
  become: true
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - ansible.builtin.import_role: {name: etcd_member, tasks_from: plan.yaml}

- name: Start new members, and with etcd_repair those that do not serve
  hosts: etcd_starting
  become: true
  gather_facts: false
  any_errors_fatal: true
  roles: [etcd_member]

- name: Update the other members one at a time
  hosts: etcd_rolling
  order: sorted
  serial: 1
  become: true
  gather_facts: false
  any_errors_fatal: true
  roles: [etcd_member]

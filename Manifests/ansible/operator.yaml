# Runs the operator on one host, with all members of its clusters on that host.
#
#   ansible-playbook -i HOST, operator.yaml -e etcd_package=FILE.deb -e etcd_operator_spec=FILE.yaml
- name: Run the operator
  hosts: all
  become: true
  gather_facts: false
  any_errors_fatal: true
  roles: [etcd_operator]

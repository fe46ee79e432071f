# Brings one host up to date. It needs plan.yaml to have run on all hosts, as in site.yaml.
- name: Require a healthy cluster
  etcd_cluster: {step: wait}
  args: &member
    name: "{{ inventory_hostname }}"
    addresses: "{{ etcd_addresses }}"
    timeout: "{{ etcd_timeout }}"
  when: "'etcd_starting' not in group_names"

- ansible.builtin.import_role: {name: etcd_package}
- ansible.builtin.import_tasks: configure.yaml

- name: Start the member, or restart it if its package or settings changed
  etcd_cluster: {step: update}
  args: *member

- name: Wait until the cluster is healthy
  etcd_cluster: {step: wait}
  args: *member

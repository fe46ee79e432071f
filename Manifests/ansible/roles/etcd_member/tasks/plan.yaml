# Decides whether the cluster is new, and which hosts may change without a healthy cluster.
- ansible.builtin.import_tasks: observe.yaml
- ansible.builtin.import_tasks: check_ca.yaml

- name: Decide whether the cluster is new
  ansible.builtin.set_fact:
    etcd_is_new: >-
      {{ (etcd_secrets ~ '/formed') is not exists
         and groups.etcd | map('extract', hostvars, ['etcd_host', 'used']) is not any }}

- name: Refuse hosts that have lost their data
  ansible.builtin.assert:
    that: etcd_is_new or etcd_host.has_data or etcd_host.may_start_empty
    fail_msg: >-
      {{ inventory_hostname }} has no data in /var/lib/etcd-member/data, but the cluster was formed
      before; mount its disk, run replace.yaml if a majority serves, or else run restore.yaml
    quiet: true

# No member starts before all hosts are prepared and the cluster is recorded. An interrupted run can
# therefore be repeated, and a host that is wiped later cannot form a cluster.
- when: etcd_is_new
  block:
    - ansible.builtin.import_role: {name: etcd_package}
    - ansible.builtin.import_tasks: certificates.yaml
    - ansible.builtin.import_tasks: choose_token.yaml
    - name: Allow the first start
      etcd_cluster:
        step: form
        name: "{{ inventory_hostname }}"
        addresses: "{{ etcd_addresses }}"
        token: "{{ etcd_token }}"

- ansible.builtin.import_tasks: record.yaml

- name: Group the hosts
  ansible.builtin.group_by:
    key: >-
      {{ 'etcd_starting'
         if not etcd_host.serving and (etcd_is_new or etcd_host.may_start_empty or etcd_repair | bool)
         else 'etcd_rolling' }}
  changed_when: false

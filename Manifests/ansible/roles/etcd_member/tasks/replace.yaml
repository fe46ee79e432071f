- name: Check the host to replace
  ansible.builtin.assert:
    that: etcd_replace | default('') in groups.etcd
    fail_msg: set etcd_replace to one of {{ groups.etcd | join(', ') }}
    quiet: true
  run_once: true

# A cluster of five may have lost a second host.
- ansible.builtin.import_tasks: observe.yaml
  ignore_unreachable: true
  any_errors_fatal: false

- ansible.builtin.import_tasks: check_ca.yaml

- when: inventory_hostname == etcd_replace
  vars:
    etcd_survivors: >-
      {{ groups.etcd | difference([etcd_replace]) | map('extract', hostvars)
         | selectattr('etcd_host.serving', 'defined') | selectattr('etcd_host.serving')
         | map(attribute='inventory_hostname') | list }}
  block:
    - name: Refuse to replace a healthy member
      ansible.builtin.assert:
        that: not etcd_host.serving | default(false)
        fail_msg: "{{ etcd_replace }} is healthy; to replace it anyway, stop its member first"
        quiet: true

    - name: Require a serving cluster
      ansible.builtin.assert:
        that: etcd_survivors != []
        fail_msg: >-
          no other member serves; bring a majority back or run restore.yaml
        quiet: true

    - ansible.builtin.import_role: {name: etcd_package}
    - ansible.builtin.import_tasks: configure.yaml

    - name: Remove the old member
      etcd_cluster: {step: remove}
      args: &member
        name: "{{ inventory_hostname }}"
        addresses: "{{ etcd_addresses }}"
        timeout: "{{ etcd_timeout }}"
        via: "{{ etcd_survivors | first }}"

    - name: Move the old data aside
      etcd_cluster: {step: retire}
      args: *member

    - name: Join as a learner, and promote it
      etcd_cluster: {step: join}
      args: *member

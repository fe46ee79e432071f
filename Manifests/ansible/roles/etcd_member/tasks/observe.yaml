# Checks the variables and sets etcd_host on every host. Changes nothing.
- name: Check the variables
  ansible.builtin.assert:
    that:
      - ansible_play_hosts_all | sort == groups.etcd | sort
      - groups.etcd | map('extract', hostvars) | rejectattr('etcd_address', 'defined') | list == []
      - etcd_settings is mapping
      - etcd_settings | select('match', etcd_reserved_settings) | list == []
      - etcd_extra_names is not string
      - etcd_extra_names | reject('match', '[A-Za-z0-9*][A-Za-z0-9.-]*$') | list == []
      - etcd_certificate_days | string is match('[1-9][0-9]*$')
      - etcd_backup_keep | string is match('[1-9][0-9]*$')
    fail_msg: >-
      the assertion shown is false; run without --limit, give every host an etcd_address, leave
      names, URLs, paths and TLS out of etcd_settings, and see the role's defaults/main.yaml
    quiet: true

- name: Observe the host
  etcd_cluster: {step: observe, name: "{{ inventory_hostname }}", addresses: "{{ etcd_addresses }}"}
  register: etcd_host

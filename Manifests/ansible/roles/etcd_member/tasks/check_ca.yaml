- name: Check that the hosts use the CA in etcd_secrets_dir
  ansible.builtin.assert:
    that: etcd_host.ca == lookup('file', etcd_secrets ~ '/ca.crt', errors='ignore')
    fail_msg: >-
      {{ inventory_hostname }} uses a CA that is not in {{ etcd_secrets }}; set etcd_secrets_dir to
      the directory of this cluster
    quiet: true
  when: etcd_host.ca | default('') != '' and etcd_host.used

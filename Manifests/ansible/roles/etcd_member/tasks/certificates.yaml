- name: Issue the certificates
  ansible.builtin.command:
    argv: >-
      {{ [role_path ~ '/files/issue-certificates', etcd_secrets, etcd_certificate_days | string,
          inventory_hostname, etcd_address] + etcd_extra_names }}
  delegate_to: localhost
  vars: {ansible_become: false}
  throttle: 1
  register: etcd_issued
  changed_when: etcd_issued.stdout != ''

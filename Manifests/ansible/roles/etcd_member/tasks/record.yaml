- name: Record that the cluster exists
  ansible.builtin.copy:
    content: "While this file exists, site.yaml does not form a cluster.\n"
    dest: "{{ etcd_secrets }}/formed"
    mode: "0600"
  delegate_to: localhost
  vars: {ansible_become: false}
  run_once: true

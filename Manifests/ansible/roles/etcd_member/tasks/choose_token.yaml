# A new token gives the cluster a new ID, so members of an earlier cluster cannot join it.
- name: Choose the cluster token
  ansible.builtin.set_fact:
    etcd_token: "{{ now(utc=true, fmt='%Y%m%d-%H%M%S') }}-{{ 1000000000 | random }}"
  run_once: true

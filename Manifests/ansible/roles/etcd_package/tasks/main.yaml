- name: Check the package file
  ansible.builtin.assert:
    that: etcd_package | default('') | realpath is file
    fail_msg: >-
      etcd_package is '{{ etcd_package | default('') }}', which is not a file; set it to the .deb
      that .ci/package writes
    quiet: true

- name: Copy the package
  ansible.builtin.copy:
    src: "{{ etcd_package | realpath }}"
    dest: /var/cache/etcd-operator.deb
    mode: "0644"

- name: Install the package and etcdctl
  ansible.builtin.script: install-package /var/cache/etcd-operator.deb
  register: etcd_installation
  changed_when: "'already installed' not in etcd_installation.stdout_lines"

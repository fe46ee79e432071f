# Writes a host's files. It does not start or restart the member.
- name: Check the settings and the backup schedule
  etcd_cluster:
    step: validate
    name: "{{ inventory_hostname }}"
    addresses: "{{ etcd_addresses }}"
    flags: "{{ etcd_settings | list }}"
    schedule: "{{ etcd_backup_schedule }}"

- ansible.builtin.import_tasks: certificates.yaml

- name: Create the directories
  ansible.builtin.file:
    path: "{{ item.path }}"
    state: directory
    owner: "{{ item.owner | default('root') }}"
    mode: "{{ item.mode | default('0755') }}"
  loop:
    - {path: /etc/etcd-member}
    - {path: /etc/systemd/system/etcd-member.service.d}
    - {path: /var/backups/etcd-member, owner: etcd-member, mode: "0700"}

# A running member reloads these. A key and its certificate share a file, so they change together.
- name: Copy the certificates
  ansible.builtin.copy:
    src: "{{ etcd_secrets }}/{{ item.value }}"
    dest: /etc/etcd-member/{{ item.key }}
    group: etcd-member
    mode: "0640"
  diff: false
  loop:
    - {key: ca.crt, value: ca.crt}
    - {key: root.pem, value: root.pem}
    - {key: member.pem, value: "members/{{ inventory_hostname }}.pem"}

- name: Copy the scripts
  ansible.builtin.copy: {src: "{{ item }}", dest: /usr/local/sbin/, mode: "0755"}
  loop: [etcd-member-ctl, etcd-member-backup]

- name: Write the units and the settings
  ansible.builtin.template:
    src: "{{ item | basename }}.j2"
    dest: "{{ item }}"
    mode: "0644"
  loop:
    - /etc/systemd/system/etcd-member.service.d/cluster.conf
    - /etc/systemd/system/etcd-member-backup.service
    - /etc/systemd/system/etcd-member-backup.timer
    - /etc/default/etcd-member

- name: Enable the member and the backup timer
  ansible.builtin.systemd:
    name: "{{ item.name }}"
    enabled: true
    state: "{{ item.state | default(omit) }}"
    daemon_reload: "{{ item.reload | default(false) }}"
  loop:
    - {name: etcd-member.service, reload: true}
    - {name: etcd-member-backup.timer, state: started}

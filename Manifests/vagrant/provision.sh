#!/usr/bin/env bash
# Installs the package on this Debian 12 host and makes the host a voting member. Run it as root, on
# one host at a time. It is safe to repeat, also after an interruption.
#
#   provision.sh create|join PACKAGE CA CERTIFICATE NAME ADDRESS PEER_ADDRESS...
#
# CERTIFICATE is a file with the member's certificate and its key.
#
# A host without data joins its peers' cluster as a new member, in place of any member at its
# address. If no peer responds, `create` starts a new cluster and `join` fails.
set -euo pipefail

die() {
    echo "provision: $*" >&2
    exit 1
}

if [[ $# -lt 7 || ! $1 =~ ^(create|join)$ ]]; then
    echo "usage: provision.sh create|join PACKAGE CA CERTIFICATE NAME ADDRESS PEER_ADDRESS..." >&2
    exit 2
fi
mode=$1 package=$2 ca=$3 certificate=$4 name=$5 address=$6
peers=("${@:7}")
peer_url=https://$address:2380
data=/var/lib/etcd-member
tls=/etc/etcd-member

[[ -f $package ]] || die "$package does not exist; build it with .ci/package"
# With another host's address, this script would remove that host's member.
[[ $(ip -o address show) == *" $address/"* ]] || die "$address is not an address of this host"
if grep -qs '^ETCD_LISTEN_PEER_URLS=http:' /etc/default/etcd-member; then
    die "$name belongs to a cluster without TLS; destroy all VMs and start again"
fi
chmod 600 "$certificate"

# retry COMMAND...: repeats the command for up to 30 seconds, then prints its last error.
retry() {
    local output deadline=$((SECONDS + 30))
    until output=$("$@" 2>&1); do
        if [[ $SECONDS -ge $deadline ]]; then
            echo "$output" >&2
            return 1
        fi
        sleep 1
    done
}

# ask HOST ARGUMENT...
ask() {
    etcdctl --endpoints "https://$1:2379" --cacert "$ca" --cert "$certificate" --key "$certificate" \
        --dial-timeout 2s --command-timeout 3s "${@:2}"
}

# Prints the first peer at which the given etcdctl command succeeds.
find_peer() {
    local peer
    for peer in "${peers[@]}"; do
        if ask "$peer" "$@" &>/dev/null; then
            echo "$peer"
            return
        fi
    done
    return 1
}

# A linearizable read succeeds only at a voter with a quorum.
serving_peer() { find_peer get health; }

# member_field HOST N: prints a column of this host's row in HOST's member list, if it has a row.
member_field() {
    ask "$1" member list | awk -F ', ' -v url="$peer_url" -v n="$2" '$4 == url { print $n }'
}

install_package() {
    local checksum stamp=/var/lib/etcd-provision.sha256
    # Two builds can have the same version, so compare the files.
    checksum=$(sha256sum <"$package")
    if [[ -x /usr/bin/etcd-member && -f $stamp && $(<"$stamp") == "$checksum" ]]; then return; fi
    export DEBIAN_FRONTEND=noninteractive
    rm -f "$stamp"
    # Finish an interrupted installation. If that fails, the new package may still repair it.
    dpkg --configure --pending || echo "provision: leaving the failed installation to apt-get" >&2
    apt-get -qq update
    apt-get -q -y -o DPkg::Lock::Timeout=300 --no-install-recommends --reinstall \
        --allow-downgrades install "$(realpath "$package")" etcd-client
    echo "$checksum" >"$stamp"
}

# configure STATE [INITIAL_CLUSTER]
configure() {
    local file=/etc/default/etcd-member
    printf '%s\n' "# Written by provision.sh." \
        "ETCD_NAME=$name" \
        "ETCD_LISTEN_CLIENT_URLS=https://$address:2379,https://127.0.0.1:2379" \
        "ETCD_ADVERTISE_CLIENT_URLS=https://$address:2379" \
        ETCD_{,PEER_}{CERT,KEY}_FILE="$tls/member.pem" \
        ETCD_{,PEER_}TRUSTED_CA_FILE="$tls/ca.crt" \
        ETCD_{,PEER_}CLIENT_CERT_AUTH=true \
        "ETCD_PEER_CERT_ALLOWED_CN=etcd-member" \
        "ETCD_LISTEN_PEER_URLS=$peer_url" \
        "ETCD_INITIAL_ADVERTISE_PEER_URLS=$peer_url" \
        "ETCD_INITIAL_CLUSTER_STATE=$1" ${2:+"ETCD_INITIAL_CLUSTER=$2"} >"$file.new"
    sync "$file.new"
    if cmp -s "$file.new" "$file"; then rm "$file.new"; else mv "$file.new" "$file"; fi
}

# The old member's votes and log are lost, so its ID must not be used again. A learner does not
# count toward quorum while it catches up.
add_learner() {
    local peer id cluster
    peer=$(serving_peer) || die "no peer has a quorum"
    id=$(member_field "$peer" 1) || return
    if [[ -n $id ]]; then ask "$peer" member remove "$id" || return; fi
    cluster=$(ask "$peer" member add "$name" --learner --peer-urls "$peer_url" |
        grep -oP '^ETCD_INITIAL_CLUSTER="\K[^"]+') || return
    configure existing "$cluster"
}

# Succeeds once this host's member is a voter that serves.
promote() {
    local peer id
    if ask "$address" get health; then return; fi
    peer=$(serving_peer) && id=$(member_field "$peer" 1) || return
    ask "$peer" member promote "$id" && ask "$address" get health
}

install_package
install -C -D -m 644 "$ca" "$tls/ca.crt"
install -C -m 640 -g etcd-member "$certificate" "$tls/member.pem"
sync "$tls" "$tls"/*

if [[ ! -e $data/identity.json ]]; then
    # An interrupted run may have left a member that is starting.
    systemctl disable --quiet --now etcd-member
fi
# The member writes this file before it first votes or stores an entry.
if [[ ! -e $data/identity.json && ! -e $data/member/wal ]]; then
    if [[ $mode == create ]] && ! find_peer endpoint status >/dev/null; then
        echo "creating a cluster"
        configure new "$name=$peer_url"
    else
        echo "joining the cluster"
        retry add_learner || die "cannot add $name; start the other VMs, then provision it again." \
            "If most of them are lost for good, destroy all and start again"
    fi
fi

pid=$(systemctl show --property MainPID --value etcd-member)
if [[ ! /proc/$pid/exe -ef /usr/bin/etcd-member ]]; then
    echo "starting etcd-member"
    # The unit has no start timeout, and restarts a failing member forever.
    timeout 60 systemctl restart etcd-member ||
        die "etcd-member did not start; see journalctl -u etcd-member on $name"
fi
retry test -e "$data/identity.json" ||
    die "etcd-member wrote no data; see journalctl -u etcd-member on $name"
# Without the initial cluster, a member that loses its data refuses to start.
configure existing
systemctl enable --quiet etcd-member

retry promote || die "$name does not serve; start the other VMs, and see journalctl -u etcd-member"
echo "$name serves at https://$address:2379"

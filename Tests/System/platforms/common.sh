# What the scripts that run on a platform share. They need only a POSIX shell and BusyBox's tools,
# with etcd-operator, etcd-member and etcdctl on PATH.
# shellcheck shell=sh

# shellcheck source=Tests/System/waiting.sh
. "${0%/*}/../waiting.sh"

# How many seconds one wait may take.
patience=${PATIENCE:-120}
work=$(mktemp -d)
mkdir "$work/specs"
export ETCD_OPERATOR_STATE_DIR="$work/state"
began=$(date +%s)

step() { echo "== $* (at $(($(date +%s) - began)) s)"; }

die() {
    echo "${0##*/}: $*" >&2
    tail -n 30 "$work/operator.log" >&2
    exit 1
}

expect() { # WHAT EXPECTED COMMAND...
    what=$1 expected=$2
    shift 2
    actual=$("$@") || die "$what: '$*' failed"
    [ "$actual" = "$expected" ] || die "$what: expected '$expected', got '$actual'"
}

await() { eventually "$patience" "$@" || die "gave up waiting until $1"; } # WHAT COMMAND...

declare_cluster() { # NAME, with the spec's fields on standard input
    {
        printf '%s\n' 'apiVersion: etcd-operator.dev/v1alpha1' 'kind: EtcdCluster' \
            "metadata: {name: $1}" 'spec:'
        sed 's/^/  /'
    } >"$work/new"
    mv "$work/new" "$work/specs/$1.yaml"
}

await_ready() { # CLUSTER
    await "$1 is Ready" etcd-operator wait --for=condition=Ready "ec/$1" --timeout 5s
}

etcdctl_on() { # CLUSTER ARGUMENT...
    cluster=$1
    shift
    etcd-operator exec "$cluster" -- etcdctl --dial-timeout 30s --command-timeout 30s "$@"
}

# The caller's PID namespace, or its machine, ends what this starts.
start_operator() {
    etcd-operator run "$work/specs" >"$work/operator.log" 2>&1 &
}

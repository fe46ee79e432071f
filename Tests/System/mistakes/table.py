"""The mistaken edits. Each runs with one member and with three."""

from .fixtures import ABSENT_ADDRESS, TAKEN_PORT
from .row import Fields, Row, flags

BOTH, THREE = (1, 3), (3,)


def jwt(options: str) -> Fields:
    return flags(f"auth-token=jwt,sign-method=RS256,{options}")


def certificate(role: str, name: str) -> Fields:
    return {f"tls.provided.{role}.directory": f"$FILES/{name}"}


def compatibility(version: str) -> Fields:
    return {"engine.embedded.compatibility": version}


PLAIN: Fields = {}
TLS: Fields = {"tls.mode": "Auto"}
AUTH: Fields = {"auth.enabled": True}
ETCD: Fields = {"engine.type": "etcd", "engine.etcd.binary": "$ETCD"}
BACKUP: Fields = {"backup.store.file.path": "$FILES/backups", "backup.schedule": ""}
ENCRYPTED = BACKUP | {"backup.encryption.keyFile": "$FILES/backup.key"}
PROVIDED: Fields = {"tls.mode": "Provided"}
PROVIDED |= certificate("server", "server") | certificate("peer", "peer")
PROVIDED |= certificate("operator", "operator")

RSA_CIPHERS = flags("cipher-suites=TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256", "tls-max-version=TLS1.2")
CANNOT_SIGN = jwt("pub-key=$FILES/jwt.pub")
SHORT_TOKENS = jwt("priv-key=$FILES/jwt.key,ttl=5ms")
METRICS_PORT = flags("listen-metrics-urls=http://127.0.0.1:23000")
# Otherwise the operator sets that flag too.
NO_METRICS_PORT: Fields = PLAIN | {"settings.separateMetricsPort": False}
UNKNOWN_FLAG = flags("no-such-flag=1")
SHORT_ELECTIONS: Fields = {"settings.electionTimeout": "50ms", "settings.heartbeatInterval": "10ms"}

ROWS = (
    # Flags with which a member runs, but refuses the operator or cannot serve.
    Row("rsa-ciphers", TLS, RSA_CIPHERS, harms=BOTH),
    Row("allowed-cn", TLS, flags("client-cert-allowed-cn=other"), harms=BOTH),
    Row("allowed-hostname", TLS, flags("client-cert-allowed-hostname=other.test"), harms=BOTH),
    Row("jwt-cannot-sign", AUTH, CANNOT_SIGN, harms=BOTH),
    Row("empty-token", AUTH, flags("auth-token="), harms=BOTH),
    Row("short-tokens", AUTH, SHORT_TOKENS, harms=BOTH),
    Row("metrics-port", PLAIN, METRICS_PORT, harms=THREE),
    # The harm comes after the rollout.
    Row("late-jwt-cannot-sign", PLAIN, CANNOT_SIGN, harms=BOTH, later=AUTH),
    Row("late-short-tokens", PLAIN, SHORT_TOKENS, harms=BOTH, later=AUTH),
    # No member has ever had a right configuration.
    Row("first-rsa-ciphers", TLS, RSA_CIPHERS, harms=BOTH, first=True),
    Row("first-jwt-cannot-sign", AUTH, CANNOT_SIGN, harms=BOTH, first=True),
    Row("first-metrics-port", NO_METRICS_PORT, METRICS_PORT, harms=THREE, first=True),
    Row("first-unknown-flag", PLAIN, UNKNOWN_FLAG, harms=BOTH, first=True),
    # Upstream etcd.
    Row("etcd-rsa-ciphers", ETCD | TLS, RSA_CIPHERS, harms=BOTH),
    Row("etcd-jwt-cannot-sign", ETCD | AUTH, CANNOT_SIGN, harms=BOTH),
    Row("etcd-late-jwt-cannot-sign", ETCD, CANNOT_SIGN, harms=BOTH, later=AUTH),
    Row("etcd-metrics-port", ETCD, METRICS_PORT, harms=THREE),
    # Certificates.
    Row("expired-certificate", PROVIDED, certificate("server", "expired"), harms=BOTH),
    Row("other-name", PROVIDED, certificate("server", "other-name"), harms=BOTH),
    Row("other-ca", PROVIDED, certificate("server", "other-ca")),
    Row("no-client-usage", PROVIDED, certificate("peer", "no-client-usage"), harms=BOTH),
    Row("short-ca-grace", TLS, {"tls.caGracePeriod": "1s", "tls.rotateCA": "1"}),
    # Other flags.
    Row("unknown-flag", PLAIN, UNKNOWN_FLAG, harms=BOTH),
    Row("allowed-peer-cn", TLS, flags("peer-cert-allowed-cn=other"), harms=THREE),
    Row("only-tls-1.3", TLS, flags("tls-min-version=TLS1.3")),
    Row("one-stream", PLAIN, flags("max-concurrent-streams=1")),
    Row("bcrypt-cost", AUTH, flags("bcrypt-cost=31")),
    Row("jwt-mismatched-key", AUTH, jwt("priv-key=$FILES/jwt.key,pub-key=$FILES/other.pub"), BOTH),
    Row("jwt-missing-key", AUTH, jwt("priv-key=$FILES/missing.key"), harms=BOTH),
    Row("no-token-lifetime", AUTH, flags("auth-token-ttl=0")),
    Row("no-learners", PLAIN, flags("max-learners=0")),
    # Settings.
    Row("small-requests", PLAIN, {"settings.maxRequestBytes": "4Ki"}),
    Row("short-elections", PLAIN, SHORT_ELECTIONS),
    Row("long-elections", PLAIN, {"settings.electionTimeout": "50s"}),
    Row("tiny-quota", PLAIN, {"storage.quota": "16Mi"}),
    # The engine.
    Row("wrong-binary", ETCD, {"engine.etcd.binary": "$FILES/not-etcd"}, rejected=True),
    Row("hanging-binary", ETCD, {"engine.etcd.binary": "$FILES/hanging-etcd"}, harms=BOTH),
    Row("other-version", ETCD, {"engine.etcd.version": "3.4.1"}, rejected=True),
    Row("older-engine", PLAIN, ETCD, rejected=True),
    Row("lower-compatibility", compatibility("3.7"), compatibility("3.6")),
    # The machine, backups and the rest.
    Row("absent-address", PLAIN, {"network.address": ABSENT_ADDRESS}, shows="cannot listen"),
    Row("taken-port", PLAIN, {"network.basePort": TAKEN_PORT}, shows="the port is in use"),
    Row("tiny-disk", PLAIN, {"storage.paths": ["$FILES/tiny-disk"]}, shows="DiskPressure"),
    Row("broken-store", BACKUP, {"backup.store.file.path": "$FILES/missing/backups"}),
    Row("wrong-backup-key", ENCRYPTED, {"backup.encryption.keyFile": "$FILES/other-backup.key"}),
    Row("no-replicas", PLAIN, {"replicas": 0}),
    Row("wrong-credentials", AUTH, {"auth.credentialsFile": "$FILES/wrong-credentials"}),
)

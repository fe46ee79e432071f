"""Has Prometheus scrape real clusters, injects faults, and checks the alerts and the dashboard."""

import os
import re
import shutil
import signal
import sys
import time
from pathlib import Path

from monitoring import CommandFailed, dashboard, rule_groups, run
from monitoring.lab import Failed, Lab, api, eventually, query

Alert = tuple[str, str]


def active(state: str = "pending|firing") -> set[Alert]:
    """The alerts in that state, each with its cluster."""
    found = [sample["metric"] for sample in query(f'ALERTS{{alertstate=~"{state}"}}')]
    return {(labels["alertname"], labels.get("cluster", "")) for labels in found}


def expect(state: str, *wanted: Alert, seconds: int = 60) -> None:
    def missing() -> str:
        absent = set(wanted) - active(state)
        return f"only {sorted(active(state))}, without {sorted(absent)}" if absent else ""

    names = ", ".join(f"{name} {cluster}".strip() for name, cluster in wanted)
    eventually(f"{state}: {names}", missing, seconds)


def declare_clusters(lab: Lab) -> None:
    def backup(name: str) -> dict[str, object]:
        store = {"file": {"path": str(lab.work / name)}}
        return {"schedule": "@every 1m", "continuous": {"enabled": False}, "store": store}

    lab.declare(
        "secure",
        tls={"mode": "Auto"},
        auth={"enabled": True},
        settings={"separateMetricsPort": False},
        healing={"quorumLoss": {"after": "1s"}},
        backup=backup("backups")
        | {"continuous": {"enabled": True}, "verify": {"schedule": "@daily"}},
    )
    permissions = [{"prefix": "/shop/", "access": "ReadWrite"}]
    lab.declare("shop", "EtcdUser", cluster="secure", permissions=permissions, softLimit="1Mi")
    lab.declare("frozen", tls={"mode": "Disabled"})
    lab.declare("full", replicas=1, storage={"quota": "16Mi"})
    lab.declare("unsaved", replicas=1, backup=backup("broken"))
    lab.declare("lost", replicas=1, tls={"mode": "Auto"})
    lab.declare("stopped", replicas=1)


def check_healthy(lab: Lab) -> None:
    eventually(
        "the clusters are ready, and a drill has passed",
        lambda: lab.lacks("Ready", "--all") or lab.lacks("RestoreDrillPassed", "secure"),
        180,
    )
    run("etcd-operator", "down", "stopped")
    lab.start_prometheus()

    def unscraped() -> object:
        targets = [
            (t["scrapeUrl"], t["health"], t["lastError"]) for t in api("targets")["activeTargets"]
        ]
        return None if [health for _, health, _ in targets] == ["up"] * 10 else f"targets {targets}"

    eventually("the operator and nine members are scraped, three with TLS", unscraped)
    # An empty result proves nothing until the rules have seen the samples.
    time.sleep(10)
    eventually("healthy and stopped clusters raise no alert", active)


def rotate_under_a_client(lab: Lab) -> None:
    """Starts a CA rotation that will cut off a client, because that keeps its old certificate."""
    tls = {"mode": "Auto", "caGracePeriod": "2m", "waitForClients": False}
    lab.declare("rotated", replicas=1, tls=tls)
    eventually("the cluster to rotate is ready", lambda: lab.lacks("Ready", "rotated"))
    files = lab.work / "rotated"
    run("etcd-operator", "credentials", "rotated", "--output-dir", files)
    lab.start(
        "watcher",
        *("etcdctl", "watch", "key", f"--endpoints={lab.members('rotated')[0]['clientURL']}"),
        *(f"--cacert={files}/ca.crt", f"--cert={files}/tls.crt", f"--key={files}/tls.key"),
    )
    lab.declare("rotated", replicas=1, tls=tls | {"rotateCA": "now"})


def back_up_from_outside(lab: Lab, cluster: str) -> None:
    lab.declare(
        "outside",
        external={"endpoints": [member["clientURL"] for member in lab.members(cluster)]},
        backup={
            "schedule": "@hourly",
            "continuous": {"enabled": False},
            "store": {"file": {"path": str(lab.work / "outside")}},
        },
    )
    eventually("the external etcd is backed up", lambda: lab.lacks("BackupHealthy", "outside"))


def inject_faults(lab: Lab) -> list[int]:
    """Returns the processes that it suspends."""
    frozen = [member["processID"] for member in lab.members("frozen")[:2]]
    for process in frozen:
        os.kill(process, signal.SIGSTOP)

    try:
        for key in range(40):
            lab.etcdctl("full", "put", str(key), stdin="x" * 1_000_000)
        raise Failed("40 MB fitted into a quota of 16 MiB")
    except CommandFailed as error:
        if "database space exceeded" not in str(error):
            raise

    (lab.work / "broken").rename(lab.work / "moved")
    (lab.work / "broken").write_text("not a directory")
    (lab.specs / "invalid.yaml").write_text("kind: [")
    lab.start_replica()

    lab.etcdctl("secure", "put", "hello", "world")
    for cluster in ("secure", "lost"):
        for member in lab.members(cluster)[:2]:
            directory = lab.work / "state/clusters/default" / cluster / "members" / member["name"]
            os.kill(member["processID"], signal.SIGSTOP)
            shutil.rmtree(directory / "data")
            os.kill(member["processID"], signal.SIGKILL)
    return frozen


def check_rules() -> None:
    expressions = " ".join(rule["expr"] for group in rule_groups() for rule in group["rules"])
    names = set(re.findall(r"\b(?:cluster:)?etcd_[\w:]+", expressions))
    conditions = set(re.findall(r'type="(\w+)"', expressions))
    eventually(
        f"the {len(names)} metrics and {len(conditions)} conditions that the rules name exist",
        lambda: (
            (names - set(api("label/__name__/values")))
            | (conditions - set(api("label/type/values")))
        ),
    )
    rules = [rule for group in api("rules")["groups"] for rule in group["rules"]]
    problems = [rule["lastError"] for rule in rules if rule["health"] != "ok"]
    # A missing label expands to nothing, which leaves a gap in the text.
    problems += [
        text
        for alert in api("alerts")["alerts"]
        for text in alert["annotations"].values()
        if re.search(r"<error|<no value>|  |/ ", text)
    ]
    if problems:
        raise Failed(f"rules or their annotations fail: {problems}")


def check_dashboard(clusters: list[str], start: float) -> None:
    def expand(text: str, cluster: str) -> str:
        text = text.replace("$namespace", "default").replace("$cluster", cluster)
        return text.replace("$__rate_interval", "1m")

    wanted = {"namespace": ["default"], "cluster": clusters}
    for variable in dashboard()["templating"]["list"]:
        if match := re.fullmatch(r"label_values\((.*), (\w+)\)", variable["query"]):
            values = api(f"label/{match[2]}/values", {"match[]": expand(match[1], "")})
            if values != wanted.pop(variable["name"]):
                raise Failed(f"the dashboard's variable {variable['name']} offers {values}")
    if wanted:
        raise Failed(f"the dashboard lacks the variables {list(wanted)}")

    def has_data(target: dict[str, str], cluster: str) -> bool:
        """Whether a series has a number, and the labels that the legend shows."""
        span = {"start": start, "end": time.time(), "step": 5}
        result = api("query_range", {"query": expand(target["expr"], cluster), **span})["result"]
        labels = set(re.findall(r"{{(\w+)}}", target["legendFormat"]))
        return any(
            labels <= set(series["metric"]) and any(value != "NaN" for _, value in series["values"])
            for series in result
        )

    panels = dashboard()["panels"]
    targets = [(panel["title"], target) for panel in panels for target in panel.get("targets", [])]
    # One TLS cluster must fill every panel but these, which show the faults of another.
    elsewhere = {"Blocked by": "lost", "Failed requests": "full"}
    eventually(
        f"each of the dashboard's {len(targets)} queries returns data",
        lambda: [
            f"{title}: {target['expr']}"
            for title, target in targets
            if not has_data(target, elsewhere.get(title, "secure"))
        ],
    )


def main(lab: Lab) -> None:
    start = time.time()
    declare_clusters(lab)
    address = "--metrics-address=127.0.0.1:9379"
    operator = lab.start("operator", "etcd-operator", "run", address, lab.specs)
    check_healthy(lab)

    back_up_from_outside(lab, "frozen")
    rotate_under_a_client(lab)
    frozen = inject_faults(lab)
    expect("firing", ("EtcdRecoveredFromDataLoss", "secure"), seconds=120)
    expect("firing", ("EtcdNoQuorum", "frozen"), seconds=120)
    expect("firing", ("EtcdQuotaExceeded", "full"), ("EtcdOperatorNoLeader", ""), seconds=180)
    expect("firing", ("EtcdMemberDown", "frozen"), seconds=180)
    expect("firing", ("EtcdExternalUnreachable", "outside"), seconds=180)
    expect("firing", ("EtcdClientsNeedRestart", "rotated"), seconds=180)
    expect(
        "pending|firing",
        ("EtcdQuotaNearlyFull", "full"),
        ("EtcdReconcileBlocked", "lost"),
        ("EtcdDegraded", "full"),
        # The recovery gave its members new names.
        ("EtcdMemberNotScraped", "secure"),
        ("EtcdBackupFailing", "unsaved"),
        ("EtcdSpecFileRejected", ""),
    )
    lab.list_members()
    check_rules()
    clusters = ["frozen", "full", "lost", "outside", "rotated", "secure", "stopped", "unsaved"]
    check_dashboard(clusters, start)

    for process in frozen:
        os.kill(process, signal.SIGCONT)
    resolved = {
        (name, cluster)
        for name in ("EtcdNoQuorum", "EtcdMemberDown", "EtcdMemberNotScraped")
        for cluster in ("frozen", "secure", "stopped")
    }
    eventually("the quorum and member alerts resolve", lambda: active() & resolved)

    operator.kill()
    expect("firing", ("EtcdOperatorAbsent", ""), seconds=180)
    eventually("members without an operator raise no alert", lambda: active() & resolved, 0)


if __name__ == "__main__":
    if os.getppid() != 1:
        sys.exit(
            "run Tests/System/test-monitoring, which isolates this test and stops its processes"
        )
    laboratory = Lab(Path(sys.argv[1]))
    try:
        main(laboratory)
    except (Failed, CommandFailed) as failure:
        laboratory.print_logs()
        sys.exit(f"test-monitoring: {failure}")

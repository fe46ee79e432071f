"""Starts the applications, and fills in the table event by event."""

from benchmarking import Failed, progress

from .application import Application, retry
from .cluster import Cluster
from .events import EVENTS, Events
from .judge import Judge
from .kube_apiserver import KubeAPIServer
from .lock import Lock
from .patroni import Patroni
from .table import FAILED, NOTHING, Table
from .traefik import Traefik
from .vault import Vault

KINDS: list[type[Application]] = [KubeAPIServer, Patroni, Vault, Traefik, Lock]
APPLICATIONS = {kind.user: kind for kind in KINDS}


def start(cluster: Cluster, users: list[str]) -> list[Judge]:
    def bring_up(judge: Judge) -> None:
        application = judge.application
        retry(lambda: cluster.mount(application.user, application.files))
        application.wait_for_access()
        application.start()
        judge.commit()

    progress("Starting")
    cluster.serve({user: APPLICATIONS[user].prefix for user in users})
    urls = cluster.status()["endpoints"]
    judges = [Judge(kind(cluster.root, urls)) for kind in KINDS if kind.user in users]
    Events(cluster, judges).each(bring_up)
    if failed := [judge.application.title for judge in judges if judge.failures]:
        raise Failed(f"cannot start {', '.join(failed)}")
    return judges


def run_events(cluster: Cluster, users: list[str], names: list[str]) -> tuple[Table, list[str]]:
    """Returns what the user had to do, and the failures. Each event runs at most once."""
    judges = start(cluster, users)
    table: Table = {}
    failures: list[str] = []
    for title, carry_out in (EVENTS[name] for name in dict.fromkeys(names)):
        progress(title)
        events = Events(cluster, judges)
        try:
            cluster.settle("the cluster has a leader", lambda: cluster.status().get("leader"))
            with events.meanwhile(Judge.watch_holders):
                carry_out(events)
                events.each(Judge.verify)
        except Failed as error:
            return table, [*failures, f"{title}: {error}"]
        for judge in judges:
            application = judge.application
            table[title, application.title] = "; ".join(sorted(application.actions)) or NOTHING
            application.actions.clear()
            if judge.failures:
                table[title, application.title] = FAILED
                failures += [f"{title}, {application.title}: {each}" for each in judge.failures]
                application.stop()
        if not (judges := [judge for judge in judges if not judge.failures]):
            break
    return table, failures

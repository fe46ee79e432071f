"""Walks the clusters side by side, in rounds."""

import time
from collections.abc import Iterator
from contextlib import ExitStack

from . import Failed, log, now
from .checks import Invariants, check_stall
from .client import Client
from .cluster import NAME, Cluster
from .deck import DISASTERS, Round
from .disasters import Disaster
from .lab import Cordon, Lab
from .step import TIMEOUT, Step

POLL_INTERVAL = 1


class Walk:
    def __init__(self, lab: Lab, sizes: list[int]) -> None:
        self.lab = lab
        self.clusters = [Cluster(lab, members) for members in sizes]
        self.invariants: dict[Cluster, Invariants] = {}

    def bootstrap(self, cluster: Cluster) -> Iterator[None]:
        deadline = now() + TIMEOUT
        while not cluster.status.holds("Ready"):
            if now() > deadline:
                raise Failed(f"the new cluster is not Ready: {cluster.status}")
            yield
        client = Client(cluster.items("services")[NAME]["spec"]["clusterIP"])
        self.lab.undo.callback(client.stopped.set)
        client.start()
        while not client.voters:
            if now() > deadline:
                raise Failed(f"the new cluster does not serve: {client.last_error}")
            yield
        invariants = self.invariants[cluster] = Invariants(client, cluster.members)
        yield from Step(cluster, invariants, Cordon(self.lab, None, set())).reach_ready()

    def play(self, number: int, planned: Round) -> None:
        cordon = Cordon(self.lab, planned.cordon, {each.namespace for each in self.clusters})
        kind = Disaster if planned.edit in DISASTERS else Step
        steps = [kind(each, self.invariants[each], cordon) for each in self.clusters]
        self.finish({step.cluster: step.take(number, planned) for step in steps})

    def finish(self, tasks: dict[Cluster, Iterator[None]]) -> None:
        """Resumes the tasks in turn. A cluster whose task is done is still checked."""
        while tasks:
            time.sleep(POLL_INTERVAL)
            for cluster in self.clusters:
                try:
                    cluster.refresh()
                    if cluster in self.invariants:
                        self.invariants[cluster].check(cluster.is_right)
                    check_stall(cluster.status)
                    if cluster in tasks:
                        next(tasks[cluster])
                except StopIteration:
                    del tasks[cluster]
                except Exception as failure:
                    cluster.log(f"== failed: {failure}")
                    cluster.print_diagnostics()
                    raise


def run(sizes: list[int], rounds: list[Round]) -> None:
    with ExitStack() as undo:
        lab = Lab(undo)
        lab.prepare()
        walk = Walk(lab, sizes)
        walk.finish({cluster: walk.bootstrap(cluster) for cluster in walk.clusters})
        for number, planned in enumerate(rounds, 1):
            try:
                walk.play(number, planned)
            except Failed as failure:
                edits = " ".join(map(str, rounds[:number]))
                raise Failed(f"step {number}: {failure}\nto repeat: --edits {edits}") from failure
        writes = sum(len(each.client.acknowledged) for each in walk.invariants.values())
        log(f"== the walk passed {len(rounds) * len(sizes)} steps, with {writes} writes")

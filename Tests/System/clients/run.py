"""Takes one server and its clients through one situation."""

import contextlib
import copy
import dataclasses
import threading
import time
from pathlib import Path

from benchmarking import Failed, progress
from benchmarking.servers import Server
from benchmarking.waiting import wait

from . import CLIENT_HOSTS, PAUSE, PORTS, TIMEOUT, WATCHED_KEY
from .client import Client, Tally, Trial
from .connections import count_connections
from .kinds import STORM, STUCK
from .members import Members
from .network import set_up_loopback
from .situations import Situation

# The new connections a second that an idle client may open, beyond two for each member.
CONNECTION_RATE = 2


def repeat(client: Client, trial: Trial) -> None:
    while True:
        client.act(trial)
        time.sleep(PAUSE)


def await_successes(members: Members, trials: list[Trial]) -> None:
    """Gives the watches events until each client has had a new success, or counts as stuck."""
    begin = time.monotonic()

    def waiting() -> list[Trial]:
        rest = (each for each in trials if STUCK not in each.tally.failures)
        return [each for each in rest if not each.successes_since(begin)]

    with contextlib.suppress(Failed):
        wait("successes", lambda: members.put(WATCHED_KEY) and not waiting(), TIMEOUT, PAUSE)
    for trial in waiting():
        trial.fail(STUCK)


def perform(
    situation: Situation, server: Server, etcdctl: Path, directory: Path
) -> dict[str, Tally]:
    """Returns the tallies by client. The end of the PID namespace stops members and clients."""
    set_up_loopback()
    server = dataclasses.replace(server, flags=server.flags + situation.flags)
    members = Members(directory, etcdctl, server)
    for port in PORTS:
        members.launch(port)
    members.wait_for_leader()
    wait("the new cluster takes a write", lambda: members.put(WATCHED_KEY), TIMEOUT)
    situation.prepare(members)

    progress("starting the clients")
    trials = {}
    for number, client in enumerate(situation.clients, 1):
        host = str(CLIENT_HOSTS[number])
        trial = Trial(client.name, host, etcdctl, situation.deadline, situation.ttl)
        trials[client] = trial
        threading.Thread(target=count_connections, args=[trial], daemon=True).start()
        threading.Thread(target=repeat, args=[client, trial], daemon=True).start()
    await_successes(members, list(trials.values()))

    before = {client: trial.tally.connections for client, trial in trials.items()}
    situation.lead_up(members)
    progress("the situation begins")
    begin = time.monotonic()
    situation.unfold(members)
    progress("the situation is over")
    allowed = situation.connections or CONNECTION_RATE * (time.monotonic() - begin) + 2 * len(PORTS)
    for client, trial in trials.items():
        if client.is_idle and trial.tally.connections - before[client] > allowed:
            trial.fail(STORM)
    await_successes(members, [each for client, each in trials.items() if not client.is_slow])
    members.check_running()
    if situation.measures_stalls:
        for trial in trials.values():
            trial.tally.stall = trial.longest_stall(begin)
    return {client.name: copy.deepcopy(each.tally) for client, each in trials.items()}

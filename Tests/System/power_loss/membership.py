"""The round that replaces a member."""

import time
from collections.abc import Callable

from benchmarking import Json

from . import COUNTS, Violation
from .cluster import Cluster
from .members import Member


def membership(cluster: Cluster) -> None:
    """Replaces a member through a learner. The power fails in one of the four steps."""
    old, *others = cluster.rng.sample(cluster.members, 3)
    filesystem, has_wal_drive = cluster.rng.choice(["ext4", "xfs"]), cluster.rng.random() < 0.7
    new = cluster.new_member(filesystem, has_wal_drive)
    interrupted = cluster.rng.choice(["add", "join", "promote", "remove"])
    cluster.notes.append(f"{interrupted}, replacing {old.name}")

    def entry(member: Member) -> Json:
        listed = others[0].call("cluster/member/list", {"linearizable": True})["members"]
        return next((item for item in listed if member.peer_url in item["peerURLs"]), {})

    def change(verb: str, request: Json, is_done: Callable[[], bool]) -> None:
        answers: list[Json] = []

        def attempt() -> None:
            answers.append(others[0].call(f"cluster/member/{verb}", request))

        def finish() -> bool:
            if not is_done():
                attempt()
            return is_done()

        old.may_exit = verb == "remove"
        if verb == interrupted:
            time.sleep(5)  # A change is refused until all have been connected for that long.
            cluster.stall_during(
                cluster.rng.choice(cluster.members).wal, cluster.rng.randrange(4), attempt
            )
            cluster.pause(0, 0.5)
            cluster.cut(cluster.members)
            COUNTS["membership changes acknowledged before a cut"] += len(answers)
            cluster.serve(
                [member for member in cluster.members if verb != "remove" or member != old]
            )
            if answers and not cluster.retry("the members", lambda: [is_done()])[0]:
                raise Violation(f"an acknowledged member {verb} is lost")
        if verb == "remove":
            cluster.cut([old])
            cluster.members.remove(old)
        cluster.retry(f"member {verb}", finish)

    change("add", {"peerURLs": [new.peer_url], "isLearner": True}, lambda: bool(entry(new)))
    cluster.members.append(new)
    new.flags = [cluster.initial_cluster(), "--initial-cluster-state=existing"]
    if interrupted == "join":
        new.power_on()
        cluster.stall_during(cluster.rng.choice(new.drives), cluster.rng.randrange(30), new.start)
        cluster.cut(cluster.members)
        cluster.note_leftovers(new)
        cluster.serve([old, *others])
    new.start()
    cluster.retry("the learner", lambda: entry(new).get("clientURLs"))
    new_id, old_id = cluster.retry("their IDs", lambda: (entry(new)["ID"], entry(old)["ID"]))
    change("promote", {"ID": new_id}, lambda: not entry(new).get("isLearner"))
    change("remove", {"ID": old_id}, lambda: not entry(old))
    for drive in old.drives:
        drive.image.unlink()
    cluster.recover()

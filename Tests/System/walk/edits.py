"""What each edit does to a spec."""

from collections.abc import Sequence
from dataclasses import replace

from .spec import (
    ACCOUNTS,
    CLASS_WITHOUT_DRIVER,
    CLASSES,
    CONFIG_MAPS,
    IMAGES,
    MEMORY,
    NODES,
    Spec,
)


def after(value: str | None, values: Sequence[str]) -> str:
    """The next of the values, in a circle."""
    return values[(values.index(value) + 1) % len(values)] if value in values else values[0]


def pools_for(members: int) -> Sequence[str]:
    """A single member is pinned to a node, so that the seed decides whether a cordon hits it."""
    return NODES if members == 1 else ("all", "new")


def first_spec(members: int) -> Spec:
    return Spec(members, pools_for(members)[0])


def edits_of(spec: Spec, members: int, unique: str) -> dict[str, Spec]:
    """The result of each edit, for a cluster whose usual size is `members`.

    `unique` goes into the names of missing objects, since an earlier step may have created its own.
    """
    # Sharing nodes hides most placement bugs, so it ends as soon as it can.
    apart = replace(spec, anti_affinity="Required")
    if apart.fits_pool():
        spec = apart
    return {
        "grow": replace(spec, replicas=members + 2, pool="all" if members == 1 else spec.pool),
        "small-pool": replace(spec, replicas=3, pool="small"),
        "reset": replace(apart, replicas=members, pool=after(spec.pool, pools_for(members))),
        "move": replace(spec, pool=after(spec.pool, pools_for(spec.replicas))),
        "pool-typo": replace(spec, pool="typo"),
        "class": replace(spec, storage_class=after(spec.storage_class, CLASSES)),
        "class-typo": replace(spec, storage_class=f"local-{unique}"),
        "class-no-driver": replace(spec, storage_class=CLASS_WITHOUT_DRIVER),
        "resources": replace(spec, memory=after(spec.memory, MEMORY)),
        "too-large": replace(spec, cpu="900"),
        "over-quota": replace(spec, memory="2Gi"),
        "image": replace(spec, image=after(spec.image, IMAGES)),
        # The node itself refuses the pull, without a wait for DNS.
        "image-typo": replace(spec, image="localhost/etcd-operator:typo"),
        "volume": replace(spec, config_map=after(spec.config_map, CONFIG_MAPS)),
        "volume-typo": replace(spec, config_map="typo"),
        "account": replace(spec, account=after(spec.account, ACCOUNTS)),
        "account-late": replace(spec, account=unique),
        "account-missing": replace(spec, account=unique),
    }


EDITS = tuple(edits_of(first_spec(1), 1, ""))

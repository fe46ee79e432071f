"""What a row of the table says, and the specs that follow from it."""

from dataclasses import dataclass, field

from benchmarking import Json

from . import REPLACE_AFTER, UNHEALTHY_AFTER

# Values by their dotted path under `spec`. $FILES is the directory of fixtures.py, and $ETCD is
# upstream's binary.
Fields = dict[str, object]
EXTRA_ARGS = "settings.extraArgs."
BASE_PORT = 24000


def flags(*arguments: str) -> Fields:
    """Each argument is NAME=VALUE."""
    pairs = (argument.partition("=") for argument in arguments)
    return {EXTRA_ARGS + name: value for name, _, value in pairs}


def flags_in(fields: Fields) -> list[str]:
    return [path.removeprefix(EXTRA_ARGS) for path in fields if path.startswith(EXTRA_ARGS)]


@dataclass(frozen=True)
class Row:
    name: str
    base: Fields
    mistake: Fields
    # The cluster sizes that the mistake must harm. Without harm, such a run would prove nothing.
    harms: tuple[int, ...] = ()
    # A right edit that follows the mistake and brings out its harm. The revert keeps it.
    later: Fields = field(default_factory=dict)
    # Words that a condition's reason or message must have before the revert.
    shows: str = ""
    # Whether the cluster is created with the mistake.
    first: bool = False
    # Whether the operator must reject the mistake. Any other must pass `validate` and be accepted,
    # so that a typo in the table does not count as a harmless edit.
    rejected: bool = False

    @property
    def edits_settings(self) -> bool:
        return all(path.startswith("settings.") for path in self.mistake)

    @property
    def names(self) -> list[str]:
        """The mistaken flags and fields, as a message would name them."""
        return [path.rpartition(".")[2] for path in self.mistake]

    def spec(self, members: int, *edits: Fields) -> Json:
        fields: Fields = {
            "replicas": members,
            "network.basePort": BASE_PORT,
            "healing.unhealthyAfter": f"{UNHEALTHY_AFTER}s",
            "healing.replaceAfter": f"{REPLACE_AFTER}s",
        }
        for edit in (self.base, *edits):
            fields |= edit
        spec: Json = {}
        for path, value in fields.items():
            *parents, name = path.split(".")
            group = spec
            for parent in parents:
                group = group.setdefault(parent, {})
            group[name] = value
        return spec

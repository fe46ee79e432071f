"""The users of a cluster that has authentication enabled."""

from . import Failed
from .rpc import Endpoint, Message, field

ROOT, CLIENT, NAMELESS = "root", "client", "nameless"
# The subjects of the client certificates. The gateway refuses one that has a common name.
SUBJECTS = {ROOT: f"/CN={ROOT}", CLIENT: f"/CN={CLIENT}", NAMELESS: "/O=benchmark"}
CREDENTIALS = field(1, CLIENT.encode()) + field(2, b"benchmark")
NO_PASSWORD = field(3, field(1, 1))
# Reads and writes of all keys: etcd's benchmark tool writes keys that have no common prefix.
PERMISSION = field(1, 2) + field(2, b"\0") + field(3, b"\0")


def enable(root: Endpoint, client: Endpoint) -> None:
    with root.connect() as connection:
        connection.call("Auth/UserAdd", field(1, ROOT.encode()) + NO_PASSWORD)
        connection.call("Auth/UserAdd", CREDENTIALS)
        for name in (ROOT.encode(), CLIENT.encode()):
            connection.call("Auth/RoleAdd", field(1, name))
            connection.call("Auth/UserGrantRole", field(1, name) + field(2, name))
        grant = field(1, CLIENT.encode()) + field(2, PERMISSION)
        connection.call("Auth/RoleGrantPermission", grant)
        connection.call("Auth/AuthEnable", b"")
    if client.attempt("Auth/UserList", b"") is not None:
        raise Failed(f"the user {CLIENT} may list the users, so permissions are not enforced")


def token(client: Endpoint) -> str:
    return Message(client.call("Auth/Authenticate", CREDENTIALS)).parts[2][0].decode()

"""A client of the JSON gateway. It keeps its connection until an error, and then moves on."""

import base64
import contextlib
import http.client
import json
import time

from . import PAUSE, PORTS
from .client import Client, Trial

PUT = json.dumps({"key": base64.b64encode(b"/gateway").decode()})
# Seconds. With etcd, only this moves the client on from a member that is not ready.
DEADLINE = 10


def put_until_error(trial: Trial, port: int) -> str:
    connection = http.client.HTTPConnection(trial.host, port, timeout=DEADLINE)
    with contextlib.closing(connection):
        try:
            while True:
                connection.request("POST", "/v3/kv/put", PUT)
                response = connection.getresponse()
                body = response.read().decode()
                if response.status != http.client.OK:
                    return f"HTTP {response.status}: {body}"
                trial.succeed()
                time.sleep(PAUSE)
        except (OSError, http.client.HTTPException) as error:
            return str(error)


def put(trial: Trial) -> None:
    for port in PORTS:
        trial.fail(put_until_error(trial, port))
        time.sleep(PAUSE)


CLIENTS = (Client("gateway put", put),)

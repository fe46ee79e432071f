"""Puts or watches with gRPC's default policy, which stays with the first endpoint that connects."""

import argparse
import importlib
import queue
import time

from benchmarking.rpc import Message, field

# Only the environment of `.ci/setup clients` has it, so mypy cannot follow an import statement.
grpc = importlib.import_module("grpc")
WATCH_EVENTS = 11


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--endpoints", required=True)
    parser.add_argument("--deadline", type=float, required=True)
    parser.add_argument("--pause", type=float, required=True)
    parser.add_argument("--wait-for-ready", action="store_true")
    parser.add_argument("--watch", type=str.encode, metavar="KEY")
    options = parser.parse_args()
    channel = grpc.insecure_channel(f"ipv4:{options.endpoints}")

    def put() -> None:
        request = field(1, b"/grpcio") + field(2, b"value")
        call = channel.unary_unary("/etcdserverpb.KV/Put")
        call(request, timeout=options.deadline, wait_for_ready=options.wait_for_ready)
        print("ok", flush=True)

    def watch() -> None:
        requests: queue.SimpleQueue[bytes | None] = queue.SimpleQueue()
        requests.put(field(1, field(1, options.watch)))
        call = channel.stream_stream("/etcdserverpb.Watch/Watch")
        try:
            for response in call(iter(requests.get, None)):
                if Message(response).parts[WATCH_EVENTS]:
                    print("ok", flush=True)
            print("the watch ended without an error", flush=True)
        finally:
            requests.put(None)

    act = watch if options.watch else put
    while True:
        try:
            act()
        except grpc.RpcError as error:
            print(f"{error.code().name}: {error.details()}", flush=True)
        time.sleep(options.pause)


if __name__ == "__main__":
    main()

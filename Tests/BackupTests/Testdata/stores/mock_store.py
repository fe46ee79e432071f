"""What the mocks of S3, Azure Blob Storage and Google Cloud Storage share.

A mock keeps one bucket or container, `backups`, in memory. Once it listens, it prints one line of
JSON with its endpoint and credentials. Keys and certificates need the package `cryptography`.

A POST of a JSON object to /_mock injects faults, and returns the requests since the last such POST:

    {"throttle": N}             refuse the next N requests, with Retry-After: 7
    {"throttle": N, "after": M} the same, after M more requests have been served
    {"cut": N}                  break the next N downloads halfway
    {"cut": N, "uncut": M}      the same, after M more downloads
    {"corrupt": N}              change a byte of the next N uploaded bodies
    {"truncate": N}             GCS: keep only 256 KiB of the next N chunks
    {"archive": KEY}            Azure: move a blob to the archive tier
    {"hold": KEY}               make an object immutable
    {"revoke": true}            invalidate all access tokens
    {"pageSize": N}             list at most N objects in a response
    {"ignoreStart": true}       list from the beginning, whatever name a request starts at
    {"version": DATE}           Azure: refuse later API versions
    {"add": [KEY, ...]}         store objects of one byte
    {"ignoreConditions": true}  overwrite an object even if the request forbids it
    {"put": {KEY: BASE64}}      store objects
    {"remove": [KEY, ...]}      remove objects
    {"delay": MS}               respond this late, as a distant store does
    {"jitter": MS}              respond up to this much later still, and so out of order
    {"connections": N}          keep further new connections waiting, as HAProxy's maxconn does
    {"hang": TEXT, "for": S}    hold the next request whose path has TEXT, then close its connection

With {"show": "keys"} it returns the keys instead. With {"show": "load"} it returns the most
requests that were in progress at once, and the connections that were opened, since the last POST.
"""

import argparse
import base64
import bisect
import contextlib
import datetime
import hashlib
import http.server
import ipaddress
import json
import random
import secrets
import socketserver
import ssl
import tempfile
import threading
import time
import urllib.parse
from dataclasses import dataclass, field

BUCKET = "backups"
# The token that Kubernetes would project into a Pod.
FEDERATED_TOKEN = "projected-token"


@dataclass
class Request:
    method: str
    # Still percent-encoded.
    path: str
    query: dict
    headers: object
    body: bytes

    def form(self):
        return dict(urllib.parse.parse_qsl(self.body.decode()))


@dataclass
class Response:
    status: int
    body: bytes = b""
    headers: dict = field(default_factory=dict)
    is_cut: bool = False


class Refusal(Exception):
    """Ends a request with an error response."""

    def __init__(self, response):
        self.response = response


@dataclass
class Stored:
    content: bytes
    time: float = field(default_factory=time.time)
    is_archived: bool = False
    is_held: bool = False


def json_response(value, status=200):
    return Response(status, json.dumps(value).encode(), {"Content-Type": "application/json"})


def oauth_refusal(error, description):
    return Refusal(json_response({"error": error, "error_description": description}, 400))


def md5(content):
    return base64.b64encode(hashlib.md5(content).digest()).decode()


def new_key():
    """Returns an RSA key and its PEM text."""
    from cryptography.hazmat.primitives import serialization
    from cryptography.hazmat.primitives.asymmetric import rsa

    key = rsa.generate_private_key(65537, 2048)
    pem = key.private_bytes(
        serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()
    )
    return key, pem.decode()


class Objects(dict):
    """Keeps its keys sorted too, so that listing a long delta log is fast."""

    def __init__(self):
        super().__init__()
        self.names = []

    def __setitem__(self, key, value):
        if key not in self:
            bisect.insort(self.names, key)
        super().__setitem__(key, value)

    def __delitem__(self, key):
        super().__delitem__(key)
        del self.names[bisect.bisect_left(self.names, key)]


class MockStore:
    """Subclasses implement `handle(request)` and `credentials()`."""

    def __init__(self, url):
        self.url = url
        self.objects = Objects()
        self.tokens = {}
        self.settings = {"pageSize": 1000}
        self.log = []
        self.in_progress = self.peak = self.connections = 0

    def control(self, request):
        changes = json.loads(request.body)
        if "archive" in changes:
            self.objects[changes.pop("archive")].is_archived = True
        if "hold" in changes:
            self.objects[changes.pop("hold")].is_held = True
        for key in changes.pop("add", []):
            self.objects[key] = Stored(b"x")
        for key, content in changes.pop("put", {}).items():
            self.objects[key] = Stored(base64.b64decode(content))
        for key in changes.pop("remove", []):
            del self.objects[key]
        shown = {"keys": self.objects.names, "load": [str(self.peak), str(self.connections)]}.get(
            changes.pop("show", "")
        )
        self.peak = self.connections = 0
        if changes.pop("revoke", False):
            self.tokens.clear()
        if "connections" in changes:
            changes["slots"] = threading.Semaphore(changes.pop("connections"))
        self.settings.update(changes)
        log, self.log = self.log, []
        return json_response(log if shown is None else shown)

    def injects(self, fault):
        """Uses up one occurrence of a fault."""
        left = self.settings.get(fault, 0)
        self.settings[fault] = max(left - 1, 0)
        return left > 0

    def throttle(self, refusal):
        if not self.injects("after") and self.injects("throttle"):
            refusal.response.headers["Retry-After"] = "7"
            raise refusal

    def received(self, content):
        if content and self.injects("corrupt"):
            return bytes([content[0] ^ 1]) + content[1:]
        return content

    def grant(self, role):
        token = secrets.token_urlsafe()
        self.tokens[token] = role
        return {"access_token": token, "token_type": "Bearer", "expires_in": 3599}

    def role(self, request):
        scheme, _, token = request.headers.get("Authorization", "").partition(" ")
        return self.tokens.get(token) if scheme == "Bearer" else None

    def page(self, prefix, marker, first="", limit=5000):
        """Returns the keys of one page, and the marker of the next or an empty string."""
        first = "" if self.settings.get("ignoreStart") else first
        names, size = self.objects.names, min(self.settings["pageSize"], limit)
        start = bisect.bisect_left(names, max(prefix, first, base64.b64decode(marker).decode()))
        keys = [key for key in names[start : start + size + 1] if key.startswith(prefix)]
        following = keys[size].encode() if len(keys) > size else b""
        return keys[:size], base64.b64encode(following).decode()

    def download(self, content, wanted, unsatisfiable):
        response = Response(200, content, {"Content-Type": "application/octet-stream"})
        if wanted:
            first, _, last = wanted.removeprefix("bytes=").partition("-")
            start = int(first)
            if start >= len(content):
                raise unsatisfiable
            response.status = 206
            response.body = content[start : int(last) + 1 if last else None]
            end = start + len(response.body) - 1
            response.headers["Content-Range"] = f"bytes {start}-{end}/{len(content)}"
        response.is_cut = not self.injects("uncut") and self.injects("cut")
        return response


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    is_new = True

    def handle(self):
        with self.server.store.settings.get("slots") or contextlib.nullcontext():
            super().handle()

    def travel(self):
        """Delays the request. Returns whether it is still to be served."""
        store = self.server.store
        with self.server.lock:
            store.connections += self.is_new
            store.in_progress += 1
            store.peak = max(store.peak, store.in_progress)
            settings = store.settings
            hangs = "hang" in settings and settings["hang"] in self.path
            if hangs:
                del settings["hang"]
        self.is_new = False
        delay = settings.get("delay", 0) + random.uniform(0, settings.get("jitter", 0))
        if seconds := settings["for"] if hangs else delay / 1000:
            time.sleep(seconds)
        with self.server.lock:
            store.in_progress -= 1
        return not hangs

    def respond(self):
        path, _, query = self.path.partition("?")
        size = int(self.headers.get("Content-Length", 0))
        body = self.rfile.read(size)
        if len(body) < size or (path != "/_mock" and not self.travel()):
            self.close_connection = True
            return
        parameters = dict(urllib.parse.parse_qsl(query, keep_blank_values=True))
        request = Request(self.command, path, parameters, self.headers, body)
        store = self.server.store
        with self.server.lock:
            if path == "/_mock":
                response = store.control(request)
            else:
                store.log.append(f"{self.command} {self.path}")
                try:
                    response = store.handle(request)
                except Refusal as refusal:
                    response = refusal.response
        self.send_response(response.status)
        for name, value in {"Content-Length": len(response.body), **response.headers}.items():
            self.send_header(name, str(value))
        self.end_headers()
        if response.is_cut:
            response.body = response.body[: len(response.body) // 2]
            self.close_connection = True
        if self.command != "HEAD":
            self.wfile.write(response.body)

    do_GET = do_HEAD = do_PUT = do_POST = do_DELETE = respond

    def log_message(self, *arguments):
        pass


class Server(socketserver.ThreadingTCPServer):
    allow_reuse_address = True
    daemon_threads = True
    request_queue_size = 64
    lock = threading.Lock()


def enable_tls(server, host):
    """Returns the server's self-signed certificate."""
    from cryptography import x509
    from cryptography.hazmat.primitives import hashes, serialization

    key, key_text = new_key()
    name = x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, "store")])
    now, day = datetime.datetime.now(datetime.UTC), datetime.timedelta(days=1)
    addresses = x509.SubjectAlternativeName([x509.IPAddress(ipaddress.ip_address(host))])
    builder = x509.CertificateBuilder(name, name, key.public_key(), 1, now - day, now + day)
    certificate = builder.add_extension(addresses, False).sign(key, hashes.SHA256())
    text = certificate.public_bytes(serialization.Encoding.PEM).decode()
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    with tempfile.NamedTemporaryFile("w") as file:
        file.write(key_text + text)
        file.flush()
        context.load_cert_chain(file.name)
    server.socket = context.wrap_socket(server.socket, server_side=True)
    return text


def serve(make_store):
    parser = argparse.ArgumentParser()
    parser.add_argument("--host", default="127.0.0.1", help="an IPv4 address of this machine")
    parser.add_argument("--port", type=int, default=0)
    parser.add_argument("--tls", action="store_true")
    options = parser.parse_args()
    server = Server((options.host, options.port), Handler)
    certificate = enable_tls(server, options.host) if options.tls else ""
    url = f"{'https' if options.tls else 'http'}://{options.host}:{server.server_address[1]}"
    server.store = make_store(url)
    details = {"url": url, "certificate": certificate, **server.store.credentials()}
    print(json.dumps(details), flush=True)
    server.serve_forever()

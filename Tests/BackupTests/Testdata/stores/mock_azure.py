"""A mock of Azure Blob Storage and of Microsoft Entra ID's token endpoint. See mock_store.py."""

import base64
import email.utils
import hmac
import secrets
import time
import urllib.parse
from xml.etree import ElementTree
from xml.sax.saxutils import escape

from mock_store import (
    BUCKET,
    FEDERATED_TOKEN,
    MockStore,
    Refusal,
    Response,
    Stored,
    json_response,
    md5,
    oauth_refusal,
    serve,
)

ACCOUNT = "account"
SIGNED_HEADERS = [
    "Content-Encoding",
    "Content-Language",
    "Content-Length",
    "Content-MD5",
    "Content-Type",
    "Date",
    "If-Modified-Since",
    "If-Match",
    "If-None-Match",
    "If-Unmodified-Since",
    "Range",
]


def xml_response(text, status=200):
    body = f'\ufeff<?xml version="1.0" encoding="utf-8"?>{text}'.encode()
    return Response(status, body, {"Content-Type": "application/xml"})


def refusal(status, code):
    message = f"The request failed.\nRequestId:{secrets.token_hex(8)}"
    text = f"<Error><Code>{code}</Code><Message>{message}</Message></Error>"
    response = xml_response(text, status)
    response.headers["x-ms-error-code"] = code
    return Refusal(response)


def http_date(seconds):
    return email.utils.formatdate(seconds, usegmt=True)


def iso_date(seconds):
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(seconds))


class Azure(MockStore):
    def __init__(self, url):
        super().__init__(url)
        self.key = secrets.token_bytes(64)
        self.blocks = {}
        self.committed_blocks = {}

    def credentials(self):
        key, sas = base64.b64encode(self.key).decode(), self.new_sas("rwdl")
        return {
            "endpoint": f"{self.url}/{ACCOUNT}",
            "credentials": f"AZURE_STORAGE_KEY={key}\n",
            "readOnlyCredentials": f"AZURE_STORAGE_SAS_TOKEN={self.new_sas('rl')}\n",
            "key": key,
            "sas": sas,
        }

    # Authorization

    def sign(self, lines):
        digest = hmac.digest(self.key, "\n".join(lines).encode(), "sha256")
        return base64.b64encode(digest).decode()

    def sas_signature(self, query):
        """For a service SAS on the container, of version 2020-12-06 or later."""
        query = {**query, "resource": f"/blob/{ACCOUNT}/{BUCKET}"}
        names = "sp st se resource si sip spr sv sr snapshot ses rscc rscd rsce rscl rsct"
        return self.sign(query.get(name, "") for name in names.split())

    def new_sas(self, permissions):
        expiry = iso_date(time.time() + 7 * 86400)
        query = {"sp": permissions, "se": expiry, "sv": "2022-11-02", "sr": "c"}
        return urllib.parse.urlencode({**query, "sig": self.sas_signature(query)})

    def shared_key(self, request):
        headers = {name.lower(): value for name, value in request.headers.items()}
        if headers.get("content-length") == "0":
            del headers["content-length"]
        lines = [request.method] + [headers.get(name.lower(), "") for name in SIGNED_HEADERS]
        lines += [f"{name}:{headers[name]}" for name in sorted(headers) if name.startswith("x-ms-")]
        lines.append(f"/{ACCOUNT}{request.path}")
        lines += [f"{name.lower()}:{value}" for name, value in sorted(request.query.items())]
        return f"SharedKey {ACCOUNT}:{self.sign(lines)}"

    def permissions(self, request):
        authorization = request.headers.get("Authorization", "")
        if "sig" in request.query:
            is_current = request.query.get("se", "") > iso_date(time.time())
            is_signed = request.query["sig"] == self.sas_signature(request.query)
            if is_current and is_signed and not authorization:
                return request.query["sp"]
        elif "x-ms-version" not in request.headers:
            raise refusal(400, "MissingRequiredHeader")
        elif authorization.startswith("Bearer "):
            if self.role(request):
                return "rwdl"
            raise refusal(401, "InvalidAuthenticationInfo")
        elif authorization == self.shared_key(request):
            date = request.headers["x-ms-date"]
            sent = email.utils.parsedate_to_datetime(date).timestamp()
            if date == http_date(sent) and abs(sent - time.time()) < 900:
                return "rwdl"
        raise refusal(403, "AuthenticationFailed")

    def token(self, request):
        expected = {
            "client_assertion": FEDERATED_TOKEN,
            "client_assertion_type": "urn:ietf:params:oauth:client-assertion-type:jwt-bearer",
            "client_id": "client",
            "grant_type": "client_credentials",
            "scope": "https://storage.azure.com/.default",
        }
        if not expected.items() <= request.form().items():
            raise oauth_refusal("invalid_client", "No matching federated identity.\r\nTrace ID: 1")
        return json_response(self.grant("writer"))

    # Requests

    def handle(self, request):
        if (request.method, request.path) == ("POST", "/tenant/oauth2/v2.0/token"):
            return self.token(request)
        self.throttle(refusal(503, "ServerBusy"))
        permissions = self.permissions(request)
        _, account, container, key = (urllib.parse.unquote(request.path) + "/").split("/", 3)
        key = key[:-1]
        if account != ACCOUNT:
            raise refusal(400, "InvalidUri")
        if container != BUCKET:
            raise refusal(404, "ContainerNotFound")
        operations = {
            ("GET", "list"): ("l", self.list_blobs),
            ("GET", None): ("r", self.get_blob),
            ("HEAD", None): ("r", self.get_properties),
            ("GET", "blocklist"): ("r", self.get_block_list),
            ("PUT", None): ("w", self.put_blob),
            ("PUT", "block"): ("w", self.put_block),
            ("PUT", "blocklist"): ("w", self.put_block_list),
            ("DELETE", None): ("d", self.delete_blob),
        }
        found = operations.get((request.method, request.query.get("comp")))
        if not found:
            raise refusal(400, "InvalidQueryParameterValue")
        if found[0] not in permissions:
            raise refusal(403, "AuthorizationPermissionMismatch")
        return found[1](request, key)

    def list_blobs(self, request, key):
        if key or request.query.get("restype") != "container":
            raise refusal(400, "InvalidUri")
        prefix = request.query.get("prefix", "")
        version = request.query.get("sv") or request.headers["x-ms-version"]
        version = request.query.get("api-version", version)
        if version > self.settings.get("version", version):
            raise refusal(400, "InvalidHeaderValue")
        first = request.query.get("startFrom", "") if version >= "2026-02-06" else ""
        limit = int(request.query.get("maxresults", 5000))
        keys, marker = self.page(prefix, request.query.get("marker", ""), first, limit)
        entries = "".join(self.entry(key, self.objects[key]) for key in keys)
        return xml_response(
            f'<EnumerationResults ServiceEndpoint="{self.url}/{ACCOUNT}" ContainerName="{BUCKET}">'
            f"<Prefix>{escape(prefix)}</Prefix><Blobs>{entries}</Blobs>"
            f"<NextMarker>{marker}</NextMarker></EnumerationResults>"
        )

    def entry(self, key, blob):
        return (
            f"<Blob><Name>{escape(key)}</Name><Properties>"
            f"<Last-Modified>{http_date(blob.time)}</Last-Modified>"
            f"<Content-Length>{len(blob.content)}</Content-Length><BlobType>BlockBlob</BlobType>"
            f"<AccessTier>{'Archive' if blob.is_archived else 'Hot'}</AccessTier>"
            "</Properties></Blob>"
        )

    def blob(self, key):
        if key not in self.objects:
            raise refusal(404, "BlobNotFound")
        return self.objects[key]

    def properties(self, blob):
        return {
            "ETag": f'"{blob.time}"',
            "Last-Modified": http_date(blob.time),
            "x-ms-blob-type": "BlockBlob",
        }

    def get_properties(self, request, key):
        blob = self.blob(key)
        return Response(200, blob.content, self.properties(blob))

    def get_blob(self, request, key):
        blob = self.blob(key)
        if blob.is_archived:
            raise refusal(409, "BlobArchived")
        wanted = request.headers.get("x-ms-range") or request.headers.get("Range")
        response = self.download(blob.content, wanted, refusal(416, "InvalidRange"))
        response.headers.update(self.properties(blob))
        return response

    def checked_body(self, request):
        if "Content-Length" not in request.headers:
            raise refusal(411, "MissingContentLengthHeader")
        body = self.received(request.body)
        if request.headers.get("Content-MD5", md5(body)) != md5(body):
            raise refusal(400, "Md5Mismatch")
        return body

    def commit(self, request, key, content):
        if key in self.objects:
            is_conditional = request.headers.get("If-None-Match") == "*"
            if self.objects[key].is_held:
                raise refusal(409, "BlobImmutableDueToLegalHold")
            if is_conditional and not self.settings.get("ignoreConditions"):
                raise refusal(409, "BlobAlreadyExists")
        self.objects[key] = Stored(content)
        self.blocks.pop(key, None)
        return Response(201, headers=self.properties(self.objects[key]))

    def put_blob(self, request, key):
        if request.headers.get("x-ms-blob-type") != "BlockBlob":
            raise refusal(400, "MissingRequiredHeader")
        return self.commit(request, key, self.checked_body(request))

    def put_block(self, request, key):
        name, body = request.query["blockid"], self.checked_body(request)
        if len(base64.b64decode(name, validate=True)) > 64:
            raise refusal(400, "InvalidBlockId")
        blocks = self.blocks.setdefault(key, {})
        if any(len(other) != len(name) for other in blocks):
            raise refusal(400, "InvalidBlobOrBlock")
        blocks[name] = body
        return Response(201)

    def get_block_list(self, request, key):
        if key not in self.blocks:
            self.blob(key)
        entries = "".join(
            f"<Block><Name>{name}</Name><Size>{len(body)}</Size></Block>"
            for name, body in self.blocks.get(key, {}).items()
            if request.query.get("blocklisttype") in ("uncommitted", "all")
        )
        text = f"<BlockList><UncommittedBlocks>{entries}</UncommittedBlocks></BlockList>"
        return xml_response(text)

    def put_block_list(self, request, key):
        names = [entry.text for entry in ElementTree.fromstring(self.checked_body(request))]
        blocks = {**self.committed_blocks.get(key, {}), **self.blocks.get(key, {})}
        if not set(names) <= blocks.keys():
            raise refusal(400, "InvalidBlockList")
        response = self.commit(request, key, b"".join(blocks[name] for name in names))
        self.committed_blocks[key] = {name: blocks[name] for name in names}
        return response

    def delete_blob(self, request, key):
        if self.blob(key).is_held:
            raise refusal(409, "BlobImmutableDueToLegalHold")
        del self.objects[key]
        self.committed_blocks.pop(key, None)
        return Response(202)


if __name__ == "__main__":
    serve(Azure)

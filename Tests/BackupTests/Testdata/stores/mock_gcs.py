"""A mock of Google Cloud Storage's JSON API and of Google's token services. See mock_store.py."""

import base64
import json
import re
import secrets
import time
import urllib.parse
from dataclasses import dataclass, field

from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import padding
from mock_store import (
    BUCKET,
    FEDERATED_TOKEN,
    MockStore,
    Refusal,
    Response,
    Stored,
    json_response,
    md5,
    new_key,
    oauth_refusal,
    serve,
)

QUANTUM = 256 << 10
DOMAIN = "project.iam.gserviceaccount.com"
AUDIENCE = "//iam.googleapis.com/projects/1/locations/global/workloadIdentityPools/p/providers/k8s"
IMPERSONATION = f"/v1/projects/-/serviceAccounts/writer@{DOMAIN}:generateAccessToken"
SCOPES = {
    f"https://www.googleapis.com/auth/{name}"
    for name in ("cloud-platform", "devstorage.full_control", "devstorage.read_write")
}


@dataclass
class Upload:
    metadata: dict
    query: dict
    content: bytearray = field(default_factory=bytearray)
    result: Response = None


def refusal(status, reason, message):
    error = {"code": status, "message": message, "errors": [{"reason": reason}]}
    return Refusal(json_response({"error": error}, status))


def decode(text):
    if not re.fullmatch(r"[\w-]+", text):
        raise ValueError("not unpadded base64url")
    return base64.urlsafe_b64decode(text + "==")


def iso_date(seconds):
    return time.strftime("%Y-%m-%dT%H:%M:%S.000Z", time.gmtime(seconds))


class GCS(MockStore):
    def __init__(self, url):
        super().__init__(url)
        self.key, self.key_text = new_key()
        self.uploads = {}

    def credentials(self):
        def service_account(role):
            account = {
                "type": "service_account",
                "client_email": f"{role}@{DOMAIN}",
                "private_key_id": "1",
                "private_key": self.key_text,
                "token_uri": f"{self.url}/token",
            }
            return json.dumps(account, indent=2)

        return {
            "endpoint": self.url,
            "credentials": service_account("writer"),
            "readOnlyCredentials": service_account("reader"),
            "audience": AUDIENCE,
            "impersonationURL": self.url + IMPERSONATION,
        }

    # Tokens

    def exchange_assertion(self, request):
        form = request.form()
        try:
            message, _, signature = form["assertion"].rpartition(".")
            self.key.public_key().verify(
                decode(signature), message.encode(), padding.PKCS1v15(), hashes.SHA256()
            )
            header, claims = (json.loads(decode(part)) for part in message.split("."))
        except (InvalidSignature, KeyError, ValueError):
            raise oauth_refusal("invalid_grant", "Invalid JWT Signature.") from None
        role, _, domain = claims["iss"].partition("@")
        if not (
            form["grant_type"] == "urn:ietf:params:oauth:grant-type:jwt-bearer"
            and (header["alg"], domain) == ("RS256", DOMAIN)
            and claims["aud"] == "https://oauth2.googleapis.com/token"
            and claims["iat"] - 300 < time.time() < claims["exp"] <= claims["iat"] + 3600
            and SCOPES & set(claims["scope"].split())
        ):
            raise oauth_refusal("invalid_grant", "Invalid JWT: check its claims.")
        return json_response(self.grant(role))

    def exchange_federated_token(self, request):
        """The federated identity itself may only read, and impersonate the writer."""
        expected = {
            "audience": AUDIENCE,
            "grant_type": "urn:ietf:params:oauth:grant-type:token-exchange",
            "requested_token_type": "urn:ietf:params:oauth:token-type:access_token",
            "subject_token": FEDERATED_TOKEN,
            "subject_token_type": "urn:ietf:params:oauth:token-type:jwt",
        }
        form = request.form()
        if not expected.items() <= form.items() or "scope" not in form:
            raise oauth_refusal("invalid_grant", "The subject token is not valid.")
        may_impersonate = form["scope"].endswith(("/cloud-platform", "/iam"))
        return json_response(self.grant("impersonator" if may_impersonate else "reader"))

    def impersonate(self, request):
        scopes = SCOPES.intersection(json.loads(request.body)["scope"])
        if self.role(request) != "impersonator" or not scopes:
            raise refusal(403, "forbidden", "Permission iam.serviceAccounts.getAccessToken denied.")
        expiry = iso_date(time.time() + 3600).replace(".000", "")
        token = self.grant("writer")["access_token"]
        return json_response({"accessToken": token, "expireTime": expiry})

    def metadata_token(self, request):
        if request.headers.get("Metadata-Flavor") != "Google":
            return Response(403, b"Missing Metadata-Flavor:Google header.")
        return json_response(self.grant("writer"))

    # Requests

    def handle(self, request):
        service = {
            ("POST", "/token"): self.exchange_assertion,
            ("POST", "/v1/token"): self.exchange_federated_token,
            ("POST", IMPERSONATION): self.impersonate,
            ("GET", "/computeMetadata/v1/instance/service-accounts/default/token"): (
                self.metadata_token
            ),
        }.get((request.method, request.path))
        if service:
            return service(request)
        try:
            return self.handle_storage(request)
        except Refusal as refused:
            if request.query.get("alt") == "media":
                response = refused.response
                response.body = json.loads(response.body)["error"]["message"].encode()
                response.headers["Content-Type"] = "text/html; charset=UTF-8"
            raise

    def handle_storage(self, request):
        match = re.fullmatch(r"(/\w+)?/storage/v1/b/([^/]+)/o(?:/([^/]+))?", request.path)
        if not match:
            raise refusal(404, "notFound", "Not Found")
        self.throttle(refusal(429, "rateLimitExceeded", "The request rate is too high."))
        if request.method == "PUT" and "upload_id" in request.query:
            return self.put_chunk(request)
        role = self.role(request)
        if not role:
            raise refusal(401, "authError", "Invalid Credentials")
        if match[2] != BUCKET:
            raise refusal(404, "notFound", "The specified bucket does not exist.")
        if request.method != "GET" and role != "writer":
            action = "delete" if request.method == "DELETE" else "create"
            raise refusal(403, "forbidden", f"{role} lacks storage.objects.{action} access.")
        key = urllib.parse.unquote(match[3] or "")
        kind = request.query.get("uploadType") or request.query.get("alt", "json")
        operation = (request.method, match[1], bool(key), kind)
        if operation == ("GET", None, False, "json"):
            return self.list_objects(request)
        if operation == ("GET", "/download", True, "media"):
            unsatisfiable = refusal(416, "requestedRangeNotSatisfiable", "Invalid range.")
            return self.download(self.find(key).content, request.headers["Range"], unsatisfiable)
        if operation == ("DELETE", None, True, "json"):
            self.check_hold(key, self.find(key))
            del self.objects[key]
            return Response(204)
        if operation == ("POST", "/upload", False, "multipart"):
            return self.upload_at_once(request)
        if operation == ("POST", "/upload", False, "resumable"):
            return self.begin_upload(request)
        raise refusal(400, "invalid", "The mock lacks this operation.")

    def find(self, key):
        if key not in self.objects:
            raise refusal(404, "notFound", f"No such object: {BUCKET}/{key}")
        return self.objects[key]

    def check_hold(self, key, stored):
        if stored.is_held:
            problem = "is under active Temporary hold and cannot be deleted or overwritten."
            raise refusal(403, "forbidden", f"Object '{BUCKET}/{key}' {problem}")

    def resource(self, key):
        stored = self.objects[key]
        return {
            "kind": "storage#object",
            "bucket": BUCKET,
            "name": key,
            "size": str(len(stored.content)),
            "timeCreated": iso_date(stored.time),
        }

    def list_objects(self, request):
        wanted = (request.query.get(name, "") for name in ("prefix", "pageToken", "startOffset"))
        keys, token = self.page(*wanted)
        items = [self.resource(key) for key in keys]
        page = {"kind": "storage#objects", "items": items, "nextPageToken": token}
        return json_response({name: value for name, value in page.items() if value})

    def commit(self, metadata, query, content):
        key, checksum = metadata["name"], md5(content)
        if metadata.get("md5Hash", checksum) != checksum:
            raise refusal(400, "invalid", "Provided MD5 hash doesn't match calculated MD5 hash.")
        if key in self.objects:
            self.check_hold(key, self.objects[key])
            if query.get("ifGenerationMatch") == "0" and not self.settings.get("ignoreConditions"):
                raise refusal(412, "conditionNotMet", "A pre-condition did not hold.")
        self.objects[key] = Stored(content)
        return json_response({**self.resource(key), "md5Hash": checksum})

    def upload_at_once(self, request):
        delimiter = f"\r\n--{request.headers.get_boundary()}".encode()
        parts = (b"\r\n" + request.body).split(delimiter)
        is_related = request.headers.get_content_type() == "multipart/related"
        if not is_related or len(parts) != 4 or parts[3].strip() != b"--":
            raise refusal(400, "invalid", "Invalid multipart request.")
        metadata, content = (part.split(b"\r\n\r\n", 1)[1] for part in parts[1:3])
        return self.commit(json.loads(metadata), request.query, self.received(content))

    def begin_upload(self, request):
        name = secrets.token_urlsafe()
        self.uploads[name] = Upload(json.loads(request.body), request.query)
        url = f"{self.url}{request.path}?uploadType=resumable&upload_id={name}"
        return Response(200, headers={"Location": url})

    def put_chunk(self, request):
        upload = self.uploads.get(request.query["upload_id"])
        if not upload:
            raise refusal(404, "notFound", "No such upload.")
        if upload.result:
            return upload.result
        wanted = request.headers.get("Content-Range", "")
        match = re.fullmatch(r"bytes (?:\*|(\d+)-(\d+))/(\*|\d+)", wanted)
        if not match:
            raise refusal(400, "invalid", "Failed to parse Content-Range header.")
        if match[1]:
            start, end = int(match[1]), int(match[2]) + 1
            is_aligned = str(end) == match[3] or len(request.body) % QUANTUM == 0
            if start > len(upload.content) or end - start != len(request.body) or not is_aligned:
                raise refusal(400, "invalid", "The chunk has an invalid offset or size.")
            chunk = self.received(request.body)[len(upload.content) - start :]
            upload.content += chunk[:QUANTUM] if self.injects("truncate") else chunk
        if str(len(upload.content)) == match[3]:
            upload.result = self.commit(upload.metadata, upload.query, bytes(upload.content))
            upload.content.clear()
            return upload.result
        kept = {"Range": f"bytes=0-{len(upload.content) - 1}"} if upload.content else {}
        return Response(308, headers=kept)


if __name__ == "__main__":
    serve(GCS)

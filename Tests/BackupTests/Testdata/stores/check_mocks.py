"""Checks the mocks with Microsoft's and Google's Python SDKs. `.ci/nightly store-mocks` runs it."""

import base64
import datetime
import hashlib
import io
import json
import os
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path
from unittest.mock import patch

import requests
from azure.core.exceptions import HttpResponseError, ResourceExistsError
from azure.identity import WorkloadIdentityCredential
from azure.storage.blob import ContainerClient, generate_container_sas
from google.api_core import exceptions
from google.auth import identity_pool
from google.auth.compute_engine import _metadata
from google.auth.exceptions import OAuthError, RefreshError
from google.auth.transport.requests import Request
from google.cloud import storage
from google.oauth2 import credentials, service_account
from mock_store import BUCKET, FEDERATED_TOKEN, new_key

LARGE = os.urandom(700_000)
ODD_NAME = "a/b c+d&é%20"


def allow_only_loopback(event, arguments):
    """Stops an SDK before it resolves or connects to any other host."""
    if event in ("socket.getaddrinfo", "socket.connect"):
        host = arguments[0] if event == "socket.getaddrinfo" else arguments[1][0]
        if host != "127.0.0.1":
            print(f"an SDK tried to reach {host}", file=sys.stderr, flush=True)
            raise PermissionError(host)


class MockTest(unittest.TestCase):
    def start(self, program):
        # The SDKs send some tokens only over TLS.
        command = [sys.executable, "-B", Path(__file__).with_name(program), "--tls"]
        process = self.enterContext(subprocess.Popen(command, stdout=subprocess.PIPE))
        self.addCleanup(process.kill)
        self.mock = json.loads(process.stdout.readline())
        self.directory = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.ca_file = self.file("ca", self.mock["certificate"])

    def file(self, name, text):
        (self.directory / name).write_text(text)
        return str(self.directory / name)

    def inject(self, **faults):
        url = self.mock["url"] + "/_mock"
        return requests.post(url, json=faults, verify=self.ca_file, timeout=10).json()


class AzureTest(MockTest):
    def setUp(self):
        self.start("mock_azure.py")
        self.container = self.client({"account_name": "account", "account_key": self.mock["key"]})

    def client(self, credential, container=BUCKET, retries=0):
        client = ContainerClient(
            self.mock["endpoint"],
            container,
            credential,
            connection_verify=self.ca_file,
            max_single_put_size=1 << 18,
            max_block_size=1 << 18,
            max_single_get_size=1 << 18,
            retry_total=retries,
            initial_backoff=0,
            increment_base=0,
            random_jitter_range=0,
        )
        return self.enterContext(client)

    def assert_fails(self, code, action, *arguments, **options):
        with self.assertRaises(HttpResponseError) as caught:
            action(*arguments, **options)
        self.assertEqual(caught.exception.response.headers["x-ms-error-code"], code)

    def test_blobs(self):
        blobs = {"a/empty": b"", "a/large": LARGE, ODD_NAME: b"1", "b": b"2"}
        for name, content in blobs.items():
            self.container.upload_blob(name, content, validate_content=True)
            self.assertEqual(self.container.download_blob(name).readall(), content)
            self.assertRaises(ResourceExistsError, self.container.upload_blob, name, content)
        self.inject(pageSize=2)
        pages = self.container.list_blobs("a/").by_page()
        self.assertEqual([[blob.size for blob in page] for page in pages], [[1, 0], [len(LARGE)]])
        self.container.delete_blob("b")
        self.assert_fails("BlobNotFound", self.container.delete_blob, "b")
        self.assert_fails("ContainerNotFound", self.client(self.mock["sas"], "x").delete_blob, "b")

    def test_uncommitted_blocks(self):
        blob = self.container.get_blob_client("a")
        blob.stage_block("1", b"abc")
        self.assertEqual([block.id for block in blob.get_block_list("uncommitted")[1]], ["1"])
        self.assertFalse(blob.exists())
        self.assert_fails("InvalidBlobOrBlock", blob.stage_block, "longer", b"abc")

    def test_keys_and_sas(self):
        def sas(key, permission, hours):
            expiry = datetime.datetime.now(datetime.UTC) + datetime.timedelta(hours=hours)
            return generate_container_sas(
                "account", BUCKET, key, permission=permission, expiry=expiry
            )

        key, other = self.mock["key"], base64.b64encode(b"other").decode()
        self.client(sas(key, "w", 1)).upload_blob("a", b"1")
        reader = self.client(self.mock["readOnlyCredentials"].strip().partition("=")[2])
        self.assertEqual(reader.download_blob("a").readall(), b"1")
        self.assert_fails("AuthorizationPermissionMismatch", reader.delete_blob, "a")
        wrong_key = {"account_name": "account", "account_key": other}
        for wrong in (wrong_key, sas(other, "d", 1), sas(key, "d", -1), None):
            self.assert_fails("AuthenticationFailed", self.client(wrong).delete_blob, "a")

    def test_workload_identity(self):
        def identity(token):
            credential = WorkloadIdentityCredential(
                tenant_id="tenant",
                client_id="client",
                token_file_path=self.file("token", token),
                authority=self.mock["url"],
                connection_verify=self.ca_file,
            )
            return self.enterContext(credential)

        client = self.client(identity(FEDERATED_TOKEN))
        client.upload_blob("a", b"1")
        self.inject(revoke=True)
        self.assert_fails("InvalidAuthenticationInfo", client.delete_blob, "a")
        with self.assertRaisesRegex(HttpResponseError, "No matching federated identity"):
            self.client(identity("other")).delete_blob("a")

    def test_faults(self):
        self.inject(corrupt=1)
        upload = self.container.upload_blob
        self.assert_fails("Md5Mismatch", upload, "a", b"1", validate_content=True)
        self.inject(throttle=2)
        self.client(self.mock["sas"], retries=2).upload_blob("a", b"1")
        self.assertEqual(len(self.inject(archive="a", hold="a")), 3)
        self.assertEqual([blob.blob_tier for blob in self.container.list_blobs()], ["Archive"])
        self.assert_fails("BlobArchived", self.container.download_blob, "a")
        self.assert_fails("BlobImmutableDueToLegalHold", self.container.delete_blob, "a")


class GCSTest(MockTest):
    scopes = ("https://www.googleapis.com/auth/devstorage.read_write",)

    def setUp(self):
        self.start("mock_gcs.py")
        self.enterContext(patch.dict(os.environ, REQUESTS_CA_BUNDLE=self.ca_file))
        self.request = Request(self.enterContext(requests.Session()))
        self.bucket = self.open(self.key_token("credentials"))

    def key_token(self, name, **changes):
        info = {**json.loads(self.mock[name]), **changes}
        account = service_account.Credentials.from_service_account_info(info, scopes=self.scopes)
        account.refresh(self.request)
        return account.token

    def open(self, token, bucket=BUCKET):
        options = {"api_endpoint": self.mock["endpoint"]}
        client = storage.Client("project", credentials.Credentials(token), client_options=options)
        self.addCleanup(client.close)
        return client.bucket(bucket)

    def upload(self, name, content, bucket=None, **options):
        blob = (bucket or self.bucket).blob(name, chunk_size=1 << 18)
        blob.md5_hash = base64.b64encode(hashlib.md5(content).digest()).decode()
        # Without a size, the SDK makes a resumable upload.
        size = None if content is LARGE else len(content)
        blob.upload_from_file(io.BytesIO(content), size=size, checksum=None, **options)

    def test_objects(self):
        for name, content in {"a/empty": b"", "a/large": LARGE, ODD_NAME: b"1", "b": b"2"}.items():
            self.upload(name, content, if_generation_match=0)
            self.assertEqual(self.bucket.blob(name).download_as_bytes(), content)
            with self.assertRaises(exceptions.PreconditionFailed):
                self.upload(name, content, if_generation_match=0)
        self.assertEqual(self.bucket.blob("a/large").download_as_bytes(start=9), LARGE[9:])
        self.inject(pageSize=2)
        pages = self.bucket.list_blobs(prefix="a/").pages
        self.assertEqual([[blob.size for blob in page] for page in pages], [[1, 0], [len(LARGE)]])
        self.assertIsNotNone(next(self.bucket.list_blobs()).time_created)
        self.bucket.delete_blob("b")
        self.assertRaises(exceptions.NotFound, self.bucket.blob("b").download_as_bytes)

    def test_service_accounts(self):
        reader = self.open(self.key_token("readOnlyCredentials"))
        self.assertEqual(list(reader.list_blobs()), [])
        self.assertRaises(exceptions.Forbidden, self.upload, "a", b"1", reader)
        self.assertRaises(RefreshError, self.key_token, "credentials", private_key=new_key()[1])
        # The SDK tries to refresh a token that is refused.
        self.assertRaises(RefreshError, self.open("other").delete_blob, "a")

    def test_external_accounts(self):
        def token(subject, **more):
            info = {
                "audience": self.mock["audience"],
                "subject_token_type": "urn:ietf:params:oauth:token-type:jwt",
                "token_url": self.mock["url"] + "/v1/token",
                "credential_source": {"file": self.file("token", subject)},
            }
            account = identity_pool.Credentials.from_info({**info, **more}, scopes=self.scopes)
            account.refresh(self.request)
            return account.token

        self.assertEqual(list(self.open(token(FEDERATED_TOKEN)).list_blobs()), [])
        self.assertRaises(OAuthError, token, "other")
        url = self.mock["impersonationURL"]
        writer = self.open(token(FEDERATED_TOKEN, service_account_impersonation_url=url))
        self.upload("a", b"1", writer)

    def test_metadata_server(self):
        path = "instance/service-accounts/default/token"
        grant = _metadata.get(self.request, path, root=self.mock["url"] + "/computeMetadata/v1/")
        self.upload("a", b"1", self.open(grant["access_token"]))

    def test_faults(self):
        for content in (b"1", LARGE):
            self.inject(corrupt=1)
            self.assertRaises(exceptions.BadRequest, self.upload, "a", content)
        self.inject(throttle=1)
        self.assertRaises(exceptions.TooManyRequests, self.upload, "a", b"1", retry=None)
        self.upload("a", b"1")
        self.inject(hold="a")
        self.assertRaises(exceptions.Forbidden, self.bucket.delete_blob, "a")


if __name__ == "__main__":
    # No proxy, and no credentials or endpoints of the user.
    os.environ.clear()
    sys.addaudithook(allow_only_loopback)
    unittest.main()

"""As much of S3 and STS as benchmarks and read-ahead tests need. It checks no signatures."""

import re
import time
import urllib.parse
from xml.sax.saxutils import escape, unescape

from mock_store import BUCKET, MockStore, Refusal, Response, Stored, serve


def iso_date(seconds):
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(seconds))


def element(name, content="", **fields):
    inner = "".join(f"<{key}>{escape(str(value))}</{key}>" for key, value in fields.items())
    return f"<{name}>{inner}{content}</{name}>"


class S3(MockStore):
    def credentials(self):
        return {"endpoint": self.url, "credentials": "", "readOnlyCredentials": ""}

    def handle(self, request):
        if request.path == "/token/":
            return Response(200, self.assume_role().encode())
        self.throttle(Refusal(Response(503, element("Error", Code="SlowDown").encode())))
        key = urllib.parse.unquote(request.path).removeprefix(f"/{BUCKET}").removeprefix("/")
        if not key:
            return Response(200, self.handle_bucket(request).encode())
        if request.method == "PUT":
            if key in self.objects and "If-None-Match" in request.headers:
                return Response(412)
            self.objects[key] = Stored(request.body)
            return Response(200)
        if request.method == "POST":
            return Response(501, element("Error", Code="NotImplemented").encode())
        if key not in self.objects:
            return Response(404, element("Error", Code="NoSuchKey").encode())
        if request.method == "DELETE":
            del self.objects[key]
            return Response(204)
        beyond = Refusal(Response(416, element("Error", Code="InvalidRange").encode()))
        return self.download(self.objects[key].content, request.headers.get("Range"), beyond)

    def assume_role(self):
        keys = {"AccessKeyId": "a", "SecretAccessKey": "b", "SessionToken": "c"}
        credentials = element("Credentials", Expiration=iso_date(time.time() + 3600), **keys)
        result = element("AssumeRoleWithWebIdentityResult", credentials)
        return element("AssumeRoleWithWebIdentityResponse", result)

    def handle_bucket(self, request):
        query = request.query
        if "uploads" in query:
            return element("ListMultipartUploadsResult")
        if "delete" in query:
            for key in map(unescape, re.findall("<Key>(.*?)</Key>", request.body.decode())):
                if key in self.objects:
                    del self.objects[key]
            return element("DeleteResult")
        first = query.get("start-after", "") + "\0"
        keys, token = self.page(query["prefix"], query.get("continuation-token", ""), first)
        more = {"IsTruncated": "true", "NextContinuationToken": token} if token else {}
        return element("ListBucketResult", "".join(map(self.entry, keys)), **more)

    def entry(self, key):
        stored = self.objects[key]
        size, modified = len(stored.content), iso_date(stored.time)
        return element("Contents", Key=key, Size=size, LastModified=modified)


if __name__ == "__main__":
    serve(S3)

"""MinIO and SeaweedFS, each with one bucket, and nginx for TLS and HTTP/2."""

import subprocess
from abc import ABC, abstractmethod
from pathlib import Path

from benchmarking.commands import ENVIRONMENT, Command, daemon, run
from benchmarking.network import create_certificate, is_free
from benchmarking.waiting import wait

BUCKET = "backups"
STORE_PORT, PROXY_PORT = 9000, 9443


def secret(user: str) -> str:
    return f"secret-of-{user}"


class Server(ABC):
    def __init__(self, tools: Path, directory: Path, port: int) -> None:
        self.tools, self.directory, self.port = tools, directory, port
        self.environment = dict(ENVIRONMENT)
        self.process: subprocess.Popen[bytes] | None = None
        directory.mkdir()

    @abstractmethod
    def command(self) -> Command: ...

    def start(self) -> None:
        self.process = daemon(self.command(), self.directory / "server.log", self.environment)
        wait(f"{self.directory.name} listens", lambda: not is_free(self.port), 120)

    def kill(self) -> None:
        if self.process:
            self.process.kill()
            self.process.wait()


class Store(Server):
    @abstractmethod
    def create_bucket(self) -> None: ...

    @abstractmethod
    def add_user(self, name: str) -> None: ...

    @abstractmethod
    def remove_user(self, name: str) -> None: ...

    @abstractmethod
    def fill_quota(self) -> None:
        """Sets a quota that the bucket exceeds. The server may take a while to notice."""

    @abstractmethod
    def lift_quota(self) -> None: ...


class MinIO(Store):
    def command(self) -> Command:
        self.environment |= {
            "MINIO_ROOT_USER": "admin",
            "MINIO_ROOT_PASSWORD": secret("admin"),
            "MINIO_UPDATE": "off",
            "MINIO_BROWSER": "off",
            "MINIO_SCANNER_SPEED": "fastest",
        }
        address, certificates = f"127.0.0.1:{self.port}", self.directory / "certificates"
        flags: Command = ["--address", address, "--certs-dir", certificates]
        return [self.tools / "minio", "server", *flags, self.directory / "data"]

    def mc(self, *arguments: str) -> None:
        host = f"MC_HOST_store=http://admin:{secret('admin')}@127.0.0.1:{self.port}"
        run("env", host, self.tools / "mc", "--config-dir", self.directory / "mc", *arguments)

    def create_bucket(self) -> None:
        self.mc("ready", "store")
        self.mc("mb", f"store/{BUCKET}")

    def add_user(self, name: str) -> None:
        self.mc("admin", "user", "add", "store", name, secret(name))
        self.mc("admin", "policy", "attach", "store", "readwrite", "--user", name)

    def remove_user(self, name: str) -> None:
        self.mc("admin", "user", "remove", "store", name)

    def fill_quota(self) -> None:
        self.mc("quota", "set", f"store/{BUCKET}", "--size", "100KiB")

    def lift_quota(self) -> None:
        self.mc("quota", "clear", f"store/{BUCKET}")


class SeaweedFS(Store):
    def command(self) -> Command:
        flags = ["-ip=127.0.0.1", f"-dir={self.directory}", "-s3", f"-s3.port={self.port}"]
        flags += ["-master.telemetry=false", "-master.volumeSizeLimitMB=64", "-volume.max=64"]
        return [self.tools / "weed", "server", *flags, "-volume.minFreeSpace=100MiB"]

    def shell(self, *lines: str) -> None:
        text = "".join(f"{line}\n" for line in ("lock", *lines, "unlock"))
        run(self.tools / "weed", "shell", "-master=127.0.0.1:9333", text=text)

    def create_bucket(self) -> None:
        self.shell(f"s3.bucket.create -name {BUCKET}")

    def add_user(self, name: str) -> None:
        keys = f"-access_key {name} -secret_key {secret(name)}"
        self.shell(f"s3.configure -user {name} {keys} -actions Read,Write,List -apply")

    def remove_user(self, name: str) -> None:
        self.shell(f"s3.configure -user {name} -delete -apply")

    def set_quota(self, change: str) -> None:
        self.shell(f"s3.bucket.quota -name {BUCKET} {change}", "s3.bucket.quota.enforce -apply")

    def fill_quota(self) -> None:
        self.set_quota("-op set -sizeMB 1")

    def lift_quota(self) -> None:
        self.set_quota("-op set -sizeMB 10000")


class Proxy(Server):
    def __init__(self, tools: Path, directory: Path) -> None:
        super().__init__(tools, directory, PROXY_PORT)
        temporary = ("client_body", "proxy", "fastcgi", "uwsgi", "scgi")
        (directory / "nginx.conf").write_text(f"""
            user root; daemon off; master_process off; pid nginx.pid; events {{}}
            http {{
                {" ".join(f"{name}_temp_path {name};" for name in temporary)}
                log_format plain '$server_protocol $status $request_method'; access_log requests plain;
                server {{
                    listen 127.0.0.1:{PROXY_PORT} ssl; http2 on; client_max_body_size 0;
                    ssl_certificate tls.crt; ssl_certificate_key tls.key;
                    location / {{
                        proxy_pass http://127.0.0.1:{STORE_PORT}; proxy_http_version 1.1;
                        proxy_set_header Host $http_host; proxy_set_header X-Forwarded-Proto https;
                    }}
                }}
            }}
        """)

    def command(self) -> Command:
        flags: Command = ["-p", self.directory, "-c", "nginx.conf", "-e", "stderr"]
        return [self.tools / "nginx", *flags]

    def new_authority(self) -> str:
        """Returns the CA of the certificate that the proxy has after its next start."""
        create_certificate(self.directory)
        return (self.directory / "tls.crt").read_text()

    def has_served_http2(self) -> bool:
        return "HTTP/2.0 200 PUT" in (self.directory / "requests").read_text()

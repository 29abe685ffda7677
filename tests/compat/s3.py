"""What the tests of S3 services share: a client that prepares buckets, and the cases that every service must pass."""

import contextlib
import hashlib
import hmac
import http.client
import json
import pathlib
import sqlite3
import ssl
import time
import unittest
from collections.abc import Mapping
from concurrent.futures import ThreadPoolExecutor

import harness

KEY_ID, SECRET, REGION = "test-key", "test-secret/+=", "us-east-1"
KEYS_IN_A_PAGE = 1000


class Service:
    """An S3 service at `address`, with TLS if there is an `authority`."""

    def __init__(self, address: str, authority: pathlib.Path | None = None) -> None:
        self.address = address
        self.tls = ssl.create_default_context(cafile=authority) if authority else None
        self.env = {"AWS_ENDPOINT_URL_S3": f"{'https' if authority else 'http'}://{address}",
                    "AWS_ACCESS_KEY_ID": KEY_ID, "AWS_SECRET_ACCESS_KEY": SECRET, "AWS_CA_BUNDLE": str(authority or "")}

    def request(self, method: str, path: str, query: str = "", body: bytes = b"",
                headers: Mapping[str, str] | None = None) -> int:
        """The status of a request with Signature Version 4. Path and query are in canonical form."""
        now = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime())
        digest = hashlib.sha256(body).hexdigest()
        signed = dict(sorted({"host": self.address, "x-amz-content-sha256": digest, "x-amz-date": now,
                              **(headers or {})}.items()))
        names = ";".join(signed)
        canonical = "\n".join([method, path, query, *(f"{k}:{v}" for k, v in signed.items()), "", names, digest])
        scope = f"{now[:8]}/{REGION}/s3/aws4_request"
        text = f"AWS4-HMAC-SHA256\n{now}\n{scope}\n{hashlib.sha256(canonical.encode()).hexdigest()}"
        key = f"AWS4{SECRET}".encode()
        for part in (*scope.split("/"), text):
            key = hmac.digest(key, part.encode(), "sha256")
        signed["authorization"] = (f"AWS4-HMAC-SHA256 Credential={KEY_ID}/{scope}, SignedHeaders={names}, "
                                   f"Signature={key.hex()}")
        with contextlib.closing(self._connect()) as connection:
            connection.request(method, f"{path}?{query}" if query else path, body, signed)
            return connection.getresponse().status

    def _connect(self) -> http.client.HTTPConnection:
        if self.tls is None:
            return http.client.HTTPConnection(self.address, timeout=harness.DEADLINE_SECONDS)
        return http.client.HTTPSConnection(self.address, timeout=harness.DEADLINE_SECONDS, context=self.tls)

    def make_bucket(self, name: str, headers: Mapping[str, str] | None = None) -> None:
        """Waits for a service that has just started."""
        harness.wait_until(lambda: self.request("PUT", f"/{name}", headers=headers) == 200, f"the bucket {name}")


class Cases(unittest.TestCase):
    """A subclass sets `service`, which has a bucket with the name "bucket"."""

    service: Service

    def setUp(self) -> None:
        self.sandbox = harness.Sandbox(self.addCleanup)

    def backup(self, *words: object) -> str:
        return harness.sextant("backup", *words, env=self.service.env).stdout

    def wait_until_proved(self, target: str) -> None:
        harness.wait_until(lambda: " proved " in harness.sextant("backup", "list", "--from", target, check=False,
                                                                 env=self.service.env).stdout, "a verified snapshot")

    def restored_rows(self, target: str) -> int:
        file = self.sandbox.folder / "restored.db"
        self.backup("restore", "--from", target, "--to", file)
        with contextlib.closing(sqlite3.connect(file)) as database:
            rows = int(database.execute("SELECT count(*) FROM t").fetchone()[0])
        file.unlink()
        return rows

    def test_backups_are_written_verified_listed_and_restored(self) -> None:
        cluster = self.sandbox.cluster("--readers", 0, env=self.service.env)
        # Above 1 MiB, libcurl sends "Expect: 100-continue".
        cluster.sql("CREATE TABLE t(a); INSERT INTO t VALUES(randomblob(1500000))")
        archive, full = "s3://bucket/some/archive", "s3://bucket/full"
        cluster.sextant("backup", "start", "--to", archive)
        self.wait_until_proved(archive)
        cluster.sextant("backup", "run", "--to", full)
        cluster.sql("INSERT INTO t VALUES('only in the log')")
        cluster.sextant("backup", "stop")
        cluster.stop()

        # They sort before all objects of the archive, which are thus on a later page.
        volume = json.loads(self.backup("list", "--from", archive, "--output", "json"))["archives"][0]["volume"]
        others = [f"/bucket/some/archive/{volume}/0-{number}" for number in range(KEYS_IN_A_PAGE + 1)]
        with ThreadPoolExecutor(4) as pool:
            self.assertEqual(set(pool.map(lambda path: self.service.request("PUT", path), others)), {200})
        self.assertEqual(self.restored_rows(archive), 2)
        self.backup("prove", "--from", full)
        self.assertEqual(self.restored_rows(full), 1)

    def test_shards_are_archived_and_split(self) -> None:
        cluster = self.sandbox.cluster("--readers", 0, "--shards", 2, env=self.service.env)
        cluster.sql("CREATE TABLE t(a INTEGER PRIMARY KEY); PRAGMA shard_key('t.a')")
        cluster.sextant("backup", "start", "--to", "s3://bucket/shards")
        cluster.sextant("shard", "split", "1")
        cluster.sql("INSERT INTO t VALUES " + ",".join(f"({a})" for a in range(100)))
        cluster.sextant("backup", "stop")
        self.assertEqual(self.restored_rows("s3://bucket/shards"), 100)

    def test_a_wrong_secret_is_reported(self) -> None:
        result = harness.sextant("backup", "list", "--from", "s3://bucket/archive", check=False,
                                 env={**self.service.env, "AWS_SECRET_ACCESS_KEY": "wrong"})
        self.assertNotEqual(result.returncode, 0)
        self.assertIn("403 SignatureDoesNotMatch", result.stderr)

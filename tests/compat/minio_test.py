#!/usr/bin/env python3
"""Archives and full backups in MinIO, over TLS with a private authority."""

import base64
import hashlib
import re

import harness
import s3
from harness import outside

VERSION = "2025.01.20.14.49.07"


def make_certificate(folder):
    """Under the names that MinIO looks for."""
    harness.sextant("certificate", "make", "minio", "--host", harness.HOST, "--folder", folder)
    blocks = re.findall(r"-----BEGIN.*?-----END.*?\n", (folder / "minio.pem").read_text(), re.DOTALL)
    (folder / "public.crt").write_text("".join(block for block in blocks if "CERTIFICATE" in block))
    (folder / "private.key").write_text("".join(block for block in blocks if "PRIVATE KEY" in block))


class MinioTest(s3.Cases):
    @classmethod
    def setUpClass(cls):
        minio = outside.conda_forge("minio-server", VERSION, "minio")
        sandbox = harness.Sandbox(cls.addClassCleanup)
        tls, address = sandbox.folder / "tls", harness.free_address()
        make_certificate(tls)
        sandbox.server(minio, "server", sandbox.folder / "data", "--address", address, "--certs-dir", tls, "--quiet",
                       address=address, env={"MINIO_ROOT_USER": s3.KEY_ID, "MINIO_ROOT_PASSWORD": s3.SECRET,
                                             "MINIO_UPDATE": "off", "MINIO_BROWSER": "off", "MINIO_CI_CD": "1",
                                             "HOME": str(sandbox.folder)})
        cls.service = s3.Service(address, tls / "ca.pem")
        cls.service.make_bucket("bucket")

    def test_an_unknown_authority_is_refused(self):
        result = harness.sextant("backup", "list", "--from", "s3://bucket/archive", check=False,
                                 env={**self.service.env, "AWS_CA_BUNDLE": ""})
        self.assertNotEqual(result.returncode, 0)
        self.assertIn("AWS_CA_BUNDLE", result.stderr)

    def test_a_bucket_with_object_lock_takes_an_archive(self):
        self.service.make_bucket("locked.bucket", {"x-amz-bucket-object-lock-enabled": "true"})
        rule = (b"<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled><Rule><DefaultRetention>"
                b"<Mode>COMPLIANCE</Mode><Days>1</Days></DefaultRetention></Rule></ObjectLockConfiguration>")
        checksum = {"content-md5": base64.b64encode(hashlib.md5(rule).digest()).decode()}
        self.assertEqual(self.service.request("PUT", "/locked.bucket", "object-lock=", rule, checksum), 200)
        cluster = self.sandbox.cluster("--readers", 0, env=self.service.env)
        cluster.sql("CREATE TABLE t(a); INSERT INTO t VALUES(1)")
        cluster.sextant("backup", "start", "--to", "s3://locked.bucket")
        self.wait_until_proved("s3://locked.bucket")
        self.assertEqual(self.restored_rows("s3://locked.bucket"), 1)

    def test_a_running_writer_recovers_from_a_wrong_secret_and_a_missing_scratch_folder(self):
        credentials, scratch = self.sandbox.folder / "credentials", self.sandbox.folder / "scratch"
        profile = f"[default]\naws_access_key_id = {s3.KEY_ID}\naws_secret_access_key = "
        credentials.write_text(profile + "wrong")
        cluster = self.sandbox.cluster("--readers", 0, env={
            **self.service.env, "AWS_ACCESS_KEY_ID": "", "AWS_SECRET_ACCESS_KEY": "",
            "AWS_SHARED_CREDENTIALS_FILE": str(credentials), "TMPDIR": str(scratch)})
        cluster.sql("CREATE TABLE t(a); INSERT INTO t VALUES(1)")
        target = "s3://bucket/recovered"

        def status():
            return cluster.sextant("cluster", "status").stdout

        self.assertIn("SignatureDoesNotMatch", cluster.sextant("backup", "start", "--to", target, check=False).stderr)
        harness.wait_until(lambda: re.search(r"archive +failing", status()), "the failing archive in the status")
        credentials.write_text(profile + s3.SECRET)
        harness.wait_until(lambda: "TMPDIR" in status(), "the missing folder in the status")
        scratch.mkdir()
        self.wait_until_proved(target)
        self.assertEqual(self.backup("list", "--from", target).count("  snapshot "), 1)
        self.assertEqual(self.restored_rows(target), 1)


if __name__ == "__main__":
    harness.main()

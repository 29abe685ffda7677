#!/usr/bin/env python3
"""Archives and full backups in SeaweedFS, over plain HTTP."""

import json

import harness
import s3
from harness import outside

VERSION = "4.18"


class SeaweedfsTest(s3.Cases):
    @classmethod
    def setUpClass(cls):
        weed = outside.conda_forge("seaweedfs", VERSION, "weed")
        sandbox = harness.Sandbox(cls.addClassCleanup)
        identities = sandbox.folder / "identities.json"
        identities.write_text(json.dumps({"identities": [{
            "name": "test", "credentials": [{"accessKey": s3.KEY_ID, "secretKey": s3.SECRET}], "actions": ["Admin"]}]}))
        ports = {name: harness.free_port() for part in ("master", "volume", "filer", "s3")
                 for name in (f"{part}.port", f"{part}.port.grpc")}
        address = f"{harness.HOST}:{ports['s3.port']}"
        server = sandbox.server(
            weed, f"-logdir={sandbox.folder}", "server", f"-dir={sandbox.folder}", f"-ip={harness.HOST}",
            *(f"-{name}={port}" for name, port in ports.items()), "-master.volumeSizeLimitMB=16",
            "-volume.minFreeSpace=0", "-volume.max=32", f"-filer.localSocket={sandbox.folder}/filer.sock", "-s3",
            f"-s3.config={identities}", f"-s3.localSocket={sandbox.folder}/s3.sock", "-s3.port.iceberg=0",
            address=address, env={"HOME": str(sandbox.folder)})
        cls.addClassCleanup(server.process.kill)  # its orderly end takes many seconds
        cls.service = s3.Service(address)
        cls.service.make_bucket("bucket")
        # A bucket needs only the filer. An object also needs the volume server, which registers separately.
        harness.wait_until(lambda: cls.service.request("PUT", "/bucket/probe", body=bytes(4096)) == 200, "an object")


if __name__ == "__main__":
    harness.main()

"""Builds the package in a checkout of Sextant, which has the version and the .proto files. It needs protoc."""

import pathlib
import re
import shutil
import subprocess
import sys

import setuptools

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parent.parent
GENERATED = "build/generated"

version = re.findall(r"project\(sextant VERSION (\S+)", (ROOT / "CMakeLists.txt").read_text(encoding="utf-8"))[0]
if shutil.which("protoc") is None:
    sys.exit("protoc is missing: install the package protobuf-compiler")
(HERE / GENERATED).mkdir(parents=True, exist_ok=True)
subprocess.run(["protoc", f"-I{ROOT / 'proto'}", f"--python_out={GENERATED}", f"--pyi_out={GENERATED}",
                *(f"sextant/v1/{name}.proto" for name in ("compute", "log", "volume"))], cwd=HERE, check=True)
setuptools.setup(version=version, packages=["sextant", "sextant.v1"],
                 package_dir={"sextant.v1": f"{GENERATED}/sextant/v1"}, package_data={"": ["py.typed", "*.pyi"]})

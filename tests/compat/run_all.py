#!/usr/bin/env python3
"""Runs every *_test.py of this folder, a few at a time. `run_all.py FOLDER` tests the programs in FOLDER.

`run_all.py FOLDER CHOICE` runs only those that the file CHOICE lists, which schedule/rotation.py writes.
"""

import os
import pathlib
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor

HERE = pathlib.Path(__file__).resolve().parent
FILES_AT_A_TIME = max(1, len(os.sched_getaffinity(0)) * 3 // 2)
# It runs some fifty servers, which would starve the other tests.
ALONE = "fleet_test.py"
# It takes minutes, so it starts first, and the run does not end with it alone.
FIRST = "postgres_test.py"


def passes(file: pathlib.Path) -> bool:
    start = time.monotonic()
    result = subprocess.run([file], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
    print(f"--- {file.name}: {time.monotonic() - start:.0f} s\n{result.stdout}", flush=True)
    return result.returncode == 0


def main() -> int:
    if len(sys.argv) > 1:
        os.environ["SEXTANT_BIN_DIR"] = sys.argv[1]
    files = sorted(HERE.glob("*_test.py"), key=lambda file: (file.name != FIRST, file))
    if len(sys.argv) > 2:
        chosen = pathlib.Path(sys.argv[2]).read_text().splitlines()
        files = [file for file in files if file.name in chosen]
    shared = [file for file in files if file.name != ALONE]
    with ThreadPoolExecutor(FILES_AT_A_TIME) as pool:
        failed = [file.name for file, passed in zip(shared, pool.map(passes, shared)) if not passed]
    if HERE / ALONE in files and not passes(HERE / ALONE):
        failed.append(ALONE)
    print(f"compat: {len(files)} files, {len(failed)} failed", *failed)
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())

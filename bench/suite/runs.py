"""The stored runs. Each has a folder of its own, so a partial run neither replaces nor joins another run's figures."""

import itertools
import json
import pathlib
import shutil
from collections.abc import Collection, Mapping
from typing import Any

Run = Mapping[str, Any]
FILE = "run.json"


def load(results: pathlib.Path) -> dict[str, Run]:
    """Returns the runs by the names of their folders, the newest first."""
    names = sorted((path.parent.name for path in results.glob(f"*/{FILE}")), reverse=True)
    return {name: json.loads((results / name / FILE).read_text()) for name in names}


def text_of(run: Run) -> str:
    return json.dumps(run, indent=1, sort_keys=True) + "\n"


def store(results: pathlib.Path, run: Run) -> pathlib.Path:
    """Returns the run's new folder, which is named after its time."""
    minute = str(run["when"]).removesuffix(" UTC").replace(" ", "-").replace(":", "")
    names = itertools.chain([minute], (f"{minute}-{number:02}" for number in itertools.count(2)))
    folder = next(results / name for name in names if not (results / name).exists())
    folder.mkdir(parents=True)
    (folder / FILE).write_text(text_of(run))
    return folder


def valid_figures(run: Run) -> set[tuple[str, str]]:
    """Returns pairs of a name and a counter. A load with failed requests has measured something else."""
    return {(name, counter) for name, counters in run["figures"].items() if not any(counters.get("errors", []))
            for counter in counters}


def prune(results: pathlib.Path, in_use: Collection[str]) -> list[str]:
    """Deletes the runs whose figures later runs have all measured again, and returns their names."""
    (_, newest), *older = load(results).items()
    names, later = [], valid_figures(newest)
    for name, run in older:
        if name not in in_use and valid_figures(run) <= later:
            names.append(name)
        later |= valid_figures(run)
    for name in names:
        shutil.rmtree(results / name)
    return names

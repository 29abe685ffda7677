"""Checks a history of transactions that read lists and append to them for strict serializability. No I/O.

Each value is appended once, so the final lists give the order of the writes, and with it every dependency (Elle:
Kingsbury and Alvaro, VLDB 2020). `sextant fault` checks its own clients in the same way, but those set no isolation
level and use no locking reads.
"""

import collections
import dataclasses
import graphlib
import itertools
import math
from collections.abc import Hashable, Iterator, Mapping, Sequence

Lists = Mapping[int, list[int]]


@dataclasses.dataclass(eq=False)
class Transaction:
    began: float
    ended: float = math.inf  # when its commit was acknowledged
    has_failed: bool = False  # it is known to have had no effect
    appends: list[tuple[int, int]] = dataclasses.field(default_factory=list)  # key and value
    reads: list[tuple[int, list[int]]] = dataclasses.field(default_factory=list)


def anomalies(history: Sequence[Transaction], final: Lists) -> list[str]:
    """`final`: the lists after all transactions have ended."""
    stored = collections.Counter((key, value) for key, values in final.items() for value in values)
    committed = [t for t in history if t.ended < math.inf or not t.has_failed and any(map(stored.get, t.appends))]
    expected = collections.Counter(append for t in committed for append in t.appends)
    found = [f"lost append: {append}" for append in expected - stored]
    found += [f"append that was not committed: {append}" for append in stored - expected]
    found += [f"read that is no prefix of its list: {key}, {seen}" for t in committed for key, seen in t.reads
              if seen != final.get(key, [])[:len(seen)]]
    if found:
        return found
    graph: graphlib.TopologicalSorter[Hashable] = graphlib.TopologicalSorter()
    for earlier, later in itertools.chain(_dependencies(committed, final), _real_time(committed)):
        if earlier is not later:
            graph.add(later, earlier)
    try:
        graph.prepare()
    except graphlib.CycleError as error:
        return [f"cycle: {[node for node in error.args[1] if isinstance(node, Transaction)]}"]
    return []


def _dependencies(committed: Sequence[Transaction], final: Lists) -> Iterator[tuple[Hashable, Hashable]]:
    author = {value: t for t in committed for _, value in t.appends}
    for values in final.values():
        yield from itertools.pairwise(author[value] for value in values)
    for reader in committed:
        for key, seen in reader.reads:
            if seen:
                yield author[seen[-1]], reader
            if unseen := final.get(key, [])[len(seen):]:
                yield reader, author[unseen[0]]


def _real_time(committed: Sequence[Transaction]) -> Iterator[tuple[Hashable, Hashable]]:
    """Each transaction lies between two nodes of a chain of points in time."""
    yield from itertools.pairwise(sorted({time for t in committed for time in (t.began, t.ended)}))
    for t in committed:
        yield t.began, t
        yield t, t.ended

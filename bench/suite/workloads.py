"""The standard loads, on Sextant and on one MariaDB by turns: sysbench's scripts, and orders.lua."""

import statistics
from collections.abc import Callable, Mapping, Sequence

import children
import round_trips
import sysbench

CLIENTS = 16
TURNS = 2
SIZE = ("--tables=4", "--table-size=25000")
ORDERS = "orders"
# oltp_delete comes last, because it takes away the rows that the others look for.
LOADS = (ORDERS, "oltp_point_select", "oltp_read_only", "oltp_read_write", "oltp_write_only", "oltp_update_index",
         "oltp_update_non_index", "oltp_insert", "oltp_delete")

Take = Callable[[str, dict[str, float]], None]


def name_of(load: str, server: str) -> str:
    return f"workloads/{load}/{server}/clients:{CLIENTS}"


def call(address: Sequence[str], load: str, words: Sequence[str], timeout: float) -> str:
    if load == ORDERS:
        return sysbench.call(address, str(children.HERE / "orders.lua"), words, timeout)
    return sysbench.call(address, load, [*SIZE, *words], timeout)


def measure(servers: Mapping[str, Sequence[str]], take: Take, seconds: int, timeout: float) -> None:
    for load in (ORDERS, "oltp_read_write"):
        for address in servers.values():
            call(address, load, ["prepare"], timeout)
    words = [f"--threads={CLIENTS}", f"--time={seconds}", "--percentile=50", "run"]
    for load in LOADS:
        turns = [{server: call(address, load, words, timeout) for server, address in servers.items()}
                 for _ in range(TURNS)]
        for server in servers:
            figures = [{**sysbench.figures_of(turn[server]), "failed_percent": round_trips.failed_percent(turn[server])}
                       for turn in turns]
            take(name_of(load, server), {key: statistics.mean(each[key] for each in figures) for key in figures[0]})


def run(tools: children.Tools, take: Take, seconds: float, timeout: float) -> None:
    folder = tools.work / "workloads"
    try:
        tools.cluster_up(folder, "--readers", "0", "--preset", "innodb")
        with round_trips.single_mariadb(tools, {}, timeout) as mariadb:
            measure({"sextant": (*tools.mysql_address(folder), "main"), "mariadb": mariadb}, take,
                    max(1, round(seconds)), timeout)
    finally:
        tools.cluster_gone(folder)

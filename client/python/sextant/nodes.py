"""Finds the writer among a volume's compute nodes."""

import queue
import threading
import time
import weakref
from collections.abc import Iterable
from dataclasses import dataclass
from typing import Any

import grpc

from sextant.v1 import compute_pb2

from .access import Metadata
from .errors import Closed, InvalidArgument, Unavailable, error_of_call

OLDEST_PEER = "0.8.0"  # as in common/base/release.h
STATUS_SECONDS = 3.0
# How long the other nodes may take to show a newer writer, once one has answered.
GRACE_SECONDS = 0.2
CHANNEL_OPTIONS = (
    ("grpc.max_receive_message_length", 16 << 20),
    # A call to a node that has stopped or is cut off ends within five seconds.
    ("grpc.keepalive_time_ms", 2000),
    ("grpc.keepalive_timeout_ms", 3000),
    ("grpc.http2.ping_timeout_ms", 3000),  # Current versions of gRPC go by this one.
    ("grpc.http2.max_pings_without_data", 0),
    # Behind a load balancer, each new channel may then reach another node.
    ("grpc.use_local_subchannel_pool", 1),
    ("grpc.enable_retries", 0),
    ("grpc.enable_http_proxy", 0),
)


@dataclass(eq=False)
class Node:
    """A connection. It closes when its last call has ended and nothing refers to it."""

    address: str
    channel: grpc.Channel


class Nodes:
    """Thread-safe."""

    def __init__(self, endpoints: Iterable[str], database: str, credentials: grpc.ChannelCredentials | None,
                 login: Metadata) -> None:
        self._addresses = dict.fromkeys(endpoints)  # an ordered set, which grows by what the nodes say
        # At HOST:PORT/DATABASE, an agent answers with the database's present compute nodes.
        self._names = {address: address.partition("/")[2] for address in self._addresses if "/" in address}
        self._database = database or next(iter(self._names.values()), "")
        self._volumes: dict[str, int] = {}  # Each region keeps the volume that was first seen open.
        self._credentials = credentials
        self._login = login
        self._lock = threading.Lock()
        self._writer: Node | None = None
        self._writers: weakref.WeakSet[Node] = weakref.WeakSet()
        self._epochs: dict[int, int] = {}  # the highest epoch seen of each volume
        self._doubted = ""  # the address of the writer at which a call failed last
        self._is_closed = False

    def writer(self) -> Node:
        """Polls all nodes once if no writer is known."""
        with self._lock:
            if self._is_closed:
                raise Closed("the client is closed")
            if self._writer is None:
                self._writer = self._find()
                self._writers.add(self._writer)
            return self._writer

    def forget(self, node: Node) -> None:
        with self._lock:
            if self._writer is node:
                self._writer = None
                self._doubted = node.address

    def close(self) -> None:
        with self._lock:
            self._is_closed = True
            for node in self._writers:
                node.channel.close()

    def _find(self) -> Node:
        said: dict[str, str] = {}
        statuses = self._poll(said)
        # A writer of a region that a promotion has replaced may not know it yet.
        writers = [node for node, status in statuses.items()
                   if status.role == "writer" and status.phase in ("open", "blocked")
                   and (not status.region or status.epoch >= self._epochs[status.volume])]
        if not writers:
            raise Unavailable("no compute node is an open writer: "
                              + ", ".join(f"{address} ({text})" for address, text in said.items()))
        return max(writers, key=lambda node: int(statuses[node].epoch))

    def _poll(self, said: dict[str, str]) -> dict[Node, Any]:
        """Returns the status of the database's nodes. `said` gets a description of each address."""
        answers: queue.SimpleQueue[tuple[Node, Any]] = queue.SimpleQueue()
        statuses: dict[Node, Any] = {}
        calls: list[Any] = []
        refusals = []
        deadline = float("inf")
        answered = 0
        while answered < len(self._addresses):
            for address in list(self._addresses)[len(calls):]:
                said[address] = "does not answer"
                calls.append(self._ask(address, answers))
            try:
                node, call = answers.get(timeout=max(0.0, min(deadline - time.monotonic(), 2 * STATUS_SECONDS)))
            except queue.Empty:
                break
            answered += 1
            try:
                status = self._take(node, call, said)
            except InvalidArgument as refusal:
                said[node.address] = str(refusal)
                refusals.append(refusal)
                continue
            if status is not None:
                statuses[node] = status
                self._epochs[status.volume] = max(self._epochs.get(status.volume, 0), status.epoch, status.replaced_by)
                is_found = any(self._ends_search(*answer) for answer in statuses.items())
                deadline = min(deadline, time.monotonic() + GRACE_SECONDS) if is_found else float("inf")
        for call in calls:
            call.cancel()
        if len(refusals) == len(self._addresses):
            raise refusals[0]
        return statuses

    def _ask(self, address: str, answers: queue.SimpleQueue[tuple[Node, Any]]) -> Any:
        name = self._names.get(address)
        target = address.partition("/")[0] if name else address
        if self._credentials is None:
            node = Node(address, grpc.insecure_channel(target, CHANNEL_OPTIONS))
        else:
            node = Node(address, grpc.secure_channel(target, self._credentials, CHANNEL_OPTIONS))
        method = node.channel.unary_unary("/sextant.v1.ComputeService/GetStatus",
                                          response_deserializer=compute_pb2.ComputeStatus.FromString)
        call = method.future(compute_pb2.ComputeStatusRequest(max_pgs=0).SerializeToString(),
                             timeout=STATUS_SECONDS, metadata=(("sextant-database", name),) if name else self._login)
        call.add_done_callback(lambda done: answers.put((node, done)))
        return call

    def _take(self, node: Node, call: Any, said: dict[str, str]) -> Any:
        """Returns the status, or None. InvalidArgument: the address is not that of a node of the database."""
        if call.code() == grpc.StatusCode.UNIMPLEMENTED:
            raise error_of_call(call, node.address)
        if call.code() != grpc.StatusCode.OK:
            hint = "is tls_ca its authority?" if self._credentials else "does it use TLS? That needs tls_ca"
            is_handshake = "Socket closed" in call.details() or "andshake" in call.details()
            said[node.address] = f"unreachable: {hint if is_handshake else call.details()}"
            return None
        status = call.result()
        if not status.HasField("clock") and not status.HasField("refusal"):  # as in common/rpc/release_wire.h
            raise InvalidArgument(f"{node.address} has a release before {OLDEST_PEER}, which this client cannot use: "
                                  "upgrade the cluster")
        database = status.database or "main"
        if self._database and database != self._database:
            raise InvalidArgument(f"{node.address} serves the database {database}, not {self._database}")
        if self._is_of_other_volume(status):
            raise InvalidArgument(f"{node.address} serves another volume than before: restart the client to use that")
        said[node.address] = "resolves the name" if node.address in self._names else f"{status.role}, {status.phase}"
        self._addresses.update((other.address, None) for other in (*status.compute_nodes, status.writer)
                               if other.address)
        return None if node.address in self._names else status

    def _is_of_other_volume(self, status: Any) -> bool:
        """A name can pass to a new database or to a copy, in which the client's positions mean nothing."""
        if not self._names or not status.volume:
            return False
        if status.phase == "open":
            self._volumes.setdefault(status.region, status.volume)
        return bool(self._volumes.get(status.region, status.volume) != status.volume)

    def _ends_search(self, node: Node, status: Any) -> bool:
        return bool(status.role == "writer" and status.phase == "open" and not status.region
                    and status.epoch >= self._epochs[status.volume] and node.address != self._doubted)

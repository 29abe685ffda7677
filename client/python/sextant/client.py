"""Calls at the writer, which are repeated where that is safe."""

import os
import random
import re
import time
from collections.abc import Generator, Iterable
from typing import Any, Self

import grpc

from .access import Path, login_metadata, tls_credentials
from .errors import (Error, InvalidArgument, Unavailable, error_of_call, is_nothing_done, is_transient,
                     unknown_outcome)
from .nodes import Node, Nodes

# A call waits this much longer than the node does, to learn the outcome from it.
ANSWER_SECONDS = 5.0
LONGEST_PAUSE_SECONDS = 0.25


class Attempts:
    """The attempts of one call, with growing pauses, until the patience has run out."""

    def __init__(self, nodes: Nodes, patience: float) -> None:
        self._nodes = nodes
        self._patience = patience
        self.restart()

    def restart(self) -> None:
        self._deadline = time.monotonic() + self._patience
        self._pause = 0.005

    def writer(self) -> Node:
        while True:
            try:
                return self._nodes.writer()
            except Unavailable as error:
                self._wait(error)

    def failed(self, node: Node, error: Error) -> None:
        """Raises the error, unless another attempt may succeed."""
        if isinstance(error, Unavailable):
            self._nodes.forget(node)
        self._wait(error)

    def _wait(self, error: Error) -> None:
        if not is_transient(error) or time.monotonic() + self._pause >= self._deadline:
            raise error from None
        time.sleep(self._pause * random.uniform(0.5, 1))
        self._pause = min(2 * self._pause, LONGEST_PAUSE_SECONDS)


class Calls:
    """`method` is "Service/Call", and `response` is the class of its response. Thread-safe."""

    def __init__(self, nodes: Nodes, metadata: tuple[tuple[str, str], ...], patience: float,
                 append_timeout: float) -> None:
        self.nodes = nodes
        self.metadata = (*metadata, ("sextant-role", "writer"))
        self.append_timeout = append_timeout
        self._patience = patience

    def attempts(self) -> Attempts:
        return Attempts(self.nodes, self._patience)

    def read(self, method: str, request: Any, response: Any) -> Any:
        attempts = self.attempts()
        while True:
            node = attempts.writer()
            try:
                return self._call(node, method, request, response)
            except grpc.RpcError as failure:
                attempts.failed(node, error_of_call(failure, node.address))

    def change(self, method: str, request: Any, response: Any, *, is_repeatable: bool = True,
               settling: tuple[type[Error], ...] = ()) -> Any:
        """`settling`: the refusals that the repetition of a change which took effect cannot get."""
        attempts = self.attempts()
        may_be_done = False
        try:
            while True:
                node = attempts.writer()
                try:
                    return self._call(node, method, request, response)
                except grpc.RpcError as failure:
                    error = error_of_call(failure, node.address)
                    may_be_done |= not is_nothing_done(failure)
                if may_be_done and not is_repeatable:
                    self.nodes.forget(node)
                    raise error
                attempts.failed(node, error)
        except Error as last:
            if may_be_done and not isinstance(last, settling):
                raise unknown_outcome(last)
            raise

    def stream(self, method: str, request: Any, response: Any) -> Generator[Any, None, None]:
        """After a failover, it sends the request again. The caller updates it to say where to resume."""
        attempts = self.attempts()
        while True:
            node = attempts.writer()
            start = node.channel.unary_stream(f"/sextant.v1.{method}", response_deserializer=response.FromString)
            call = start(request.SerializeToString(), metadata=self.metadata)
            has_answered = False
            try:
                for answer in call:
                    has_answered = True
                    yield answer
                return
            except grpc.RpcError as failure:
                if has_answered:
                    attempts.restart()
                attempts.failed(node, error_of_call(failure, node.address))
            finally:
                call.cancel()

    def _call(self, node: Node, method: str, request: Any, response: Any) -> Any:
        call = node.channel.unary_unary(f"/sextant.v1.{method}", response_deserializer=response.FromString)
        return call(request.SerializeToString(), timeout=self.append_timeout + ANSWER_SECONDS, metadata=self.metadata)


class Client:
    """What RecordLogs and Volume share. It connects with the first call, and is thread-safe.

    endpoints: HOST:7002/DATABASE of machines, or HOST:PORT of compute nodes, as a list or separated by commas
        [SEXTANT_ENDPOINTS].
    database: only nodes of this database are used [SEXTANT_DATABASE].
    login: USER:PASSWORD [SEXTANT_LOGIN, or the first line of SEXTANT_LOGIN_FILE].
    tls_ca: PEM file of the cluster's authority; it enables TLS [SEXTANT_TLS_CA].
    tls_cert: PEM file of an operator's certificate and key, in place of a login [SEXTANT_TLS_CERT].
    patience: seconds for which a call looks for a writer, and repeats what is safe.
    append_timeout: seconds for which the writer waits for an append to become durable.
    """

    def __init__(self, endpoints: str | Iterable[str] | None = None, *, database: str | None = None,
                 login: str | None = None, tls_ca: Path | None = None, tls_cert: Path | None = None,
                 patience: float = 30.0, append_timeout: float = 10.0) -> None:
        if database is None:
            database = os.environ.get("SEXTANT_DATABASE", "")
        metadata = login_metadata(login)
        nodes = Nodes(_addresses(endpoints), database, tls_credentials(tls_ca, tls_cert), metadata)
        self._calls = Calls(nodes, metadata, patience, append_timeout)

    def close(self) -> None:
        """Ends the calls that are under way, also those of other threads. Close record writers first."""
        self._calls.nodes.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()


def _addresses(endpoints: str | Iterable[str] | None) -> list[str]:
    if endpoints is None:
        endpoints = os.environ.get("SEXTANT_ENDPOINTS", "")
    addresses = endpoints.replace(",", " ").split() if isinstance(endpoints, str) else list(endpoints)
    if not addresses:
        raise InvalidArgument("give HOST:PORT of a compute node, or set SEXTANT_ENDPOINTS")
    for address in addresses:
        if not re.fullmatch(r"[^\s/@]+:\d+(/[a-z][a-z0-9_-]*)?", address):
            raise InvalidArgument(f"the endpoint {address!r} is not HOST:PORT or HOST:PORT/DATABASE")
    return addresses

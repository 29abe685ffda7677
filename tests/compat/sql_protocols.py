"""One session in each protocol of a compute node or an edge, behind one interface."""

import base64
import http.client
import importlib
import json
import pathlib
import queue
import sys
from typing import Any

import grpc
import pymysql

import harness

# A statement of the tests may wait for a cluster that is paused.
TIMEOUT_SECONDS = 120


class Failed(Exception):
    """The server has answered with an error, and the session goes on."""

    def __init__(self, message: str, number: int = 0) -> None:
        super().__init__(message)
        self.number = number


class Closed(Failed):
    """The session is over."""


class Session:
    speaks_mysql = False

    def run(self, sql: str) -> list[int]:
        """Returns the first column of the result, which has integers."""
        raise NotImplementedError

    def close(self) -> None:
        raise NotImplementedError


class Mysql(Session):
    speaks_mysql = True

    def __init__(self, node: dict[str, Any]) -> None:
        host, port = node["mysql"].split(":")
        self.connection = pymysql.connect(host=host, port=int(port), user="root", database="main", autocommit=True,
                                          read_timeout=TIMEOUT_SECONDS)

    def run(self, sql: str) -> list[int]:
        if not self.connection.open:
            raise Closed("the connection is closed")
        try:
            with self.connection.cursor() as cursor:
                cursor.execute(sql)
                return [int(row[0]) for row in cursor.fetchall()]
        except pymysql.MySQLError as error:
            number = error.args[0]
            raise (Closed if 2000 <= number < 3000 else Failed)(str(error), number) from None

    def close(self) -> None:
        if self.connection.open:
            self.connection.close()


class Http(Session):
    def __init__(self, node: dict[str, Any]) -> None:
        self.connection = http.client.HTTPConnection(node["http"], timeout=TIMEOUT_SECONDS)

    def post(self, path: str, body: object) -> Any:
        try:
            self.connection.request("POST", path, json.dumps(body), {"Content-Type": "application/json"})
            response = self.connection.getresponse()
            text = response.read().decode()
        except (OSError, http.client.HTTPException) as error:
            raise Closed(repr(error)) from None
        if response.status != 200:
            raise Closed(text)
        return json.loads(text)

    def close(self) -> None:
        self.connection.close()


class Libsql(Http):
    baton = None
    is_over = False

    def run(self, sql: str) -> list[int]:
        if self.is_over:
            raise Closed("the stream has ended")
        answer = self.post("/v3/pipeline",
                           {"baton": self.baton, "requests": [{"type": "execute", "stmt": {"sql": sql}}]})
        self.baton = answer["baton"]
        self.is_over = self.baton is None
        result = answer["results"][0]
        if result["type"] == "error":
            raise Failed(result["error"]["message"])
        return [int(row[0]["value"]) for row in result["response"]["result"]["rows"]]


class Planetscale(Http):
    speaks_mysql = True
    session = None

    def run(self, sql: str) -> list[int]:
        answer = self.post("/psdb.v1alpha1.Database/Execute", {"query": sql, "session": self.session})
        self.session = answer.get("session", self.session)
        if "error" in answer:
            raise Failed(answer["error"]["message"])
        return [int(base64.b64decode(row["values"])[:int(row["lengths"][0])])
                for row in answer["result"].get("rows", [])]


class Grpc(Session):
    messages: Any = None

    @classmethod
    def compile(cls, folder: pathlib.Path) -> None:
        """Call it once, before the first session."""
        harness.run("protoc", f"-I{harness.ROOT / 'proto/sextant/v1'}", f"--python_out={folder}", "sql.proto")
        sys.path.insert(0, str(folder))
        cls.messages = importlib.import_module("sql_pb2")

    def __init__(self, node: dict[str, Any]) -> None:
        # A shared connection would still wait to reconnect after a node was killed.
        self.channel = grpc.insecure_channel(node["listen"], options=[("grpc.enable_http_proxy", 0),
                                                                      ("grpc.use_local_subchannel_pool", 1)])
        self.requests: queue.SimpleQueue[Any] = queue.SimpleQueue()
        session = self.channel.stream_stream("/sextant.v1.SqlService/Session",
                                             self.messages.SqlRequest.SerializeToString,
                                             self.messages.SqlResponse.FromString)
        self.responses = session(iter(self.requests.get, None))

    def run(self, sql: str) -> list[int]:
        self.requests.put(self.messages.SqlRequest(statements=[{"sql": sql}]))
        try:
            response = next(self.responses)
        except (grpc.RpcError, StopIteration) as error:
            raise Closed(repr(error)) from None
        if response.HasField("error"):
            raise Failed(response.error.message)
        return [row.values[0].integer for result in response.results for row in result.rows]

    def close(self) -> None:
        self.requests.put(None)
        self.channel.close()


PROTOCOLS = (Mysql, Libsql, Planetscale, Grpc)

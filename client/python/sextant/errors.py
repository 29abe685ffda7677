"""The exceptions. Only after OutcomeUnknown may the call have changed something."""

import grpc


class Error(Exception):
    """The base of all exceptions of this package."""


class OutcomeUnknown(Error):
    """The change was sent, and may take effect. `__cause__` says why no outcome is known."""


class Fenced(Error):
    """Another writer has opened the log. Do not open it again.

    For a producer: the shared log has forgotten it, or has lost its records.
    """


class FencedOutcomeUnknown(Fenced, OutcomeUnknown):
    """The writer is fenced, and the append may have taken effect before that."""


class Conflict(Error):
    """A page is no longer at its `base_lsn`, a cursor prevents a trim, or a cursor is not where expected."""


class NotFound(Error):
    """There is no such log."""


class OutOfRange(Error):
    """The position is trimmed or beyond the end, or the read point is no longer kept."""


class Diverged(OutOfRange):
    """A forced promotion or a restore has lost records that the caller has read, from `position` on."""

    position = 0


class InvalidArgument(Error, ValueError):
    """The call or a setting is wrong, or the volume is not raw."""


class PermissionDenied(Error):
    """The login is missing or wrong, or its role does not allow the call."""


class Unavailable(Error):
    """No writer has served the call within the patience."""


class ResourceExhausted(Error):
    """The cluster has stayed overloaded or full for the whole patience."""


class Closed(Error):
    """The client or the writer has been closed."""


_CLASSES = {code.value[0]: kind for code, kind in {
    grpc.StatusCode.ABORTED: Conflict,
    grpc.StatusCode.CANCELLED: Unavailable,
    grpc.StatusCode.DEADLINE_EXCEEDED: Unavailable,
    grpc.StatusCode.FAILED_PRECONDITION: Unavailable,  # the node is not the writer
    grpc.StatusCode.INVALID_ARGUMENT: InvalidArgument,
    grpc.StatusCode.NOT_FOUND: NotFound,
    grpc.StatusCode.OUT_OF_RANGE: OutOfRange,
    grpc.StatusCode.PERMISSION_DENIED: PermissionDenied,
    grpc.StatusCode.RESOURCE_EXHAUSTED: ResourceExhausted,
    grpc.StatusCode.UNAUTHENTICATED: PermissionDenied,
    grpc.StatusCode.UNAVAILABLE: Unavailable,
}.items()}


def error_of(code: int, message: str) -> Error:
    return _CLASSES.get(code, Error)(message)


def error_of_call(failure: grpc.RpcError, address: str) -> Error:
    if failure.code() == grpc.StatusCode.UNIMPLEMENTED:
        return InvalidArgument(f"{address} does not offer this call: it may be an edge")
    return error_of(failure.code().value[0], f"{address}: {failure.details()}")


def is_nothing_done(failure: grpc.RpcError) -> bool:
    """Whether the node has said that it executed nothing that it has not answered."""
    return (failure.code() == grpc.StatusCode.UNIMPLEMENTED
            or any(key == "sextant-unanswered" for key, _ in failure.trailing_metadata() or ()))


def is_transient(error: Error) -> bool:
    return isinstance(error, (Unavailable, ResourceExhausted))


def diverged(log: str, position: int) -> Diverged:
    error = Diverged(f"a forced promotion or a restore has lost the records of log {log} from position {position} on, "
                     "which this consumer has read: undo their effects, and read from there"
                     + (". The log may also have been deleted and made again" if position == 0 else ""))
    error.position = position
    return error


def unknown_outcome(cause: Error) -> OutcomeUnknown:
    kind = FencedOutcomeUnknown if isinstance(cause, Fenced) else OutcomeUnknown
    error = kind(f"{cause}: whether the change took effect is unknown; check the data before you retry")
    error.__cause__ = cause
    return error

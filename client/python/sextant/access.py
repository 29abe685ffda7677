"""Logins and TLS, from arguments or from the environment variables of the `sextant` command."""

import base64
import os
import re

import grpc

from .errors import InvalidArgument

Path = str | os.PathLike[str]
Metadata = tuple[tuple[str, str], ...]


def _read(path: Path) -> bytes:
    try:
        with open(path, "rb") as file:
            return file.read()
    except OSError as error:
        raise InvalidArgument(f"cannot read {path}: {error.strerror}") from None


def _read_pem(path: Path, *parts: str) -> bytes:
    content = _read(path)
    for part in parts:
        if f"{part}-----".encode() not in content:
            raise InvalidArgument(f"{path} holds no {part.lower()} in PEM")
    return content


def login_metadata(login: str | None) -> Metadata:
    if login is None:
        login = os.environ.get("SEXTANT_LOGIN", "")
        if not login and (path := os.environ.get("SEXTANT_LOGIN_FILE")):
            login = _read(path).decode("utf-8-sig", "replace").partition("\n")[0]
            if not login.strip():
                raise InvalidArgument(f"cannot read a login from {path}: its first line must be USER:PASSWORD")
    if not login:
        return ()
    login = login.strip()
    if not re.fullmatch("[!-~]+", login):
        raise InvalidArgument("a login is USER:PASSWORD on one line")
    header = f"Basic {base64.b64encode(login.encode()).decode()}" if ":" in login else f"Bearer {login}"
    return (("authorization", header),)


def tls_credentials(authority: Path | None, certificate: Path | None) -> grpc.ChannelCredentials | None:
    """Returns None without TLS."""
    if authority is None:
        authority = os.environ.get("SEXTANT_TLS_CA")
    if certificate is None:
        certificate = os.environ.get("SEXTANT_TLS_CERT")
    if not authority:
        if certificate:
            raise InvalidArgument("TLS also needs the authority's certificate: set tls_ca or SEXTANT_TLS_CA")
        return None
    own = _read_pem(certificate, "CERTIFICATE", "PRIVATE KEY") if certificate else None
    return grpc.ssl_channel_credentials(_read_pem(authority, "CERTIFICATE"), own, own)

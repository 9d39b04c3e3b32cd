"""Endpoints, access keys and TLS settings."""

import codecs
import importlib
import ipaddress
import os
import re
import ssl
import time
from base64 import b32decode
from collections.abc import Generator, Iterable
from contextlib import contextmanager, suppress
from hashlib import sha256
from pathlib import Path
from tempfile import TemporaryDirectory

import httpx

from ._encoding import FileName, decode_text, read_text

DEFAULT_ENDPOINT = "http://127.0.0.1:8001"

_MAX_FILE_BYTES = 4 << 20
_REREAD_INTERVAL = 1
_ACCESS_KEY = re.compile(r"scribe_[!-~]{1,249}", re.IGNORECASE | re.ASCII)
_WHOLE_SECRET = re.compile(r"scribe_[a-z2-7]{52}\s*", re.IGNORECASE)


def parse_endpoints(endpoints: str | Iterable[str]) -> list[httpx.URL]:
    texts = endpoints.split(",") if isinstance(endpoints, str) else endpoints
    if not (urls := [_parse_endpoint(text) for text in texts]):
        raise ValueError(f"endpoints is empty; pass a URL such as {DEFAULT_ENDPOINT}")
    return urls


class Credentials:
    """The identity of a client, and the CAs that it trusts. Safe for concurrent use."""

    def __init__(
        self,
        endpoints: list[httpx.URL],
        access_key: FileName | None,
        ca_file: FileName | None,
        cert_file: FileName | None,
        key_file: FileName | None,
    ) -> None:
        self._secret = "" if access_key is None else _load_access_key(access_key)
        self._former_secret = ""
        is_file = isinstance(access_key, os.PathLike) and os.path.isfile(access_key)
        self._secret_file = _to_absolute(access_key) if is_file else None
        for url in endpoints:
            if self._secret and is_plain(url):
                raise ValueError(
                    f"cannot send an access key over plain HTTP to {url.host}; use https://"
                )
        if key_file and not cert_file:
            raise ValueError("key_file requires cert_file")
        names = [str(name) for name in (ca_file, cert_file, key_file) if name]
        if any(_WHOLE_SECRET.fullmatch(name) for name in names):
            raise ValueError("a TLS option holds an access key; pass it as access_key")
        self._ca_file, self._cert_file = _to_absolute(ca_file), _to_absolute(cert_file)
        if self._cert_file:
            # `matches` needs it, and a fork during another thread's import would hang the child.
            importlib.import_module("cryptography.x509")
        self._key_file = _to_absolute(key_file or None)
        self._has_https = any(url.scheme == "https" for url in endpoints)
        self._revision, self._read_at = 0, time.monotonic()
        try:
            self._tls_digests = self._hash_tls_files()
            self._tls = self._load_tls()
        except OSError as error:
            files = ", ".join(names)
            raise ValueError(f"cannot load the PEM files for TLS ({files}): {error}") from None

    @property
    def tls(self) -> ssl.SSLContext:
        """The context for new connections."""
        tls, current = self._tls, ssl.SSLContext
        if type(tls) is not current and current.__module__ == "gevent.ssl":
            # gevent has patched `ssl` since, and only its subclass can wrap its sockets. That class
            # adds no state. A new context would need the files, which a worker that has dropped its
            # privileges cannot read.
            tls.__class__ = current
        return tls

    @property
    def has_secret(self) -> bool:
        return bool(self._secret)

    @property
    def has_identity(self) -> bool:
        return bool(self._secret or self._cert_file)

    @property
    def has_secret_file(self) -> bool:
        return self._secret_file is not None

    @property
    def has_rotated_secret(self) -> bool:
        return bool(self._former_secret)

    def refresh(self, *, is_urgent: bool = False) -> int:
        """Reread the files, at most once a second unless it is urgent. Return the revision.

        A file that is missing, incomplete or mismatched leaves the credentials as they are.
        """
        if is_urgent or time.monotonic() >= self._read_at + _REREAD_INTERVAL:
            self._read_at = time.monotonic()
            with suppress(OSError, ValueError):
                secret = _load_access_key(self._secret_file) if self._secret_file else ""
                if secret != self._secret and _WHOLE_SECRET.fullmatch(secret):
                    self._former_secret, self._secret = self._secret, secret
                    self._revision += 1
            with suppress(OSError, ValueError):
                if (digests := self._hash_tls_files()) and digests != self._tls_digests:
                    self._tls, self._tls_digests = self._load_tls(), digests
                    self._revision += 1
        return self._revision

    def authorize(self, headers: dict[str, str]) -> dict[str, str]:
        return headers | {"Authorization": f"Bearer {self._secret}"} if self._secret else headers

    def redact(self, text: str) -> str:
        """Remove the access key from an error page, which may echo the request."""
        for secret in filter(None, (self._secret, self._former_secret)):
            text = text.replace(secret, "[key]")
        return text

    def matches(self, name: str, secret_hashes: list[str], *, by_certificate: bool) -> bool:
        """Report whether the client authenticates as an access key. A secret takes precedence."""
        if self._secret:
            secret = b32decode(self._secret[len("scribe_") :] + "====", casefold=True)
            return sha256(secret).hexdigest() in secret_hashes
        if not by_certificate or self._cert_file is None:
            return False
        from cryptography import x509  # slow to import, and rarely needed

        leaf = x509.load_pem_x509_certificate(_read_certificates(self._cert_file).encode())
        names = leaf.subject.get_attributes_for_oid(x509.NameOID.COMMON_NAME)
        return [attribute.value for attribute in names] == [name]

    def _hash_tls_files(self) -> list[bytes]:
        """Return nothing unless all are regular files. A pipe can be read only once."""
        paths = [path for path in (self._ca_file, self._cert_file, self._key_file) if path]
        if not all(path.is_file() for path in paths):
            return []
        return [_hash_file(path) for path in paths]

    def _load_tls(self) -> ssl.SSLContext:
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        if self._ca_file:
            tls.load_verify_locations(cadata=_read_certificates(self._ca_file))
        elif self._has_https:
            tls.load_default_certs()
        if cert_file := self._cert_file:
            with _as_ascii(cert_file) as cert, _as_ascii(self._key_file or cert_file) as key:
                tls.load_cert_chain(cert, key, password="")
        return tls


def is_plain(url: httpx.URL) -> bool:
    """Report whether traffic to a URL leaves the machine unencrypted."""
    return url.scheme != "https" and not _is_loopback(url.host)


def _to_absolute(name: FileName | None) -> Path | None:
    return None if name is None else Path(name).absolute()


def _hash_file(path: Path) -> bytes:
    with path.open("rb") as file:
        return sha256(file.read(_MAX_FILE_BYTES)).digest()


def _parse_endpoint(text: str) -> httpx.URL:
    """Parse a base URL. The error does not quote it, because it may contain a secret."""
    try:
        url = httpx.URL(text.strip())
    except httpx.InvalidURL:
        url = httpx.URL()
    if url.scheme not in ("http", "https") or not url.host or not 0 <= (url.port or 0) < 1 << 16:
        raise ValueError(f"invalid endpoint: expected a URL such as {DEFAULT_ENDPOINT}")
    if url.userinfo or url.query or url.fragment:
        raise ValueError(f"the endpoint on {url.host} has a user, query or fragment; remove it")
    return url


def _load_access_key(source: FileName) -> str:
    if isinstance(source, os.PathLike) and _WHOLE_SECRET.fullmatch(os.fspath(source)):
        raise ValueError("access_key is a path that holds the secret itself; pass it as a str")
    text = decode_text(source) if isinstance(source, str) else read_text(source, _MAX_FILE_BYTES)
    if not _ACCESS_KEY.fullmatch(text.strip()):
        raise ValueError(
            "invalid access_key: expected one word that starts with scribe_, or the pathlib.Path "
            "of a file that contains it"
        )
    return text.strip()


@contextmanager
def _as_ascii(name: FileName) -> Generator[FileName]:
    """Provide a PEM file for `ssl`, which reads private keys only from files, and not in UTF-16."""
    start = b""
    if os.path.isfile(name):  # A pipe can be read only once.
        with open(name, "rb") as file:
            start = file.read(2)
    if start not in (codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE):
        yield name
        return
    with TemporaryDirectory() as directory:  # Only its owner can read it.
        (copy := Path(directory, "copy.pem")).write_text(_read_certificates(name))
        yield copy


def _read_certificates(name: FileName) -> str:
    """Read a PEM file. OpenSSL rejects other text than ASCII, which can occur in comments."""
    return read_text(name, _MAX_FILE_BYTES).encode("ascii", "ignore").decode() or "empty"


def _is_loopback(host: str) -> bool:
    try:
        return ipaddress.ip_address(host).is_loopback
    except ValueError:
        return host == "localhost"

"""What all requests of a client share: the proxy, the headers and the credentials."""

import re
from collections.abc import AsyncIterator, Iterator, Mapping

import httpx

from ._credentials import Credentials, is_plain
from ._encoding import clean_header

VERSION = "0.11.0"

_DEFAULT_HEADERS = {"User-Agent": f"scribe-ledger-python/{VERSION}", "Accept-Encoding": "identity"}
_HEADER_NAME = re.compile(r"[\w!#$%&'*+.^`|~-]+", re.ASCII)
_MAX_HEADER_BYTES = 16 << 10


class Route:
    def __init__(
        self,
        endpoints: list[httpx.URL],
        credentials: Credentials,
        proxy: str | None,
        headers: Mapping[str, str],
    ) -> None:
        self.credentials = credentials
        self.proxy = None if proxy is None else _parse_proxy(proxy)
        is_exposed = credentials.has_secret and any(url.scheme == "http" for url in endpoints)
        if is_exposed and self.proxy and is_plain(self.proxy):
            raise ValueError("cannot send an access key over plain HTTP to a proxy; use https://")
        self._headers = dict(_DEFAULT_HEADERS)
        for name, value in headers.items():
            if not _HEADER_NAME.fullmatch(name):
                raise ValueError("headers has an invalid name")
            self._headers[name.title()] = clean_header(value, name, _MAX_HEADER_BYTES)

    def build(
        self,
        method: str,
        url: httpx.URL,
        target: str,
        headers: dict[str, str],
        content: bytes | Iterator[bytes] | AsyncIterator[bytes] | None,
        timeouts: dict[str, float],
        *,
        is_anonymous: bool = False,
    ) -> httpx.Request:
        path = url.raw_path.rstrip(b"/") + target.encode()
        headers = self._headers | headers
        if not is_anonymous:
            headers = self.credentials.authorize(headers)
        # httpx parses and limits a target in the URL. A separate one also replaces a proxy's.
        return httpx.Request(
            method,
            url.copy_with(raw_path=path) if self.proxy else url,
            headers=[(name.encode(), value.encode()) for name, value in headers.items()],
            content=content,
            extensions={"timeout": timeouts, **({} if self.proxy else {"target": path})},
        )


def _parse_proxy(text: str) -> httpx.URL:
    """The error does not quote the URL, which may contain a password."""
    try:
        url = httpx.URL(text)
    except httpx.InvalidURL:
        url = httpx.URL()
    if url.scheme not in ("http", "https") or not url.host:
        raise ValueError("invalid proxy: expected a URL such as http://proxy.example.com:3128")
    return url

"""TLS, client certificates, and access keys with prefixes."""

import asyncio
import ipaddress
import ssl
from collections.abc import Iterator
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

import httpx
import pytest
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec

import scribe_ledger as scribe
from scribe_ledger import AsyncClient, Client, Put
from scribe_ledger.testing import Node, run_node

ADMIN = "scribe_" + "b" * 51 + "a"


def write_certificate(path: Path, name: str) -> None:
    """Write a self-signed certificate to path.pem, and its private key to path.key."""
    key, now = ec.generate_private_key(ec.SECP256R1()), datetime.now(UTC)
    subject = x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, name)])
    address = x509.SubjectAlternativeName([x509.IPAddress(ipaddress.ip_address("127.0.0.1"))])
    validity = now - timedelta(days=1), now + timedelta(days=1)
    certificate = (
        x509.CertificateBuilder(subject, subject, key.public_key(), 1, *validity)
        .add_extension(address, critical=False)
        .add_extension(x509.BasicConstraints(ca=True, path_length=None), critical=True)
        .sign(key, hashes.SHA256())
    )
    pem, pkcs8 = serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8
    path.with_suffix(".pem").write_bytes(certificate.public_bytes(pem))
    path.with_suffix(".key").touch(0o600)
    path.with_suffix(".key").write_bytes(
        key.private_bytes(pem, pkcs8, serialization.NoEncryption())
    )


@dataclass
class Secured:
    node: Node
    folder: Path

    def options(self, **more: Any) -> dict[str, Any]:
        return {
            "endpoints": self.node.url,
            "verify": self.node.verifier_key,
            "ca_file": self.folder / "node.pem",
            "cert_file": self.folder / "client.pem",
            "key_file": self.folder / "client.key",
        } | more

    def add_key(self, name: str, role: str, **fields: Any) -> Any:
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        tls.load_verify_locations(self.folder / "node.pem")
        tls.load_cert_chain(self.folder / "client.pem", self.folder / "client.key")
        with httpx.Client(verify=tls, trust_env=False, auth=("admin", ADMIN), timeout=60) as http:
            fields |= {"name": name, "role": role}
            response = http.post(f"{self.node.url}/v1/admin/keys", json=fields)
        return response.raise_for_status().json().get("key")


@pytest.fixture(scope="module")
def secured(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Secured]:
    folder = tmp_path_factory.mktemp("tls")
    write_certificate(folder / "node", "node")
    write_certificate(folder / "client", "by-certificate")
    (folder / "admin").touch(0o600)
    (folder / "admin").write_text(ADMIN)
    files = {"tls-cert": "node.pem", "tls-key": "node.key", "tls-client-ca": "client.pem"}
    files["admin-key"] = "admin"
    with run_node(*(f"--{flag}-file={folder / name}" for flag, name in files.items())) as node:
        yield Secured(node, folder)


def test_ssl_is_patched_later(secured: Secured, monkeypatch: pytest.MonkeyPatch) -> None:
    hosts = []

    class PatchedContext(ssl.SSLContext):
        __module__ = "gevent.ssl"

        def wrap_socket(self, *args: Any, **kwargs: Any) -> ssl.SSLSocket:
            hosts.append(kwargs["server_hostname"])
            return super().wrap_socket(*args, **kwargs)

    with Client(**secured.options(access_key=ADMIN)) as client:
        monkeypatch.setattr(ssl, "SSLContext", PatchedContext)
        assert client.get("absent") is None
    assert hosts == ["127.0.0.1"]


def test_tls_failures(secured: Secured) -> None:
    async def put(options: dict[str, Any]) -> None:
        async with AsyncClient(**options) as client:
            await client.put("a", "b")

    options = secured.options(ca_file=secured.folder / "client.pem", attempts=1)
    with Client(**options) as client, pytest.raises(scribe.UnavailableError, match="VERIFY"):
        client.put("a", "b")
    with pytest.raises(scribe.UnavailableError, match="VERIFY"):
        asyncio.run(put(options))
    # The alert for a missing certificate races with the reset of the connection.
    options = secured.options(cert_file=None, key_file=None, attempts=1)
    with pytest.raises((scribe.UnavailableError, scribe.OutcomeUnknownError)):
        asyncio.run(put(options))
    with pytest.raises(scribe.UnauthenticatedError):
        asyncio.run(put(secured.options(access_key="scribe_" + "a" * 52)))


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
def test_pem_files_saved_on_windows(secured: Secured, tmp_path: Path, encoding: str) -> None:
    options = secured.options(access_key=ADMIN)
    for name in ("ca_file", "cert_file", "key_file"):
        (tmp_path / name).write_text(options[name].read_text(), encoding, newline="\r\n")
        options[name] = tmp_path / name
    with Client(**options) as client:
        assert client.get("absent") is None


@pytest.mark.parametrize("name", ["by-secret", "by-certificate"])
def test_prefixes_get_full_proofs(secured: Secured, name: str) -> None:
    secret = secured.add_key(
        name, "writer", prefixes=[name], partial_prefix=True, certificate=name == "by-certificate"
    )
    with Client(**secured.options(access_key=secret, max_age=3600)) as client:
        first = client.put(name, "1", if_absent=True, prove=True)
        assert client.batch([Put(name, "2", if_seq=first.seq)], prove=True).proven
        entry = client.get(name)
        assert entry
        assert entry.proven
        assert (entry.text, entry.principal, entry.proven.guarantee) == ("2", name, "current")
        assert client.get_many([name]) == [entry]
        assert [e.text for e in client.history(name)] == ["2", "1"]
        with pytest.raises(scribe.ConditionFailedError):
            client.put(name, "3", if_absent=True)
        with pytest.raises(scribe.ForbiddenError):
            client.get("outside")
        assert client.get(name + "/absent") is None
        assert [e.text for e in client.range()] == ["2"]
        assert [e.text for e in client.entries(name)] == ["1", "2"]
        assert list(client.history(name + "/absent")) == []


def test_neighbor_proofs(secured: Secured, tmp_path: Path) -> None:
    secret = secured.add_key("near", "writer", prefixes=["near/"], neighbor_proofs=True)
    (tmp_path / "secret").write_text(secret + "\r\n", encoding="utf-8-sig")
    with Client(**secured.options(access_key=tmp_path / "secret", max_age=3600)) as client:
        client.put("near/a", "")
        client.transact(lambda tx: tx.put("near/b", json=len(list(tx.range("near/")))))
        assert client.get("near/absent") is None
        assert next(client.range("near/", as_of=datetime.now(UTC))).key == "near/a"
        assert [entry.text for entry in client.range("near/", reverse=True)] == ["1", ""]


def test_auditor_gets_no_values(secured: Secured) -> None:
    with Client(**secured.options(access_key=ADMIN)) as admin:
        admin.batch([Put("audit/empty", ""), Put("audit/secret", "value")])
    with Client(**secured.options(access_key=secured.add_key("auditor", "auditor"))) as client:
        assert [entry.size for entry in client.range("audit/", keys_only=True)] == [0, 5]
        with pytest.raises((scribe.UnprovableError, scribe.ForbiddenError)):
            list(client.entries("audit/"))

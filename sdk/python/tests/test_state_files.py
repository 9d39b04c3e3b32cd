"""Links and owners of state files. sdk/testdata/README.md defines the vectors."""

import base64
import json
import os
import stat
import subprocess
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from scribe_ledger import StateFileError
from scribe_ledger._proofs.state import encode_state, parse_state
from scribe_ledger._shared_hashes import SharedHashes
from scribe_ledger._statefile import StateFile

TESTDATA = Path(__file__).parents[2] / "testdata"
VECTORS = json.loads((TESTDATA / "state_files.json").read_bytes())
STORED = next(
    base64.b64decode(v["request"]["state_b64"]).decode()
    for v in json.loads((TESTDATA / "trust.json").read_bytes())
    if "want" in v and "state_b64" in v["request"]
)


def create(root: Path, file: dict[str, Any]) -> None:
    path = root / file["path"]
    if file["type"] == "directory":
        path.mkdir()
    elif file["type"] == "state":
        path.write_text(STORED)
    elif file["type"] == "pipe":
        os.mkfifo(path)
    else:
        target = file["target"]
        path.symlink_to(f"{root}{target}" if target.startswith("/") else target)
    if "owner" in file:
        os.lchown(path, file["owner"], file["owner"])


def mount_read_only(path: Path, request: pytest.FixtureRequest) -> None:
    if subprocess.run(["mount", "--bind", "-o", "ro", path, path], check=False).returncode != 0:
        pytest.skip("needs the right to mount")
    request.addfinalizer(lambda: subprocess.run(["umount", path], check=True))


def list_files() -> set[str]:
    return {str(Path(at, name)) for at, dirs, files in os.walk(".") for name in dirs + files}


@pytest.mark.parametrize("vector", VECTORS, ids=lambda v: v["name"])
def test_state_file(
    vector: dict[str, Any],
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    request: pytest.FixtureRequest,
) -> None:
    if vector.get("as_root") and os.geteuid() != 0:
        pytest.skip("needs root")
    monkeypatch.chdir(tmp_path)
    for file in vector["files"]:
        create(tmp_path, file)
    if "read_only" in vector:
        mount_read_only(tmp_path / vector["read_only"], request)
    before, state = list_files(), replace(parse_state(STORED), audit=None)

    def save() -> None:
        file = StateFile(vector["state"])
        file._try_swap(file.load(), state, keeps_audit=False)
        SharedHashes(file.path).append(bytes(48))

    if vector.get("reject"):
        with pytest.raises((StateFileError, OSError)):
            save()
        assert list_files() == before
        return
    save()
    written = {vector["want"] + suffix for suffix in ("", ".lock", ".hashes")}
    assert list_files() == before | written
    assert Path(vector["want"]).read_bytes() == encode_state(state)
    for name in written:
        found = Path(name).lstat()
        assert found.st_mode == stat.S_IFREG | 0o600
        assert found.st_uid == vector.get("owner", os.geteuid())
        assert found.st_gid == vector.get("owner", found.st_gid)

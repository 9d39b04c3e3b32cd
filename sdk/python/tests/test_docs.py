"""Runs the README, the guide and the example, and the quick start with each way to install."""

import json
import re
import shutil
import subprocess
import sys
import sysconfig
import venv
from pathlib import Path

import pytest

from scribe_ledger.testing import Node, run_node

PROJECT = Path(__file__).parents[1]
ROOT = PROJECT.parents[1]
EXAMPLE_RULES = ROOT / "examples/payments/rules.json"
GUIDE = ROOT / "docs/guides/python.md"
PIP = [sys.executable, "-m", "pip", "--quiet", "--disable-pip-version-check"]
PAGE_FILES = ["evidence_page.html", "evidence_pages.txt"]
OFFLINE = ["--no-index", "--no-deps", "--no-build-isolation"]


def code_blocks(page: Path, language: str) -> list[str]:
    return re.findall(rf"^```{language}\n(.*?)^```", page.read_text("utf-8"), re.M | re.S)


def run(folder: Path, *command: object) -> str:
    arguments = [str(part) for part in command]
    return subprocess.run(arguments, cwd=folder, check=True, stdout=subprocess.PIPE).stdout.decode()


def check_script(python: object, code: str, node: Node, folder: Path) -> None:
    """Run code, which must print what the comments after its print calls show."""
    (folder / "ledger.pub").write_text(node.verifier_key + "\n")
    output = run(folder, python, "-c", code.replace("http://127.0.0.1:8001", node.url))
    assert output.splitlines() == re.findall(r"print\(.*\)  # (.*)", code)


def test_guide(scribe_node: Node, tmp_path: Path) -> None:
    # `make test-frameworks` runs the example that needs FastAPI.
    blocks = [block for block in code_blocks(GUIDE, "python") if "fastapi" not in block]
    code = "\n".join(blocks) + "\ntest_order_is_stored(ledger)"
    check_script(sys.executable, code, scribe_node, tmp_path)


def test_readme(tmp_path: Path) -> None:
    readme = ROOT / "README.md"
    [rules] = re.findall(r"accounts set - <<'END'\n(.*?)\nEND", readme.read_text("utf-8"), re.S)
    [code] = code_blocks(readme, "python")
    with run_node(rules=json.loads(rules)) as node:
        check_script(sys.executable, code, node, tmp_path)


def test_payments_example(tmp_path: Path) -> None:
    example = ROOT / "examples/payments"
    with run_node(rules=EXAMPLE_RULES) as node:
        (tmp_path / "key").write_text(node.verifier_key)
        for _ in range(2):
            output = run(tmp_path, sys.executable, example / "payments.py", node.url, "key")
            assert output == code_blocks(example / "README.md", "text")[0]


def test_card_example(tmp_path: Path) -> None:
    example = ROOT / "examples/payments"
    _, want = code_blocks(example / "README.md", "text")
    with run_node(rules=EXAMPLE_RULES) as node:
        (tmp_path / "key").write_text(node.verifier_key)
        command = sys.executable, example / "card.py", node.url, "key"
        assert run(tmp_path, *command) == want
        pending, _, rest = want.partition("\n")
        assert pending.startswith("pending:")
        assert run(tmp_path, *command) == rest


@pytest.mark.parametrize("source", ["wheel", "git"])
def test_installed_package(source: str, node: Node, tmp_path: Path) -> None:
    """Install into an empty environment, which borrows only the dependencies from this one."""
    if source == "wheel":
        run(tmp_path, *PIP, "wheel", *OFFLINE, PROJECT)
        requirement = str(next(tmp_path.glob("scribe_ledger-*-py3-none-any.whl")))
    else:  # A repository of the working tree, so that uncommitted changes are tested too.
        clone = tmp_path / "clone"
        shutil.copytree(PROJECT, clone / "sdk/python", ignore=shutil.ignore_patterns(".*", "__*__"))
        git = "git", "-c", "user.name=test", "-c", "user.email=test@example.com"
        for arguments in ("init --quiet", "add .", "commit --quiet --no-gpg-sign --message=test"):
            run(clone, *git, *arguments.split())
        requirement = f"git+{clone.as_uri()}#subdirectory=sdk/python"
    venv.create(tmp_path / "env", symlinks=True)
    python, site = tmp_path / "env/bin/python", next(tmp_path.glob("env/lib/*/site-packages"))
    run(tmp_path, *PIP, "install", *OFFLINE, "--no-compile", "--target", site, requirement)
    (site / "dependencies.pth").write_text(sysconfig.get_path("purelib"))
    assert (site / "scribe_ledger/py.typed").exists()
    origin = f"import scribe_ledger\nassert scribe_ledger.__file__.startswith({str(site)!r})\n"
    blocks = code_blocks(GUIDE, "python")
    check_script(python, origin + blocks[0], node, tmp_path)
    assert all((site / "scribe_ledger" / name).exists() for name in PAGE_FILES)
    if source == "wheel":
        (tmp_path / "test_application.py").write_text(origin + blocks[-2])
        (tmp_path / "test_with_rules.py").write_text(origin + "\n".join(blocks[-2:]))
        shutil.copy(EXAMPLE_RULES, tmp_path)
        tests = "test_application.py", "test_with_rules.py"
        assert "2 passed" in run(tmp_path, python, "-m", "pytest", "-q", *tests)

"""Finds the file that the name of a state file leads to.

The rules are in "Links and owners" in docs/reference/format/trust.md.
"""

import errno
import os
import stat
import sys
from dataclasses import dataclass
from pathlib import Path

_MAX_LINKS = 40
_UNPRIVILEGED = errno.EPERM, errno.EACCES, errno.EINVAL, errno.ENOTSUP, errno.ENOSYS

if sys.platform == "win32":

    def _is_root() -> bool:
        return False

    def _open_as_root(name: str, flags: int, owner: os.stat_result | None) -> int:
        raise NotImplementedError

    def _is_on_read_only_mount(path: Path) -> bool:
        return False

else:

    def _is_root() -> bool:
        return os.geteuid() == 0

    def _open_as_root(name: str, flags: int, owner: os.stat_result | None) -> int:
        descriptor = os.open(name, flags | os.O_NOFOLLOW, 0o600)
        try:
            if owner and flags & os.O_CREAT:
                _assign_if_new(descriptor, owner)
        except BaseException:
            os.close(descriptor)
            raise
        return descriptor

    def _assign_if_new(descriptor: int, owner: os.stat_result) -> None:
        found = os.fstat(descriptor)
        is_new = found.st_uid == 0 and found.st_nlink == 1 and found.st_size == 0
        # Some systems reject even a call that changes nothing.
        has_owner = (found.st_uid, found.st_gid) == (owner.st_uid, owner.st_gid)
        if not is_new or has_owner:
            return
        try:
            os.fchown(descriptor, owner.st_uid, owner.st_gid)
        except OSError as error:
            # Root lacks this privilege in many containers, and is then a user like any other.
            if error.errno not in _UNPRIVILEGED:
                raise

    def _is_on_read_only_mount(path: Path) -> bool:
        try:
            return bool(os.statvfs(path).f_flag & os.ST_RDONLY)
        except OSError:
            return False  # Using the path reports the error.


@dataclass(frozen=True, slots=True)
class Target:
    path: Path
    owner: os.stat_result | None  # Has the user and group of the files that root creates.

    def open_sibling(self, name: str, flags: int) -> int:
        """An opener for a private file beside the target, such as its lock."""
        if _is_root():
            return _open_as_root(name, flags, self.owner)
        return os.open(name, flags, 0o600)


def resolve_target(name: Path) -> Target:
    """Follow the links that name ends in. Raise OSError if it cannot be a state file."""
    path, found = name, _lstat(name)
    links: list[tuple[Path, os.stat_result]] = []
    while found and stat.S_ISLNK(found.st_mode):
        if len(links) == _MAX_LINKS:
            raise OSError(errno.ELOOP, os.strerror(errno.ELOOP), str(name))
        links.append((path, found))
        path = path.parent / path.readlink()
        found = _lstat(path)
    if found and not stat.S_ISREG(found.st_mode):
        raise OSError(f"a state file must be a regular file, and {name} is not")

    # Nobody can save to a read-only mount, such as a ConfigMap, so a link into it is replaced.
    if links and _is_on_read_only_mount(path if found else path.parent):
        replaceable = [link for link in links if not _is_on_read_only_mount(link[0].parent)]
        if replaceable:
            links = links[: links.index(replaceable[-1])]
            path, found = replaceable[-1]

    if not _is_root():
        return Target(path, None)
    owner = found
    for user in (link.st_uid for _, link in links):
        if user == 0:
            continue
        owner = owner or path.parent.stat()
        if owner.st_uid != user:
            raise PermissionError(
                f"{name} leads through a link of user {user} to {path}, which that user does not "
                "own; specify the file itself, or run as that user"
            )
    return Target(path, owner)


def _lstat(path: Path) -> os.stat_result | None:
    try:
        return path.lstat()
    except FileNotFoundError:
        return None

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

if sys.platform == "win32":

    def _is_root() -> bool:
        return False

    def _open_as_root(name: str, flags: int, owner: os.stat_result | None) -> int:
        raise NotImplementedError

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
        if not is_new:
            return
        try:
            os.fchown(descriptor, owner.st_uid, owner.st_gid)
        except OSError as error:
            # Root lacks this privilege in many containers, and is then a user like any other.
            if error.errno not in {errno.EPERM, errno.EINVAL, errno.ENOTSUP, errno.ENOSYS}:
                raise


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
    link_users: list[int] = []
    while found and stat.S_ISLNK(found.st_mode):
        if len(link_users) == _MAX_LINKS:
            raise OSError(errno.ELOOP, os.strerror(errno.ELOOP), str(name))
        link_users.append(found.st_uid)
        path = path.parent / path.readlink()
        found = _lstat(path)
    if found and not stat.S_ISREG(found.st_mode):
        raise OSError(f"a state file must be a regular file, and {name} is not")
    if not _is_root():
        return Target(path, None)
    owner = found
    for user in link_users:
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

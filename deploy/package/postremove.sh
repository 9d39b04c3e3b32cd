#!/bin/sh
# Runs after the files are removed. Only dpkg has "purge". The user is kept, so that no other
# account inherits its uid and its files.
set -e

data=/var/lib/scribe

# confirmed succeeds only if the user types "yes" at a terminal before the timeout.
confirmed() {
	[ -t 0 ] && [ "$DEBIAN_FRONTEND" != noninteractive ] || return 1
	echo "scribe: $data holds this node's copy of the ledger, which may be the only one."
	printf "Delete it permanently? Type 'yes' within 30 seconds [no]: "
	answer=$(timeout --foreground 30 head -n 1) || echo
	[ "$answer" = yes ]
}

purge() {
	rmdir /var/log/scribe 2>/dev/null || true
	[ -d "$data" ] || return 0
	if [ -n "$(ls -A "$data/")" ]; then
		if [ -f "$data/LOCK" ] && ! flock --nonblock "$data/LOCK" true; then
			echo "scribe: a process uses $data, so it is kept."
			return
		fi
		if ! confirmed; then
			echo "scribe: $data is kept."
			return
		fi
		# A file system mounted below the directory could be an archive that other nodes share.
		find "$data/" -xdev -mindepth 1 -delete || echo "scribe: not all of $data was deleted." >&2
	fi
	rmdir "$data" 2>/dev/null || true # a mount point or symlink is kept
}

case "$1" in
remove | 0) [ ! -d /run/systemd/system ] || systemctl daemon-reload || true ;;
purge) purge ;;
esac

#!/bin/sh
# Runs after the files have gone. Only dpkg knows "purge". The user stays, so that no other account gets its number and its files.
set -e

data=/var/lib/scribe

# confirmed succeeds only when somebody at a terminal types the whole word in time.
confirmed() {
	[ -t 0 ] && [ "$DEBIAN_FRONTEND" != noninteractive ] || return 1
	echo "scribe: $data holds this node's copy of the ledger, which may be the only one."
	printf "Delete it for good? Type 'yes' within 30 seconds [no]: "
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
		# Another file system that is mounted below may be an archive which other nodes share.
		find "$data/" -xdev -mindepth 1 -delete || echo "scribe: not all of $data was deleted." >&2
	fi
	rmdir "$data" 2>/dev/null || true # a mount point or a link stays
}

case "$1" in
remove | 0) [ ! -d /run/systemd/system ] || systemctl daemon-reload || true ;;
purge) purge ;;
esac

#!/bin/sh
# Runs before the files are removed. For a removal, dpkg passes "remove" and rpm passes 0. During an
# upgrade, the node keeps running.
set -e

case "$1" in
remove | 0) ;;
*) exit 0 ;;
esac

if [ -d /run/systemd/system ]; then
	# Debian's wrapper obeys policy-rc.d.
	invoke=$(command -v deb-systemd-invoke) || invoke=systemctl
	"$invoke" stop scribe.service || true
fi
if command -v systemctl >/dev/null; then
	systemctl --quiet --no-reload disable scribe.service || true
fi

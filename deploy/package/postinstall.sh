#!/bin/sh
# Runs after an installation, an upgrade or a downgrade. dpkg passes "configure", and rpm the number of installed versions.
set -e

case "$1" in
configure | [1-9]*) ;;
*) exit 0 ;;
esac

# The directory is no part of the package, so that neither dpkg nor rpm ever touches it.
[ -e /var/lib/scribe ] || [ -L /var/lib/scribe ] || install -d -o scribe -g scribe -m 0700 /var/lib/scribe

state=inactive
if [ -d /run/systemd/system ]; then
	systemctl daemon-reload || true
	state=$(systemctl is-active scribe.service) || true
fi

# Debian's wrapper obeys policy-rc.d.
invoke=$(command -v deb-systemd-invoke) || invoke=systemctl

case "$state" in
active | activating | reloading)
	# A reload has the new program check the configuration, with the user and the environment of the service.
	if [ "$state" = active ] && ! "$invoke" reload scribe.service; then
		echo "scribe: the check of the configuration has failed, so the node was not restarted and runs the version before." >&2
		echo "scribe: see 'journalctl -u scribe', mend /etc/scribe/scribe.toml, and run 'systemctl restart scribe'." >&2
	elif ! "$invoke" try-restart scribe.service; then
		echo "scribe: the node has not started again; see 'journalctl -u scribe'." >&2
	fi
	;;
*)
	# The package never starts a node: the first start founds a ledger, and the configuration says with whom.
	echo "scribe: the service is not running. Start it with 'systemctl enable --now scribe'."
	echo "scribe: for a new member of a cluster, edit /etc/scribe/scribe.toml before its first start."
	;;
esac

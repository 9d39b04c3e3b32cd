#!/bin/sh
# Runs after an installation, upgrade or downgrade. dpkg passes "configure", and rpm passes the
# number of installed versions.
set -e

case "$1" in
configure | [1-9]*) ;;
*) exit 0 ;;
esac

# The directory is not part of the package, so that dpkg and rpm never modify it.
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
	# A reload makes the new binary check the configuration with the service's user and environment.
	if [ "$state" = active ] && ! "$invoke" reload scribe.service; then
		echo "scribe: the configuration check failed, so the node was not restarted and still runs the previous version." >&2
		echo "scribe: see 'journalctl -u scribe', fix /etc/scribe/scribe.toml, and run 'systemctl restart scribe'." >&2
	elif ! "$invoke" try-restart scribe.service; then
		echo "scribe: the node failed to restart; see 'journalctl -u scribe'." >&2
	fi
	;;
*)
	# The package never starts a node, because the first start bootstraps a ledger with whichever
	# members are configured.
	echo "scribe: the service is not running. Start it with 'systemctl enable --now scribe'."
	echo "scribe: for a new member of a cluster, edit /etc/scribe/scribe.toml before its first start."
	;;
esac

#!/bin/sh
# Runs before dpkg or rpm unpacks the files, one of which is owned by the group scribe.
set -e

getent group scribe >/dev/null || groupadd --system scribe
getent passwd scribe >/dev/null ||
	useradd --system --gid scribe --home-dir /var/lib/scribe --no-create-home --shell /usr/sbin/nologin --comment 'Scribe Ledger' scribe

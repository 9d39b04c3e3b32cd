#!/bin/bash
# Builds the container image from a `make dist` archive, without a daemon or any pulls.
# The same archive, buildah version and CA roots produce the same bytes.
set -euo pipefail
umask 022

die() { echo "image: $*" >&2; exit 1; }
[[ $# == 2 && ${1##*/} =~ ^scribe_(.+)_linux_(.+)\.tar\.gz$ ]] || die "usage: $0 scribe_VERSION_linux_ARCH.tar.gz IMAGE.tar"
version=${BASH_REMATCH[1]} arch=${BASH_REMATCH[2]} release=$1 archive=$2
here=$(dirname "$0")
roots=${CA_ROOTS:-/etc/ssl/certs/ca-certificates.crt}
command -v buildah >/dev/null || die "buildah is not on the PATH; install the package buildah"
grep -qs 'BEGIN CERTIFICATE' "$roots" || die "$roots has no certificates; install ca-certificates, or name a PEM file with CA_ROOTS"

work=$(mktemp -d)
# Separate storage leaves the user's images untouched. Its files may be owned by subordinate ids, in
# which case only buildah can remove them.
builder() { buildah --root "$work/store" --runroot "$work/run" --storage-driver vfs "$@"; }
trap 'builder rmi --all --force >/dev/null || true; rm -rf "$work"' EXIT

root=$work/context/root
mkdir -p "$root"/{usr/bin,var/lib} "$work/context/data/scribe" "$(dirname "$archive")"
mkdir -m 1777 "$root/tmp"
tar -C "$root/usr" -xzf "$release" --no-same-owner --strip-components 1 --wildcards '*/bin/*' '*/share/doc/scribe/copyright'
epoch=$(stat -c %Y "$root/usr/bin/scribe-node")
install -D -m 644 "$roots" "$root/etc/ssl/certs/ca-certificates.crt"
install -D -m 644 "$here/scribe.toml" "$root/etc/scribe/scribe.toml"
echo 'scribe:x:65532:65532::/var/lib/scribe:/sbin/nologin' >"$root/etc/passwd"
echo 'scribe:x:65532:' >"$root/etc/group"

name=localhost/scribe:latest
builder build --quiet --pull-never --isolation chroot --format oci --platform "linux/$arch" --timestamp "$epoch" --identity-label=false \
  --label "org.opencontainers.image.version=$version" --tag $name --file "$here/Containerfile" "$work/context" >/dev/null
builder push --quiet $name "oci:$work/layout:$name"
# buildah's own archive output would embed the build time.
tar -C "$work/layout" --format=ustar --sort=name --mtime="@$epoch" --owner=0 --group=0 --numeric-owner --mode=u=rwX,go=rX \
  -cf "$archive" blobs index.json oci-layout
sha256sum "$archive"

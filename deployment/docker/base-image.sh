#!/usr/bin/env bash
# Makes a minimal Debian image with debootstrap and prints its name, for machines that cannot pull one. It uses this
# machine's Debian mirror and trusts its local CA certificates. Needs root.
#
# usage: export BELAY_BASE_IMAGE=$(deployment/docker/base-image.sh)
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd -P)
# shellcheck source-path=SCRIPTDIR source=../setup/lib.sh
. "$here/../setup/lib.sh"

image=belay-base:$debian_release
# The Dockerfile upgrades all packages, so the archive does not go stale.
archive=$belay_cache/base-image-$debian_release-1.tar # the number counts changes to this recipe

bootstrap() {
  local system=$belay_staging/system mirror security keyring
  mirror=$(debian_mirror)
  keyring=$(debian_keyring)
  mkdir -p "$system"/{etc/dpkg/dpkg.cfg.d,usr/local/share}
  echo force-unsafe-io >"$system/etc/dpkg/dpkg.cfg.d/container"
  [ ! -d /usr/local/share/ca-certificates ] || cp -rL /usr/local/share/ca-certificates "$system/usr/local/share/"
  debootstrap --variant=minbase --include=ca-certificates --keyring="$keyring" "$debian_release" "$system" "$mirror"
  security=$(debian_security_mirror "$mirror") ||
    die "Debian's security archive is not reachable. Set BELAY_DEBIAN_SECURITY_MIRROR to its URL"
  echo "deb $security $debian_release-security main" >>"$system/etc/apt/sources.list"
  # A snapshot mirror needs these settings.
  apt-config dump Acquire::Check-Date Acquire::Check-Valid-Until >"$system/etc/apt/apt.conf.d/mirror"
  rm -rf "$system"/var/cache/apt/archives/*.deb "$system"/var/lib/apt/lists/* "$system"/var/log/*.log \
    "$system"/usr/share/{man,info,locale}/*
  find "$system/usr/share/doc" -type f ! -name copyright -delete
  truncate -s 0 "$system"/etc/{hostname,resolv.conf}
  tar -C "$system" --numeric-owner --xattrs -cf "$belay_staging/system.tar" .
  mv "$belay_staging/system.tar" "$archive"
}

[ $# = 0 ] || die "usage: $0 (makes the Docker image $image with debootstrap, and prints its name)"
docker info >/dev/null 2>&1 || die "Docker is not reachable. Start it, and check with: docker info"
if ! docker image inspect "$image" >/dev/null 2>&1; then
  lock image
  if [ ! -e "$archive" ]; then
    [ "$(id -u)" = 0 ] || die "making a base image with debootstrap needs root"
    "$here/../setup/packages.sh" --only debootstrap
    staging
    quietly "making a minimal Debian system for the image" "$belay_cache/image.log" bootstrap
  fi
  docker import --change 'ENV PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin' "$archive" "$image" >/dev/null
fi
echo "$image"

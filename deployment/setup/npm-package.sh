#!/usr/bin/env bash
# Unpacks a package from the registry that this machine's npm is configured for, or from BELAY_NPM. Does nothing if the
# directory has that package already.
#
# usage: npm-package.sh NAME@VERSION SHA512 DIRECTORY [FILE…]        without FILE, all files of the package
set -euo pipefail
package=$1 checksum=$2 directory=$3
shift 3

stamp="$checksum $*"
[ "$(cat "$directory/unpacked" 2>/dev/null)" != "$stamp" ] || exit 0

fail() {
  echo "belay: the web console needs the npm package $package, but $1" >&2
  exit 1
}

command -v npm >/dev/null || fail "npm is not installed. On Debian or Ubuntu: apt-get install npm"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
(cd "$work" && npm pack --prefer-offline --loglevel=error ${BELAY_NPM:+"--registry=$BELAY_NPM"} "$package" >/dev/null) ||
  fail "npm could not fetch it. Check the network and 'npm config get registry'"
tarball=$(echo "$work"/*.tgz)
[ "$(sha512sum <"$tarball")" = "$checksum  -" ] || fail "the download does not match the SHA-512 checksum in pom.xml"

rm -rf "$directory"
mkdir -p "$directory"
tar -xzf "$tarball" -C "$directory" --no-same-owner --touch "$@"
echo "$stamp" >"$directory/unpacked"

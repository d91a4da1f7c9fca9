#!/usr/bin/env bash
# Builds the last release from its commit into the cache, once, with its own scripts and dependencies. Prints the
# directory of that checkout; its jars are in target/lib.
#
# usage: release.sh [--packaged]      --packaged also builds its Debian package and staged files, in "packages"
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd -P)
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$root/deployment/setup/lib.sh"

version=0.4.0
commit=93d323eefe74f2cc5ec7b0aae4b2be651f7bd096
checkout=$belay_cache/release-$version

# A checkout remembers its own path, so it is built in place, and a marker file says that it is complete.
build() {
  rm -rf "$checkout"
  mkdir "$checkout"
  git -C "$root" archive "$commit" | tar -x --touch -C "$checkout"
  "$checkout/belay" --version
  touch "$checkout/.built"
}

# Only tests install this package, and a refresh would change the cache that both builds share.
package() {
  BELAY_REFRESH=no BELAY_PACKAGE_LEVEL=1 "$checkout/belay" package --only deb --out "$checkout/packages"
  touch "$checkout/.packaged"
}

unset BELAY_BUILT # refers to the caller's checkout
lock release
if [ ! -e "$checkout/.built" ]; then
  git -C "$root" cat-file -e "$commit" ||
    die "Belay $version is built from commit $commit, which this checkout lacks. Use a full clone: git fetch --unshallow"
  quietly "building Belay $version" "$belay_cache/release.log" build
fi
if [ "${1:-}" = --packaged ] && [ ! -e "$checkout/.packaged" ]; then
  quietly "packaging Belay $version" "$belay_cache/release.log" package
fi
echo "$checkout"

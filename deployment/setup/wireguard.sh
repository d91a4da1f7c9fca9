#!/usr/bin/env bash
# Prints a program that does WireGuard's work, for labs on machines whose kernel cannot. That of Debian 12 loses packets under
# load, so a newer one is taken from Debian 13, unpacked into the cache.
#
# usage: wireguard.sh [--refresh]
set -euo pipefail
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

needed=0.0.20230223
recipe=wireguard-go-2 # the number counts changes to this recipe

system_program() {
  local version
  command -v wireguard-go >/dev/null || return 1
  version=$(wireguard-go --version 2>/dev/null | sed -n '1s/^wireguard-go v\{0,1\}\([0-9.]*\).*/\1/p')
  at_least "${version:-0}" "$needed" && command -v wireguard-go
}

resolve() { debian_resolve "$debian_release" wireguard-go; }

fetch() {
  local copy=$belay_staging/copy
  debian_update
  debian_unpack "$belay_staging" "$debian_release" wireguard-go
  mkdir "$copy"
  cp "$belay_staging"/{usr/bin/wireguard-go,usr/share/doc/wireguard-go/copyright,packages.txt} "$copy"
  "$copy/wireguard-go" --version || die "wireguard-go of Debian $debian_release does not run here"
  make_current "$copy" wireguard-go
}

[ $# -gt 0 ] || ! system_program || exit 0
cached $recipe wireguard-go "$@" | sed 's|$|/wireguard-go|'

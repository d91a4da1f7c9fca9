#!/usr/bin/env bash
# Prints the path of a qemu-system-x86_64 that is new enough; qemu-storage-daemon and qemu-img lie beside
# it, and so does swtpm in the private copy. Lockstep needs QEMU 11.1: COLO deadlocks under 7.2 and does not start in 10.0.
#
# A system without the tested version gets a private copy in the cache: Debian's packages with all their libraries, run
# through their own loader, so that neither root nor the system's libc matter. The wrappers `exec`, so
# pid, signals and the parent-death signal are QEMU's own. /proc/PID/exe of such a process is the loader
# (argv[0] is right, and -name …,process=… sets what ps and top show).
#
# usage: qemu.sh [--found | --private | --refresh]      --found: fetches nothing, and may print nothing
#                                                       --private: the private copy, whatever the system has
set -euo pipefail
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

needed=11.1
recipe=qemu-$(tested_series qemu)-8 # the last number counts changes to this recipe
programs="qemu-system-x86_64 qemu-storage-daemon qemu-img"
packages=(qemu-system-x86 qemu-utils ovmf swtpm)
# The backports keep only their newest QEMU. This is their state on a day when that was the tested one.
snapshot=${BELAY_DEBIAN_SNAPSHOT:-https://snapshot.debian.org/archive/debian/20270103T000000Z}

# An untested version is used only where no other can be fetched.
system_qemu() {
  local program version
  for program in $programs; do command -v "$program" >/dev/null || return 1; done
  version=$(qemu_version qemu-system-x86_64)
  is_tested qemu "$version" || ! command -v apt-get >/dev/null || return 1
  at_least "${version:-0}" "$needed" && command -v qemu-system-x86_64
}

wrapper() { # <program> [argument that always goes first]…
  local program=$1
  shift
  # shellcheck disable=SC2016,SC1003 # $here and $@ are the wrapper's own, and so is the backslash
  printf '%s\n' '#!/bin/sh' 'here=${0%/*}/..' 'libraries=$here/usr/lib/x86_64-linux-gnu' \
    'export QEMU_MODULE_DIR="$libraries/qemu"' \
    'exec "$libraries/ld-linux-x86-64.so.2" --argv0 '"$program"' --inhibit-cache \' \
    '  --library-path "$libraries:${BELAY_CEPH:-/usr/lib/belay-ceph}/lib" \' \
    '  "$here/usr/bin/'"$program"'"'"${*:+ $*}"' "$@"'
}

prefer_tested() {
  debian_pins=$belay_staging/pins
  printf '%s\n' 'Package: src:qemu' "Pin: version 1:$(tested_series qemu).*" 'Pin-Priority: 995' >"$debian_pins"
}

offers_tested() { debian_resolve "$debian_release-backports" qemu-system-x86 | grep "^qemu-system-x86 1:$(tested_series qemu)\." >/dev/null; }

# A machine that has a copy already keeps it instead: see the end of fetch.
find_tested() {
  debian_update
  if [ "${BELAY_REFRESH:-}" = untested ] || [ -d "$current" ] || offers_tested; then return; fi
  debian_snapshot=$snapshot
  { debian_update && offers_tested; } ||
    die "neither the mirror nor $snapshot has the tested QEMU $(tested_series qemu)." \
      "Update Belay, set BELAY_DEBIAN_SNAPSHOT to an archive that has it, or accept the mirror's version with" \
      "BELAY_REFRESH=untested and check it with: ./belay doctor"
}

resolve() {
  prefer_tested
  debian_resolve "$debian_release-backports" "${packages[@]}"
}

# The drivers must match QEMU's build. Ceph's large libraries are a package of their own: see ../ceph/README.md.
# ../leash/ring.c takes the place of libblkio.
add_block_drivers() {
  local modules=usr/lib/x86_64-linux-gnu/qemu
  debian_unpack "$belay_staging/drivers" "$debian_release-backports" qemu-block-extra
  cp "$belay_staging/drivers/$modules"/block-{rbd,blkio}.so "$copy/$modules/"
}

# Of all builds of UEFI, those stay that UefiFiles names.
keep_uefi() {
  local file others=() kept=(OVMF_CODE_4M.fd OVMF_CODE_4M.secboot.fd OVMF_VARS_4M.ms.fd)
  for file in "${kept[@]}"; do others+=(! -name "$file"); done
  find "$copy"/usr/share/{OVMF,ovmf,qemu/OVMF.fd} ! -type d "${others[@]}" -delete
  for file in "${kept[@]}"; do
    [ -s "$copy/usr/share/OVMF/$file" ] || die "Debian's ovmf package no longer contains $file"
  done
}

fetch() {
  local program version copy=$belay_staging/copy
  command -v apt-get >/dev/null || die "please install QEMU $needed or newer ($programs)"
  prefer_tested
  find_tested
  debian_closure "$copy" "$debian_release-backports" "${packages[@]}"
  (cd "$copy" && rm -rf etc var usr/sbin usr/share/man usr/share/locale usr/share/info)
  keep_uefi
  add_block_drivers
  # Whoever hands QEMU on has to hand these on with it.
  find "$copy/usr/share/doc" -type f ! -name copyright -delete
  mkdir "$copy/bin"
  # shellcheck disable=SC2016
  wrapper qemu-system-x86_64 '-L "$here/usr/share/qemu" -L "$here/usr/share/seabios"' >"$copy/bin/qemu-system-x86_64"
  wrapper qemu-storage-daemon >"$copy/bin/qemu-storage-daemon"
  wrapper qemu-img >"$copy/bin/qemu-img"
  # The wrapper's loader does not search swtpm's own library directory.
  mv "$copy"/usr/lib/x86_64-linux-gnu/{swtpm/*,}
  wrapper swtpm >"$copy/bin/swtpm"
  chmod 755 "$copy"/bin/*
  for program in $programs swtpm; do "$copy/bin/$program" --version >/dev/null; done
  # Finds its firmware and starts a machine, or fails here and not in a test.
  "$copy/bin/qemu-system-x86_64" -machine pc,accel=tcg -S -nodefaults -display none -monitor stdio \
    <<<quit || die "the private QEMU does not start"
  version=$(qemu_version "$copy/bin/qemu-system-x86_64")
  at_least "$version" "$needed" ||
    die "the mirror has QEMU $version, but $needed is required. Set BELAY_DEBIAN_MIRROR to an up-to-date mirror"
  if [ "${BELAY_REFRESH:-}" != untested ] && ! is_tested qemu "$version" &&
    [ -d "$current" ] && is_tested qemu "$(qemu_version "$current/bin/qemu-img")"; then
    warn "keeping the tested QEMU, which gets no more security fixes: the mirror has only $version." \
      "Update Belay, or take that version with: BELAY_REFRESH=untested ./belay refresh"
    return
  fi
  make_current "$copy" "qemu-$version"
}

main() {
  local qemu
  if [ "${1:-}" = --refresh ]; then
    cached "$recipe" QEMU --refresh
    qemu=$(cached "$recipe" QEMU --found)
    [ -z "$qemu" ] || warn_if_untested qemu "$(qemu_version "$qemu/bin/qemu-img")"
    return
  fi
  if [ "${1:-}" = --private ] || ! qemu=$(system_qemu); then
    qemu=$(cached "$recipe" QEMU "$@")
    [ -n "$qemu" ] || return 0
    qemu+=/bin/qemu-system-x86_64
  fi
  [ "${1:-}" = --found ] || warn_if_untested qemu "$(qemu_version "$qemu")"
  echo "$qemu"
}

main "$@"

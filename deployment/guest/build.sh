#!/usr/bin/env bash
# Makes the test guest, a kernel and an initramfs of a few MB, once for each state of its source, and
# prints the directory with vmlinuz and initrd. vmlinux is the same kernel as an ELF file, which existing VMs use.
# It makes lockstep slow: QEMU copies an ELF kernel into the secondary's memory again at each checkpoint.
#
# usage: build.sh [--found | --refresh]      --found: builds nothing, and may print nothing
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd -P)
# shellcheck source-path=SCRIPTDIR source=../setup/lib.sh
. "$here/../setup/lib.sh"
# shellcheck source-path=SCRIPTDIR source=initramfs.sh
. "$here/initramfs.sh"

modules="virtio_pci virtio_net virtio_blk virtio_console pvpanic-pci button evdev"

# Debian 12's kernel: under TCG it is up two seconds sooner than Debian 13's.
kernel_release=bookworm
debian_suites="$debian_suites $kernel_release"

unpack() {
  local kernel=$belay_staging/kernel root=$belay_staging/tools
  mkdir "$kernel" "$root"
  debian_closure "$root" "$debian_release" busybox-static e2fsprogs lz4
  # The kernel without what it would need to be installed (initramfs tools), hence no closure.
  debian_unpack "$kernel" "$kernel_release" "$(kernel_package | cut -d ' ' -f 1)"
}

# lz4 is left out, because only the build uses it.
resolve() {
  debian_resolve "$debian_release" busybox-static e2fsprogs
  kernel_package
}

add_modules() { # <root of the initramfs>
  local module
  mkdir "$1/modules"
  : >"$1/modules/order"
  for module in $modules; do add_module "$1/modules" "$module"; done
  mkdir "$1/modules/vlan" # not loaded at boot, because only one test needs it
  add_module "$1/modules/vlan" 8021q
}

# What is packed in a kernel, an ELF file. Where it is says the kernel's header (its boot protocol, 2.08): the number of
# sectors before the code, then the place in there and the length, of which the last 4 bytes tell the size.
unpacked() { # <vmlinuz>
  local sectors place length
  number() { od -An -t "u$3" -j "$2" -N "$3" "$1" | tr -d ' '; }
  sectors=$(number "$1" 0x1f1 1) place=$(number "$1" 0x248 4) length=$(number "$1" 0x24c 4)
  place=$(((sectors + 1) * 512 + place))
  head -c $((place + length - 4)) "$1" | tail -c +$((place + 1)) | tool "$belay_staging/tools/usr/bin/lz4" -dc
}

assemble() {
  local root=$belay_staging/root
  mkdir -p "$root"/{bin,sbin,dev,proc,sys,tmp,data}
  add_busybox "$root"
  gcc -std=gnu17 -Os -Wall -Wextra -Werror -static -s -o "$root/bin/guestd" "$here/guestd.c"
  gcc -std=gnu17 -O2 -Wall -Wextra -Werror -static -s -o "$root/bin/memload" "$here/memload.c"
  gcc -std=gnu17 -O2 -Wall -Wextra -Werror -static -s -o "$root/bin/diskload" "$here/diskload.c"
  install -m 755 "$here/init" "$root/init"
  add_modules "$root"
  add_programs "$root" usr/sbin/mke2fs
  mkdir "$belay_staging/guest"
  unpacked "$belay_staging"/kernel/boot/vmlinuz-* >"$belay_staging/guest/vmlinux"
  cp "$belay_staging"/kernel/boot/vmlinuz-* "$belay_staging/guest/vmlinuz"
  pack "$root" >"$belay_staging/guest/initrd"
}

fetch() {
  "$here/../setup/packages.sh"
  unpack
  assemble
  resolve | awk 'NR == FNR { used[$1]; next } $1 in used' - "$belay_staging"/{tools,kernel}/packages.txt \
    >"$belay_staging/guest/packages.txt"
  make_current "$belay_staging/guest" guest
}

cached "guest-$(cat "$here"/{build.sh,initramfs.sh,init,guestd.c,memload.c,diskload.c} | sha256sum | cut -c 1-12)" "the test guest" "$@"

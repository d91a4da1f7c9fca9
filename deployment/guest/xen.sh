#!/usr/bin/env bash
# Builds a Xen host from Debian 12 (xen, vmlinux, dom0.initrd, disk) and the test guest for it (vmlinux, guest.initrd).
# Prints their directory. src/test/resources/xen-host.sh boots it.
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd -P)
# shellcheck source-path=SCRIPTDIR source=../setup/lib.sh
. "$here/../setup/lib.sh"
PATH=$PATH:/usr/sbin:/sbin
root=$("$here/libvirt.sh" bookworm)
guest=$("$here/build.sh")

pack() { # <initrd> <module>…: the current directory, with these modules
  local module
  mkdir -p modules
  chroot "$root" modprobe -a -S "$(ls "$root/usr/lib/modules")" --show-depends "${@:2}" |
    awk '$1 == "insmod" && !seen[$2]++ {print $2}' | while read -r module; do
    cp "$root$module" modules/
    basename "$module" .ko
  done >modules/order
  find . | cpio -o -H newc --quiet >"$1"
}

make_host() {
  local out=$belay_staging/out kernel offset
  mkdir "$out" "$belay_staging/initrd"
  gzip -dc "$root/boot/xen-4.17-amd64.gz" >"$out/xen"
  # Under emulation, unpacking the kernel at each start takes longer than booting it.
  kernel=$(echo "$root"/boot/vmlinuz-*)
  offset=$(LC_ALL=C grep -abo $'\xfd7zXZ' "$kernel" | LC_ALL=C sed -n '1s/:.*//p')
  chroot "$root" xz -dc --single-stream < <(tail -c +$((offset + 1)) "$kernel") >"$out/vmlinux"
  mke2fs -q -t ext4 -O ^has_journal -d "$root" "$out/disk" 3G

  cd "$belay_staging/initrd"
  cpio -i --quiet <"$guest/initrd"
  # A paravirtual guest has no ACPI button. Its kernel runs /sbin/poweroff instead.
  sed -i 's|^guestd power-button|touch /tmp/button; mkfifo /tmp/off; cat /tmp/off|' init
  printf '%s\n' '#!/bin/sh' 'echo >/tmp/off' >sbin/poweroff
  chmod +x sbin/poweroff
  pack "$out/guest.initrd" xen-blkfront xen-netfront crc32c_generic ext4
  cp "$here/xen-init" init
  pack "$out/dom0.initrd" virtio_{pci,blk,net} crc32c_generic ext4 9p 9pnet_virtio xenfs xen-{evtchn,gntdev,privcmd,blkback,netback} \
    bridge loop fuse tun nf_tables
}

place=$belay_cache/xen-$(cat "$here/xen.sh" "$here/xen-init" - <<<"$root $guest" | sha256sum | cut -c 1-12)
if [ ! -d "$place" ]; then
  "$here/../setup/packages.sh" mke2fs:e2fsprogs
  staging
  quietly "building a Xen host" "$belay_cache/xen.log" make_host
  publish "$belay_staging/out" "$place"
fi
printf '%s\n' "$place"

#!/usr/bin/env bash
# Makes the rescue guest, which reads the file systems in backups, and prints the directory with vmlinuz and initrd.
#
# usage: rescue.sh [--found | --background | --refresh]
#   --found       builds nothing, and may print nothing
#   --background  prints at once where the guest will be, because a node must start even without Debian
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd -P)
# shellcheck source-path=SCRIPTDIR source=../setup/lib.sh
. "$here/../setup/lib.sh"
# shellcheck source-path=SCRIPTDIR source=initramfs.sh
. "$here/initramfs.sh"

# A new kernel knows the new features of XFS and ext4. They ask for a checksum driver by its alias, so it is named here.
kernel_release=$debian_release
modules="virtio_pci virtio_blk virtio_console pvpanic-pci crc32c_generic ext4 xfs fuse vfat nls_cp437 nls_ascii nls_utf8
  dm-mod dm-snapshot dm-thin-pool"
packages=(busybox-static lvm2 ntfs-3g util-linux)

resolve() {
  debian_resolve "$debian_release" "${packages[@]}"
  kernel_package
}

assemble() {
  local root=$belay_staging/root module
  mkdir -p "$root"/{bin,sbin,dev,proc,sys,run,mnt,types,modules,etc/lvm}
  add_busybox "$root"
  gcc -std=gnu17 -O2 -Wall -Wextra -Werror -static -s -o "$root/bin/rescued" "$here/rescued.c"
  install -m 755 "$here/rescue-init" "$root/init"
  for module in $modules; do add_module "$root/modules" "$module"; done
  add_programs "$root" usr/sbin/lvm usr/sbin/blkid usr/bin/ntfs-3g
  mkdir "$belay_staging/rescue"
  cp "$belay_staging"/kernel/boot/vmlinuz-* "$belay_staging/rescue/vmlinuz"
  pack "$root" >"$belay_staging/rescue/initrd"
}

fetch() {
  "$here/../setup/packages.sh"
  debian_closure "$belay_staging/tools" "$debian_release" "${packages[@]}"
  debian_unpack "$belay_staging/kernel" "$kernel_release" "$(kernel_package | cut -d ' ' -f 1)"
  assemble
  LC_ALL=C sort "$belay_staging"/{tools,kernel}/packages.txt >"$belay_staging/rescue/packages.txt"
  make_current "$belay_staging/rescue" rescue
}

name=rescue-$(cat "$here"/{rescue.sh,initramfs.sh,rescue-init,rescued.c} | sha256sum | cut -c 1-12)
if [ "${1:-}" = --background ]; then
  [ -d "$belay_cache/current/$name" ] || setsid -f nice "$0" </dev/null >/dev/null 2>&1
  echo "$belay_cache/current/$name"
else
  cached "$name" "the rescue guest" "$@"
fi

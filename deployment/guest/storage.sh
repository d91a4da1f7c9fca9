#!/usr/bin/env bash
# Unpacks a Debian system with real storage servers and the kernel's clients for them, and prints its root directory.
# Nothing is installed on this machine. storage-servers.sh and storage-host.sh in src/test/resources run it.
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd -P)
# shellcheck source-path=SCRIPTDIR source=../setup/lib.sh
. "$here/../setup/lib.sh"

packages=(nfs-ganesha nfs-ganesha-vfs rpcbind tgt ceph-mon ceph-osd netbase
  linux-image-amd64 tiny-initramfs busybox-static kmod open-iscsi sg3-utils multipath-tools udev lvm2 qemu-utils qemu-block-extra
  dash bash coreutils util-linux mount sed grep mawk findutils iproute2 nftables libc-bin e2fsprogs procps xz-utils)

# Only what it takes to mount the root directory, which is shared with 9p.
make_initrd() { # <root>
  local module
  mkdir -p "$belay_staging"/initrd/{bin,modules,host,root,memory}
  cd "$belay_staging/initrd"
  cp "$1/usr/bin/busybox" bin/
  cp "$here/storage-init" init
  chroot "$1" /usr/sbin/modprobe -a -S "$(ls "$1/usr/lib/modules")" --show-depends virtio_pci 9p 9pnet_virtio overlay |
    awk '$1 == "insmod" && !seen[$2]++ { print $2 }' | while read -r module; do
    chroot "$1" /usr/bin/xz -dc "$module" >"modules/$(basename "$module" .xz)"
    basename "$module" .xz
  done >modules/order
  find . | "$1/usr/bin/busybox" cpio -o -H newc >"$1/boot/initrd"
}

make_root() {
  local root=$belay_staging/root directory
  mkdir -p "$root"/usr/{bin,sbin,lib,lib64}
  debian_closure "$root" "$debian_release" "${packages[@]}"
  cd "$root"
  # What the packages' own scripts would do.
  for directory in bin sbin lib lib64; do
    [ ! -d $directory ] || [ -L $directory ] || { cp -a --remove-destination $directory/. usr/$directory/ && rm -r $directory; }
    ln -sfn usr/$directory $directory
  done
  mkdir -p proc sys dev run root data host
  install -d -m 1777 tmp
  rm -rf var/{run,lock} usr/share/{doc,man,locale} usr/lib/modules/*/kernel/{sound,drivers/{gpu,media,net/{wireless,ethernet}}}
  ln -s ../run var/run
  ln -s ../run/lock var/lock
  ln -s mawk usr/bin/awk
  ln -sfn /proc/mounts etc/mtab
  printf '%s\n' root:x:0:0::/root:/bin/sh _rpc:x:100:0::/:/bin/false >etc/passwd
  printf '%s\n' root:x:0: disk:x:6: >etc/group
  chroot . /usr/sbin/ldconfig
  chroot . /usr/sbin/depmod "$(ls usr/lib/modules)"
  cp boot/vmlinuz-* boot/vmlinuz
  make_initrd "$root"
}

place=$belay_cache/storage-$(cat "$here/storage.sh" "$here/storage-init" | sha256sum | cut -c 1-12)
if [ ! -d "$place" ]; then
  "$here/../setup/packages.sh"
  lock debian
  staging
  quietly "fetching NFS, iSCSI and Ceph servers" "$belay_cache/storage.log" make_root
  publish "$belay_staging/root" "$place"
fi
printf '%s\n' "$place"

#!/usr/bin/env bash
# Makes a Debian server as its installer would leave it, once for each state of its source: a disk with partitions,
# from which UEFI starts shim, GRUB and the ordinary kernel, all of them signed for Secure Boot.
# Prints the folder that holds the disk, and the key with which root logs in.
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd -P)
# shellcheck source-path=SCRIPTDIR source=../setup/lib.sh
. "$here/../setup/lib.sh"
PATH=$PATH:/usr/sbin:/sbin

release=bookworm # as the test guest's kernel
packages=systemd-sysv,udev,dbus,iproute2,kmod,linux-image-amd64,initramfs-tools,lz4
packages+=,shim-signed,grub-efi-amd64-signed,qemu-guest-agent,util-linux-extra,openssh-server
loaders_mib=16 root_mib=750

make_root() { # <folder>
  gcc -std=gnu17 -Os -static -s -o "$belay_staging/guestd" "$here/guestd.c"
  # shellcheck disable=SC2016 # $1 is the hooks' own
  mmdebstrap --mode=root --variant=minbase --include="$packages" --keyring="$(debian_keyring)" \
    --dpkgopt=force-unsafe-io --dpkgopt='path-exclude=/usr/share/man/*' --dpkgopt='path-exclude=/usr/share/locale/*' \
    --dpkgopt='path-exclude=/usr/share/doc/*' --dpkgopt='path-include=/usr/share/doc/*/copyright' \
    --customize-hook="sync-in $here/server/files /" \
    --customize-hook="copy-in $belay_staging/guestd /usr/local/sbin" --customize-hook="copy-in $here/server/setup /tmp" \
    --customize-hook='chroot "$1" env LC_ALL=C.UTF-8 /tmp/setup' --customize-hook='rm "$1/tmp/setup"' \
    "$release" "$1" "$(debian_mirror)"
}

# It holds what `grub-install --force-extra-removable` would put there, which needs a real disk.
make_loaders() { # <root> <file>
  # shellcheck disable=SC2016 # $root and $prefix are GRUB's own
  printf '%s\n' 'search --label --set=root root' 'set prefix=($root)/boot/grub' 'configfile $prefix/grub.cfg' \
    >"$belay_staging/grub.cfg"
  mformat -i "$2" -C -T $((loaders_mib * 2048)) -h 64 -s 32
  mmd -i "$2" ::EFI ::EFI/BOOT ::EFI/debian
  mcopy -i "$2" "$1/usr/lib/shim/shimx64.efi.signed" ::EFI/BOOT/BOOTX64.EFI
  mcopy -i "$2" "$1/usr/lib/grub/x86_64-efi-signed/grubx64.efi.signed" ::EFI/BOOT/grubx64.efi
  mcopy -i "$2" "$belay_staging/grub.cfg" ::EFI/debian/grub.cfg
}

make_guest() {
  local root=$belay_staging/root guest=$belay_staging/guest
  make_root "$root"
  make_loaders "$root" "$belay_staging/loaders"
  mkdir "$guest"
  installed_packages "$root" >"$guest/packages.txt"
  cp "$root/root/.ssh/id_ed25519" "$guest/key"
  truncate -s $((1 + loaders_mib + root_mib + 1))M "$guest/disk"
  printf '%s\n' 'label: gpt' "start=1MiB, size=${loaders_mib}MiB, type=uefi" "size=${root_mib}MiB, type=linux" |
    sfdisk -q "$guest/disk"
  dd if="$belay_staging/loaders" of="$guest/disk" bs=1M seek=1 conv=notrunc,sparse status=none
  mke2fs -q -t ext4 -L root -d "$root" -E offset=$(((1 + loaders_mib) << 20)) "$guest/disk" "${root_mib}M"
}

main() {
  local key place
  key=$(find "$here/server.sh" "$here/server" "$here/guestd.c" -type f -print0 | LC_ALL=C sort -z | xargs -0 cat | sha256sum | cut -c 1-12)
  place=$belay_cache/server-$key
  if [ ! -e "$place/disk" ]; then
    [ "$(id -u)" = 0 ] || die "only root can make the Debian server"
    "$here/../setup/packages.sh" mmdebstrap mcopy:mtools sfdisk:fdisk
    lock server
    if [ ! -e "$place/disk" ]; then
      staging
      quietly "making a Debian server that boots by UEFI" "$belay_cache/server.log" make_guest
      publish "$belay_staging/guest" "$place"
    fi
  fi
  printf '%s\n' "$place"
}

main

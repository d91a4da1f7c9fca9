#!/usr/bin/env bash
# Makes a guest of real programs, once for each state of its source: Debian with nginx, OpenSSH, PostgreSQL and Samba.
# Prints the folder that holds vmlinuz, initrd, its disk, the key with which root logs in, and the web server's certificate.
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd -P)
# shellcheck source-path=SCRIPTDIR source=../setup/lib.sh
. "$here/../setup/lib.sh"

release=bookworm # as the test guest's kernel
packages=systemd-sysv,udev,dbus,iproute2,kmod,linux-image-cloud-amd64,initramfs-tools,lz4
packages+=,qemu-guest-agent,util-linux-extra
packages+=,openssl,nginx-light,openssh-server,postgresql,samba
disk_size=2G

make_guest() {
  local root=$belay_staging/root guest=$belay_staging/guest
  # Nobody needs this system after a power cut, nor its manuals.
  # shellcheck disable=SC2016 # $1 is the hooks' own
  mmdebstrap --mode=root --variant=minbase --include="$packages" --keyring="$(debian_keyring)" \
    --dpkgopt=force-unsafe-io --dpkgopt='path-exclude=/usr/share/man/*' --dpkgopt='path-exclude=/usr/share/locale/*' \
    --dpkgopt='path-exclude=/usr/share/doc/*' --dpkgopt='path-include=/usr/share/doc/*/copyright' \
    --customize-hook="copy-in $here/programs/files/etc /" --customize-hook="copy-in $here/programs/setup /tmp" \
    --customize-hook='chroot "$1" env LC_ALL=C.UTF-8 /tmp/setup' --customize-hook='rm "$1/tmp/setup"' \
    "$release" "$root" "$(debian_mirror)"
  mkdir "$guest"
  installed_packages "$root" >"$guest/packages.txt"
  cp "$root"/boot/vmlinuz-* "$guest/vmlinuz"
  cp "$root"/boot/initrd.img-* "$guest/initrd"
  head -c 8M "$guest/vmlinuz" >"$guest/parcel" # for clients to copy to the guest
  cp "$root/root/.ssh/id_ed25519" "$guest/key"
  cp "$root/etc/nginx/belay.crt" "$guest/certificate"
  mke2fs -q -t ext4 -d "$root" "$guest/disk" "$disk_size"
}

main() {
  local key place
  key=$(find "$here/programs.sh" "$here/programs" -type f -print0 | LC_ALL=C sort -z | xargs -0 cat | sha256sum | cut -c 1-12)
  place=$belay_cache/programs-$key
  if [ ! -e "$place/disk" ]; then
    [ "$(id -u)" = 0 ] || die "only root can make the guest of real programs"
    "$here/../setup/packages.sh" mmdebstrap
    lock programs
    if [ ! -e "$place/disk" ]; then
      staging
      quietly "making a Debian guest with nginx, OpenSSH, PostgreSQL and Samba" "$belay_cache/programs.log" make_guest
      publish "$belay_staging/guest" "$place"
    fi
  fi
  printf '%s\n' "$place"
}

main

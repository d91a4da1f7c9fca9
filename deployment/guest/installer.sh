#!/usr/bin/env bash
# Makes a medium of Debian's installer that boots by UEFI, also with Secure Boot, and prints its path.
# It has no packages to install: it is for the installer's first questions.
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd -P)
# shellcheck source-path=SCRIPTDIR source=../setup/lib.sh
. "$here/../setup/lib.sh"

version=13 # that of $debian_release

unpack() { # <folder>
  debian_update
  debian_unpack "$1" "$debian_release" "debian-installer-$version-netboot-amd64" shim-signed grub-efi-amd64-signed
}

make_medium() {
  local parts=$belay_staging/parts tree=$belay_staging/tree
  local loaders=$tree/boot/grub/efi.img
  unpack "$parts"
  mkdir -p "$tree"/{install,.disk,boot/grub} "$belay_staging/medium"
  cp "$parts/usr/lib/debian-installer/images/$version/amd64/text/debian-installer/amd64"/{linux,initrd.gz} "$tree/install/"
  cp "$parts/packages.txt" "$belay_staging/medium/"
  echo "Debian's installer" >"$tree/.disk/info" # GRUB knows its medium by this file
  printf '%s\n' 'set timeout=0' 'insmod all_video' 'menuentry "Install" {' '  linux /install/linux --- quiet' \
    '  initrd /install/initrd.gz' '}' >"$tree/boot/grub/grub.cfg"
  mformat -i "$loaders" -C -T 16384 -h 64 -s 32
  mmd -i "$loaders" ::EFI ::EFI/BOOT
  mcopy -i "$loaders" "$parts/usr/lib/shim/shimx64.efi.signed" ::EFI/BOOT/BOOTX64.EFI
  mcopy -i "$loaders" "$parts/usr/lib/grub/x86_64-efi-signed/gcdx64.efi.signed" ::EFI/BOOT/grubx64.efi
  xorriso -as mkisofs -quiet -r -V INSTALLER -e boot/grub/efi.img -no-emul-boot -o "$belay_staging/medium/installer.iso" "$tree"
}

main() {
  local place
  place=$belay_cache/installer-$(sha256sum <"$here/installer.sh" | cut -c 1-12)
  if [ ! -e "$place/installer.iso" ]; then
    "$here/../setup/packages.sh" mcopy:mtools xorriso
    lock debian
    if [ ! -e "$place/installer.iso" ]; then
      staging
      quietly "building a Debian installer ISO" "$belay_cache/installer.log" make_medium
      publish "$belay_staging/medium" "$place"
    fi
  fi
  printf '%s\n' "$place/installer.iso"
}

main

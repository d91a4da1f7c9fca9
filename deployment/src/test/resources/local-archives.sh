# shellcheck shell=bash
# For SetupScriptsTest: simulates a machine's apt sources, its debootstrap and Debian's archives in the current directory.
set -euo pipefail
umask 022
unset BELAY_DEBIAN_MIRROR BELAY_DEBIAN_SECURITY_MIRROR
export BELAY_DEBIAN_SNAPSHOT=file:$PWD/snapshot
export BELAY_CACHE=$PWD/cache APT_CONFIG=$PWD/apt.conf PATH=$PWD/bin:$PATH
mkdir -p bin etc/{sources.list.d,apt.conf.d} state/lists
printf '%s\n' "Dir::Etc \"$PWD/etc\";" "Dir::State \"$PWD/state\";" "Dir::Cache \"$PWD/state\";" \
  'Dir::State::status "/dev/null";' 'APT::Update::Pre-Invoke { "false"; };' >apt.conf
echo "DEF_MIRROR=\"file:$PWD/debian\"" >bin/debootstrap
# The archives cannot have Debian's signature, so apt reads them through a view without InRelease files.
cat >bin/apt-get <<SCRIPT
#!/bin/sh
sed -i 's|\[signed-by=[^]]*] file:$PWD|[trusted=yes] copy:$PWD/unsigned|' "$BELAY_CACHE/apt/sources.list" 2>/dev/null
exec /usr/bin/apt-get "\$@"
SCRIPT
chmod +x bin/*
# shellcheck source-path=SCRIPTDIR source=../../../setup/lib.sh
. "${BASH_SOURCE[0]%/*}/../../../setup/lib.sh"

add_source() { # <URI> <suite>…
  printf '%s\n' 'Types: deb' "URIs: $1" "Suites: ${*:2}" 'Components: main' '' >>etc/sources.list.d/test.sources
}

suite() { # <archive> <suite>
  local directory=unsigned/$1/dists/$2 index=main/binary-amd64/Packages hash
  mkdir -p "$1/dists/$2" "$directory/${index%/*}"
  echo 'Origin: Debian' >"$1/dists/$2/InRelease"
  : >>"$directory/$index"
  hash=$(sha256sum <"$directory/$index")
  printf '%s\n' "Codename: $2" 'Date: Wed, 01 Jan 2025 00:00:00 UTC' 'Architectures: amd64' 'Components: main' SHA256: \
    " ${hash%% *} $(stat -c %s "$directory/$index") $index" >"$directory/Release"
  # apt notices no change within the same second.
  rm -rf cache/apt
}

# Publishes the directory "tree" as a package.
add_package() { # <archive> <suite> <name> <version> <control field>…
  local deb=unsigned/$1/$2-$3.deb index=unsigned/$1/dists/$2/main/binary-amd64 hash
  mkdir -p tree/DEBIAN
  printf '%s\n' "Package: $3" "Version: $4" 'Architecture: amd64' 'Maintainer: test' 'Description: test' "${@:5}" >tree/DEBIAN/control
  dpkg-deb --root-owner-group -Znone --build tree "$deb" >/dev/null
  hash=$(sha256sum <"$deb")
  printf '%s\n' "$(<tree/DEBIAN/control)" "Filename: $2-$3.deb" "Size: $(stat -c %s "$deb")" "SHA256: ${hash%% *}" '' \
    >"$index/$3.entry"
  cat "$index"/*.entry >"$index/Packages"
  rm -r tree
  suite "$1" "$2"
}

add_wg() { # <archive> <suite> <version>
  mkdir -p tree/usr/{bin,share/doc/wireguard-tools}
  echo "$3" | tee tree/usr/bin/wg >tree/usr/share/doc/wireguard-tools/copyright
  add_package "$1" "$2" wireguard-tools "$3" 'Source: wireguard'
}

add_qemu() { # <suite> <version> [<archive>]
  local libraries=tree/usr/lib/x86_64-linux-gnu
  mkdir -p tree/usr/share/{OVMF,ovmf,qemu,doc} $libraries/{swtpm,qemu}
  echo data | tee tree/usr/share/{qemu/OVMF,OVMF/OVMF_{CODE_4M,CODE_4M.secboot,VARS_4M.ms}}.fd >$libraries/swtpm/library
  printf '%s\n' '#!/bin/sh' "echo QEMU emulator version $2" >$libraries/ld-linux-x86-64.so.2
  chmod +x $libraries/ld-*
  add_package "${3:-debian}" "$1" qemu-system-x86 "1:$2" 'Source: qemu' 'Provides: qemu-utils, ovmf, swtpm'
  mkdir -p $libraries/qemu
  echo driver | tee $libraries/qemu/block-rbd.so >$libraries/qemu/block-blkio.so
  add_package "${3:-debian}" "$1" qemu-block-extra "1:$2" 'Source: qemu'
}

for name in $debian_suites; do suite debian "$name"; done
suite debian-security "$debian_release-security"
suite snapshot "$debian_release-backports"

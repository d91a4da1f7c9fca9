#!/usr/bin/env bash
# Makes the Debian package of a released version from its own parts, and from those that have not changed since.
#
# usage: released-package.sh RELEASED STAGE DEB      STAGE is what `belay package` has made its packages of
set -euo pipefail
released=$1
tree=$3.tree
home=$tree/usr/lib/belay
cp -al "$2" "$tree"
rm -rf "$home"/{belay,parts,version,speaks,qemu/build} "$home"/*.aot "$home"/lib/belay-*
cp "$released"/jars/* "$home/lib/"
cp "$released"/package/{belay,parts} "$home/"
mkdir "$tree/DEBIAN"
cp "$released"/package/{control,conffiles,postinst,postrm,prerm} "$tree/DEBIAN/"
sed -i -e 's/@VERSION@/0.1.0~snapshot202611010000/' -e 's/@LIBC@/2.34/' -e 's/@SIZE@/1/' "$tree/DEBIAN/control"
chmod 755 "$home/belay" "$tree"/DEBIAN/p*
dpkg-deb --root-owner-group -Zzstd -z1 --build "$tree" "$3"
rm -rf "$tree"

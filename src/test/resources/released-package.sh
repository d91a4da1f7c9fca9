#!/usr/bin/env bash
# Makes the Debian package of the last release from its own parts, and from those that have not changed since.
#
# usage: released-package.sh RELEASED STAGE DEB      STAGE is what `belay package` has made its packages of
set -euo pipefail
released=$1
tree=$3.tree
home=$tree/usr/lib/belay
version=0.2.0~snapshot202612260000
cp -al "$2" "$tree"
rm -rf "$home"/{belay,belay-seek.so,parts,version,speaks} "$home"/*.aot "$home"/lib/belay-*
mkdir "$home/dist" "$tree/DEBIAN"
mv "$home"/{clock.so,java,leash,lib,qemu} "$home/dist/"
cp "$released"/jars/* "$home/dist/lib/"
cp "$released"/package/{belay,parts} "$home/dist/"
cp "$released/package/front" "$home/belay"
echo "$version" >"$home/dist/version"
echo 2 >"$home/dist/speaks"
cp "$released"/package/{control,conffiles,postinst,postrm,preinst,prerm} "$tree/DEBIAN/"
sed -i -e "s/@VERSION@/$version/" -e 's/@LIBC@/2.34/' -e 's/@SIZE@/1/' "$tree/DEBIAN/control"
chmod 755 "$home/belay" "$home/dist/belay" "$tree"/DEBIAN/p*
dpkg-deb --root-owner-group -Zzstd -z1 --build "$tree" "$3"
rm -rf "$tree"

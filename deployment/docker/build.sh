#!/usr/bin/env bash
# Makes Belay's Docker image of the folder that `./belay package` has staged, without any other image: its system is
# Debian's smallest. For `docker load` elsewhere, the image is a file, too.
#
# usage: build.sh DIR        DIR/stage is the folder
#        build.sh --system   only fetches that system, which later images take
set -euo pipefail
[ "$1" = --system ] || packages=$(cd "$1" && pwd -P)
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd -P)
# shellcheck source-path=SCRIPTDIR source=../setup/lib.sh
. "$here/../setup/lib.sh"

system=$belay_cache/image-system-1.tar # the number counts changes to this recipe
version=$(sed -n 's|^ *<revision>\(.*\)</revision>|\1|p' "$here/../../pom.xml")
image=belay:${version,,}
file=belay-$version-docker.tar.gz

# What a node and its scripts call besides QEMU, which is staged.
programs=iproute2,nftables,socat

make_system() {
  local mirror keys root=$belay_staging/root
  mirror=$(debian_mirror)
  keys=$(debian_keyring)
  debootstrap --variant=minbase --include="$programs" --keyring="$keys" "$debian_release" "$root" "$mirror"
  rm -rf "$root"/var/{cache,lib}/apt/* "$root"/var/lib/apt/lists "$root"/var/log/* \
    "$root"/usr/share/{man,info,locale,lintian,bug}/* "$root"/usr/share/zoneinfo
  find "$root/usr/share/doc" -type f ! -name copyright -delete
  mkdir -p "$root"/var/{cache,lib}/apt/{archives,lists}/partial
  : >"$root/etc/hostname"
  tar -C "$root" --numeric-owner --xattrs -cf "$belay_staging/system.tar" .
  mv "$belay_staging/system.tar" "$system"
}

# The files' times are kept: Java's caches know them. On a busy machine a node takes minutes to start. The first good
# answer to the health check ends the start period, and until then Docker counts no bad one.
make_image() {
  local tree=$belay_staging/image
  mkdir "$tree"
  tar -C "$tree" -xf "$system"
  cp -a "$packages/stage/." "$tree/"
  mkdir "$tree/usr/lib/belay/docker"
  install -m 755 "$here"/{belay-init,systemctl,health,fence-container,power,what-next} "$tree/usr/lib/belay/docker/"
  install -m 644 "$here"/{hello.yaml,belay-container.service} "$here/../systemd/belay-docker-firewall.service" \
    "$tree/usr/lib/belay/docker/"
  tar -C "$tree" --numeric-owner -c . | docker import \
    --change 'ENTRYPOINT ["/usr/lib/belay/docker/belay-init"]' \
    --change 'ENV PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin' \
    --change 'VOLUME /var/lib/belay' \
    --change 'HEALTHCHECK --interval=5s --timeout=5s --start-period=10m CMD /usr/lib/belay/docker/health' \
    --change "LABEL org.opencontainers.image.title=Belay org.opencontainers.image.version=$version" \
    - "$image"
  docker tag "$image" belay:latest
}

save() {
  docker save "$image" belay:latest | gzip -1 >"$packages/$file.new"
  mv "$packages/$file.new" "$packages/$file"
}

need_system() {
  [ ! -e "$system" ] || return 0
  "$here/../setup/packages.sh" debootstrap
  lock image
  [ -e "$system" ] || quietly "fetching a minimal Debian system for the image" "$belay_cache/image.log" make_system
}

staging
need_system
[ "$1" != --system ] || exit 0
quietly "building the image $image" "$packages/image.log" make_image
quietly "saving it as $file" "$packages/image.log" save
echo "$packages/$file"

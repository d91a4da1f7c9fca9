# shellcheck shell=bash
# Sourced by the launcher for `./belay package`: makes one folder with all that a node needs, and of it a Debian
# package, an archive and a Docker image. Everything is built here; nothing is when it is installed.

package_help() {
  cat <<'HELP'
usage: ./belay package [--out DIR] [--only deb,archive,image,ceph]

Build self-contained packages from this checkout. Installing them needs no network or compiler.

  deb       belay_VERSION_amd64.deb, for Debian 12 or newer and derivatives
  archive   belay-VERSION-linux-x86_64.tar.xz, for other distributions; runs from any directory
  image     a Docker image, if Docker is running. BELAY_BASE_IMAGE names another Debian 13 image to build on
  ceph      belay-ceph_VERSION_amd64.deb, the optional libraries for Ceph disks; built only if named
  stage     nothing but the staged files

  --out DIR     Output directory. Default: target/packages. The files for all formats are staged in DIR/stage
  --only LIST   Build only these formats (comma-separated)
HELP
}

package_options() { # <words of the user…>
  local form
  packages=$root/target/packages
  package_forms=deb,archive,image
  while [ $# -gt 0 ]; do
    case $1 in
      --help | -h)
        package_help
        exit
        ;;
      --out=* | --only=*) set -- "${1%%=*}" "${1#*=}" "${@:2}" && continue ;;
      --out | --only)
        [ -n "${2:-}" ] || package_misused "$1 needs a value"
        if [ "$1" = --out ]; then packages=$2; else package_forms=$2; fi
        shift 2
        ;;
      *) package_misused "Unknown option '$1'" ;;
    esac
  done
  for form in ${package_forms//,/ }; do
    case $form in
      deb | archive | image | stage | ceph) ;;
      *) package_misused "Unknown format '$form'" ;;
    esac
  done
}

package_misused() { # <what is wrong>
  printf "belay: %s.\n       See: ./belay package --help\n" "$1" >&2
  exit 2
}

wanted() { [[ ,$package_forms, = *,$1,* ]]; }

# --- The files -----------------------------------------------------------------------------------------

# What jdeps finds, without two that only classes which Belay never loads ask for: java.desktop (26 MB), which is for
# beans, and java.compiler.
java_modules=java.naming,java.net.http,java.sql,jdk.jfr,jdk.management,jdk.unsupported

# Java searches the class path for each listed security provider that the runtime lacks, which loads all of Bouncy Castle.
list_bundled_providers() { # <java.security>
  local provider number=0
  sed -i '/^security\.provider\.[0-9]/d' "$1"
  for provider in SUN SunRsaSign SunEC SunJSSE SunJCE SunSASL JdkLDAP; do
    echo "security.provider.$((++number))=$provider"
  done >>"$1"
}

make_java() {
  local source=()
  if [ ! -d "$JAVA_HOME/jmods" ] && ! "$JAVA_HOME/bin/jlink" --help | grep -q 'run-time image enabled'; then
    fetch_modules
    source=(--module-path "$packages/.jdk/usr/lib/jvm/java-25-openjdk-amd64/jmods")
  fi
  "$JAVA_HOME/bin/jlink" "${source[@]}" --add-modules "$java_modules" --strip-java-debug-attributes --no-header-files --no-man-pages \
    --output "$home/java"
  rm -rf "$packages/.jdk"
  list_bundled_providers "$home/java/conf/security/java.security"
  "$home/java/bin/java" -version || {
    # Debian 13's, fetched for an older system, needs a newer libc than that has.
    echo "The runtime built from $JAVA_HOME does not run on this system. Install another JDK 25 and set JAVA_HOME."
    return 1
  }
}

# What setup/jdk.sh leaves out of the JDK that it fetches.
fetch_modules() {
  lock debian
  debian_update
  mkdir -p "$packages/.jdk"
  cd "$packages/.jdk"
  private_apt download openjdk-25-jdk-headless
  dpkg-deb -x openjdk-*.deb .
}

make_clock() {
  gcc -shared -fPIC -O2 -o "$home/clock.so" "$root/deployment/src/main/resources/dev/belay/lab/clock.c" -ldl
}

# With wg inside, an offline installation can encrypt.
add_wg() {
  local wg
  wg=$("$root/deployment/setup/wg.sh")
  cp "$wg"/{wg.bin,copyright,packages.txt} "$home/tools/"
  install -m 755 "$root/deployment/package/wg" "$home/tools/"
  "$home/tools/wg" --version
}

copy_parts() {
  local qemu leash guest rescue
  qemu=$("$root/deployment/setup/qemu.sh" --private)
  leash=$("$root/deployment/leash/build.sh")
  guest=$("$root/deployment/guest/build.sh")
  rescue=$("$root/deployment/guest/rescue.sh")
  mkdir -p "$home"/{guest,rescue,tools}
  cp "$rescue"/{vmlinuz,initrd,packages.txt} "$home/rescue/"
  cp -a "${qemu%/bin/*}" "$home/qemu"
  name_qemu >"$home/qemu/build"
  cp "$leash" "$home/leash"
  installed_packages / libc6-dev >"$home/packages.txt" # linked into the watchdog
  cp "${leash%/*}"/belay-{*.so,links} "$home/"
  cp "$guest"/{vmlinux,vmlinuz,initrd,packages.txt} "$home/guest/"
  sed "s|/opt/belay|/usr/lib/belay|g" "$root/deployment/package/vm.yaml" >"$home/guest/vm.yaml"
  cp -r "$root/target/lib" "$home/lib"
  install -m 755 "$root/belay" "$root/deployment/package/make-token" "$home/"
  install -m 644 "$root/deployment/package/parts" "$home/"
}

# Tells one build from another, also of the same version: each has a folder of its own where it is installed.
name_qemu() {
  cd "$home/qemu"
  qemu_version bin/qemu-img | tr '\n' -
  find . -type f ! -name build -print0 | LC_ALL=C sort -z | xargs -0 sha256sum | sha256sum | cut -c 1-12
}

# The packages have these too, because their nodes may have to fence a container.
add_docker_files() {
  local source=$root/deployment/docker
  install -D -m 755 -t "$home/docker" "$source"/{belay-init,systemctl,health,fence-container,power,what-next}
  install -m 644 -t "$home/docker" "$source"/{fence-protocol.sh,hello.yaml,belay-container.service} \
    "$root/deployment/systemd/belay-docker-firewall.service"
}

# What belongs into other folders than Belay's own.
add_system_files() {
  local share=$stage/usr/share units=$stage/usr/lib/systemd/system
  mkdir -p "$share"/{man/man1,bash-completion/completions,doc} "$units/docker.service.wants" "$stage/usr/bin" "$stage/etc/belay"
  # Beside the program: where packages are installed without documents, hints still lead somewhere.
  "$root/deployment/package/manual.sh" "$home/docs"
  install -m 644 "$root/deployment/package/copyright" "$home/docs/"
  install -m 644 "$root/LICENSE" "$home/"
  ln -s ../../lib/belay/docs "$share/doc/belay"
  ln -s ../lib/belay/belay "$stage/usr/bin/belay"
  "$JAVA_HOME/bin/java" -cp "$home/lib/*" dev.belay.Pages "$packages"
  mv "$packages/belay.bash" "$share/bash-completion/completions/belay"
  gzip -9n <"$packages/belay.1" >"$share/man/man1/belay.1.gz"
  rm "$packages/belay.1"
  add_docker_files
  add_units /usr/lib/belay "$units" "$home/docs"
  # Docker may come years later, and VMs must not fall silent then: nobody has to enable this one.
  ln -s ../belay-docker-firewall.service "$units/docker.service.wants/"
  cp "$root/deployment/package/belay.conf.example" "$stage/etc/belay/"
  install -D -m 644 "$root/deployment/package/needrestart.conf" "$stage/etc/needrestart/conf.d/belay.conf"
}

# The checkout's, for a copy that is installed somewhere.
add_units() { # <where it is installed> <folder for the units>…
  local unit folder
  for unit in "$root"/deployment/systemd/*.service; do
    for folder in "${@:2}"; do
      rm -f "$folder/${unit##*/}" # which may be a hard link to another copy's
      sed -e 's|/opt/belay/deployment/package|/opt/belay|' -e "s|/opt/belay|$1|g" "$unit" >"$folder/${unit##*/}"
    done
  done
}

# The caches hold the sizes and times of the jars and of Java, and packages know whole seconds only.
settle_times() { find "$stage" -exec touch -h -d "@$package_time" {} +; }

train() {
  # Java does not check whether the code in a cache is for this processor; there may be older ones. So there is none.
  export JAVA_TOOL_OPTIONS="-XX:+UnlockDiagnosticVMOptions -XX:+IgnoreUnrecognizedVMOptions -XX:-AOTAdapterCaching"
  # In a network of its own, if that is allowed: its ports are then free.
  if unshare --net true 2>/dev/null; then
    JAVA_HOME=$home/java unshare --net sh -c 'ip link set lo up && exec "$@"' - "$root/deployment/setup/aot.sh" "$home/lib"
  else
    JAVA_HOME=$home/java "$root/deployment/setup/aot.sh" "$home/lib"
  fi
  [ -s "$home/belay.aot" ] && [ -s "$home/command.aot" ]
}

make_stage() {
  [ ! -e "$stage" ] || [ -e "$home" ] || die "$stage already exists and was not created by Belay: choose another directory with --out"
  rm -rf "$stage"
  mkdir -p "$home"
  copy_parts
  quietly "adding wg" "$log" add_wg
  quietly "building a minimal Java runtime" "$log" make_java
  quietly "compiling the lab's clock" "$log" make_clock
  quietly "writing man page and completion" "$log" add_system_files
  echo "$deb_version" >"$home/version"
  sed -n 's/.* int NEWEST = \([0-9]*\);/\1/p' "$root/actors/src/main/java/dev/belay/cluster/version/ClusterVersion.java" >"$home/speaks"
  [ -s "$home/speaks" ] || die "cannot find NEWEST in ClusterVersion.java"
  quietly "writing the SBOM" "$log" "$root/deployment/package/sbom.sh" "$home"
  chmod -R u+rwX,go+rX,go-w "$stage"
  settle_times
  quietly "building the Java AOT caches" "$log" train
  settle_times
}

# --- The packages --------------------------------------------------------------------------------------

# The oldest libc that has all that its programs ask for. Those of the guest and QEMU bring their own.
needed_libc() {
  find "$home/java" "$home/clock.so" -type f \( -name '*.so' -o -name java \) -exec grep -aohE 'GLIBC_2\.[0-9]+' {} + |
    sort -uV | sed -n '$s/GLIBC_//p'
}

# What runs is in a folder that dpkg may replace at any time: postinst has a copy of it for each version, as links.
# What people and VMs name stays where it always was.
set_apart() { # <Belay's folder>
  local part
  mkdir "$1/dist"
  for part in belay belay.aot belay-links clock.so command.aot java leash lib parts qemu rescue speaks tools version; do mv "$1/$part" "$1/dist/"; done
  mv "$1"/belay-*.so "$1/dist/"
  install -m 755 "$root/deployment/package/front" "$1/belay"
}

make_deb() {
  local tree=$packages/.deb
  rm -rf "$tree"
  cp -al "$stage" "$tree"
  set_apart "$tree/usr/lib/belay"
  mkdir "$tree/DEBIAN"
  cp "$root"/deployment/package/debian/* "$tree/DEBIAN/"
  sed -i -e "s/@VERSION@/$deb_version/" -e "s/@LIBC@/$(needed_libc)/" \
    -e "s/@SIZE@/$(du -sk --exclude=DEBIAN "$tree" | cut -f 1)/" "$tree/DEBIAN/control"
  chmod 755 "$tree"/DEBIAN/p*
  # zstd: unpacked in a second, where xz takes ten. BELAY_PACKAGE_LEVEL is for tests, which pack once and unpack once.
  dpkg-deb --root-owner-group -Zzstd -z"${BELAY_PACKAGE_LEVEL:-15}" --build "$tree" "$packages/$deb.new"
  rm -f "$packages"/belay_*~snapshot*_amd64.deb
  mv "$packages/$deb.new" "$packages/$deb"
  rm -rf "$tree"
}

make_ceph_deb() { # <file>
  local tree=$packages/.ceph ceph
  ceph=$("$root/deployment/ceph/build.sh")
  rm -rf "$tree"
  mkdir -p "$tree"/{DEBIAN,usr/lib}
  cp -r "$ceph" "$tree/usr/lib/belay-ceph"
  chmod -R u+rwX,go+rX,go-w "$tree"
  sed -e "s/@VERSION@/$deb_version/" -e "s/@SIZE@/$(du -sk "$tree/usr" | cut -f 1)/" "$root/deployment/ceph/control" >"$tree/DEBIAN/control"
  dpkg-deb --root-owner-group -Zzstd -z"${BELAY_PACKAGE_LEVEL:-15}" --build "$tree" "$1.new"
  rm -f "$packages"/belay-ceph_*~snapshot*_amd64.deb
  mv "$1.new" "$1"
  rm -rf "$tree"
}

# All in one folder, whose units and example of a VM are for /opt/belay.
make_archive() {
  local tree=$packages/.archive name=belay-$version
  rm -rf "$tree"
  mkdir "$tree"
  cp -al "$home" "$tree/$name"
  cp -al "$stage/usr/share" "$stage/etc/belay/belay.conf.example" "$tree/$name/"
  rm -r "$tree/$name/share/doc"
  cp "$root/deployment/package/needrestart.conf" "$tree/$name/"
  add_units /opt/belay "$tree/$name" "$tree/$name/docs"
  cp --remove-destination "$root/deployment/package/vm.yaml" "$tree/$name/guest/"
  tar -C "$tree" --owner=0 --group=0 --numeric-owner --sort=name -c "$name" | xz -T0 -6 >"$packages/$archive.new"
  mv "$packages/$archive.new" "$packages/$archive"
  rm -rf "$tree"
}

# --- All of it -----------------------------------------------------------------------------------------

make_packages() {
  local stage home version deb_version package_time deb archive log
  version=$(sed -n 's|^ *<revision>\(.*\)</revision>|\1|p' "$root/pom.xml")
  package_time=$(date +%s)
  # Each snapshot is newer than the last one, and older than the release that it becomes.
  deb_version=${version/-SNAPSHOT/\~snapshot$(date -u -d "@$package_time" +%Y%m%d%H%M)}
  deb=belay_${deb_version}_amd64.deb
  archive=belay-$version-linux-x86_64.tar.xz
  umask 022
  mkdir -p "$packages"
  packages=$(cd "$packages" && pwd -P)
  log=$packages/package.log
  stage=$packages/stage
  home=$stage/usr/lib/belay
  if wanted ceph; then
    quietly "building belay-ceph" "$log" make_ceph_deb "$packages/belay-ceph_${deb#belay_}"
    echo "$packages/belay-ceph_${deb#belay_}"
    [ "$package_forms" != ceph ] || return 0
  fi
  make_stage
  if wanted deb; then
    quietly "building $deb" "$log" make_deb
    echo "$packages/$deb"
  fi
  if wanted archive; then
    quietly "building $archive" "$log" make_archive
    echo "$packages/$archive"
  fi
  if wanted image; then make_image; fi
}

# The Dockerfile's default if it can be pulled, or else one from debootstrap.
base_image() {
  local image
  image=$(sed -n 's/^ARG BASE_IMAGE=//p' "$root/Dockerfile")
  if docker image inspect "$image" >/dev/null 2>&1 || docker pull "$image" >&2; then
    echo "$image"
  else
    "$root/deployment/docker/base-image.sh"
  fi
}

save_image() { # <image> <file>
  docker save "$1" belay:latest | gzip -1 >"$2.new"
  mv "$2.new" "$2"
}

make_image() {
  local base image=belay:${version,,} file=$packages/belay-$version-docker.tar.gz
  if ! docker info >/dev/null 2>&1; then
    say "skipping the Docker image because Docker is not reachable"
    return
  fi
  base=${BELAY_BASE_IMAGE:-$(base_image)}
  # --no-cache takes Debian's security updates.
  quietly "building the image $image" "$log" docker build --no-cache --file "$root/Dockerfile" --target staged \
    --build-arg "BASE_IMAGE=$base" --network "${BELAY_BUILD_NETWORK:-default}" \
    --label "org.opencontainers.image.version=$version" --tag "$image" --tag belay:latest "$stage"
  quietly "saving it as ${file##*/}" "$log" save_image "$image" "$file"
  echo "$file"
}

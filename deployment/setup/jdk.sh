#!/usr/bin/env bash
# Prints the home of a JDK: JAVA_HOME if it is new enough, an installed one of the tested version, or else Debian's, fetched
# into the cache.
#
# usage: jdk.sh [--refresh]
set -euo pipefail
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

needed=$(tested_series jdk)
recipe=jdk-$needed-2 # the last number counts changes to this recipe
packages=("openjdk-$needed-jdk-headless" patchelf)

is_usable() { # <home>
  [ -x "$1/bin/javac" ] && [ -r "$1/release" ] && at_least "$(jdk_version "$1")" "$needed"
}

installed_jdk() {
  local home javac untested=
  if is_usable "${JAVA_HOME:-/none}"; then
    echo "$JAVA_HOME"
    return
  fi
  javac=$(command -v javac) && javac=$(readlink -f "$javac")
  for home in /usr/lib/jvm/*"$needed"* /usr/lib/jvm/* "${javac%/bin/javac}"; do
    is_usable "$home" || continue
    if is_tested jdk "$(jdk_version "$home")"; then
      echo "$home"
      return
    fi
    untested=$home
  done
  # An untested version is used only where no other can be fetched.
  [ -n "$untested" ] && ! command -v apt-get >/dev/null && echo "$untested"
}

resolve() { debian_resolve "$debian_release" "${packages[@]}"; }

# Debian keeps a JDK's settings under /etc; here they belong into its own folder. The certificates stay the
# system's: Maven's package brings them.
settle() {
  local home=$1 link target
  find "$home" -type l -lname '/etc/java-*' | while read -r link; do
    target=$belay_staging$(readlink "$link")
    rm "$link"
    cp -rL "$target" "$link"
  done
  rm -rf "$home/jmods" # 350 MB that only jlink would read
}

# Gives the JDK's programs the libc that it was built with when the system's is too old for it: their own
# loader and its libraries beside them. (Running java *through* the loader, as for QEMU, would not do: it
# looks for its home at /proc/self/exe.)
bind() { # <home> <its final path>
  local home=$1 private=$2 libraries=usr/lib/x86_64-linux-gnu program
  "$home/bin/java" -version 2>/dev/null && return
  mkdir "$home/libc"
  cp -a "$belay_staging/$libraries"/*.so* "$home/libc/"
  for program in "$home"/bin/* "$home"/lib/jspawnhelper; do
    "$belay_staging/$libraries/ld-linux-x86-64.so.2" --library-path "$belay_staging/$libraries" \
      "$belay_staging/usr/bin/patchelf" --set-interpreter "$private/libc/ld-linux-x86-64.so.2" \
      --force-rpath --set-rpath "$private/libc:$private/lib" "$program"
  done
}

fetch() {
  local name private home=$belay_staging/usr/lib/jvm/java-$needed-openjdk-amd64
  command -v apt-get >/dev/null || die "please install JDK $needed and set JAVA_HOME"
  debian_closure "$belay_staging" "$debian_release" "${packages[@]}"
  cp "$belay_staging/packages.txt" "$home/"
  name=jdk-$(jdk_version "$home")
  private=$(cache_path "$home" "$name")
  if [ ! -d "$private" ]; then
    settle "$home"
    bind "$home" "$private"
    # It runs only from its final path, and must not become current unless it does.
    publish "$home" "$private"
    "$private/bin/java" -version || {
      rm -rf "$private"
      die "please install JDK $needed and set JAVA_HOME (Debian's JDK does not run on this system)"
    }
  fi
  make_current "$private" "$name"
}

# Packages bundle a runtime from the installed JDK, which only its owner can update.
warn_if_outdated() { # <home>
  local version newest
  debian_update
  version=$(jdk_version "$1")
  newest=$(resolve | sed -n "s/^${packages[0]} \([0-9.]*\).*/\1/p")
  at_least "$version" "$newest" ||
    warn "$1 is JDK $version and may lack the security fixes of $newest. Update it, or set JAVA_HOME"
}

main() {
  local home
  if [ "${1:-}" != --refresh ]; then
    home=$(installed_jdk) || home=$(cached "$recipe" "JDK $needed (420 MB)")
    warn_if_untested jdk "$(jdk_version "$home")"
    echo "$home"
  elif home=$(installed_jdk); then
    lock debian
    quietly "checking the JDK for updates" "$belay_cache/jdk.log" warn_if_outdated "$home"
  else
    cached "$recipe" "the JDK" --refresh
  fi
}

main "$@"

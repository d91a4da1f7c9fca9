# shellcheck shell=bash disable=SC2154 # lib.sh sets the variables.
# Unpacks Debian's packages without installing them. Sourced by lib.sh.
#
# A private apt keeps its state in the cache and needs no root. It considers nothing installed, so it resolves all
# dependencies. Hold the lock "debian" while using it.

debian_release=trixie
debian_suites="$debian_release $debian_release-updates $debian_release-backports"
debian_apt=$belay_cache/apt
# Ubuntu lacks these keys. The file concatenates debian-archive-{bookworm,trixie}-{automatic,security-automatic,stable}.gpg
# from the package debian-archive-keyring. To list them: gpg --show-keys debian-keys.gpg
debian_keys=$belay_setup/debian-keys.gpg

# Prints a keyring for debootstrap or mmdebstrap. The machine's is preferred, because mmdebstrap reads it as a user who
# may have no access to the checkout.
debian_keyring() {
  local extension prefix=/usr/share/keyrings/debian-archive
  for extension in gpg pgp; do
    if [ -r "$prefix-$debian_release-stable.$extension" ]; then
      echo "$prefix-keyring.$extension"
      return
    fi
  done
  echo "$debian_keys"
}

private_apt() { # <apt-get argument>…
  apt-get -q -y -c "$belay_setup/apt.conf" \
    -o Dir::State="$debian_apt/state" -o Dir::State::status="$debian_apt/status" \
    -o Dir::Cache="$debian_apt/cache" -o Dir::Etc::sourcelist="$debian_apt/sources.list" \
    -o Dir::Etc::sourceparts=- -o Dir::Etc::preferences="${debian_pins:-/dev/null}" -o Dir::Etc::preferencesparts=/dev/null \
    -o Dir::Log="$debian_apt" -o APT::Sandbox::User="$(id -un)" -o APT::Architecture=amd64 -o APT::Architectures=amd64 "$@"
}

# Updates the package lists of $debian_suites and of their security suites.
debian_update() {
  local mirror security suite report=warn entry="deb [signed-by=$debian_apt/keys.gpg]"
  [ -z "${debian_requires_security:-}" ] || report=die
  command -v apt-get >/dev/null || die "cannot fetch Debian packages: apt-get was not found"
  [ "$(uname -m)" = x86_64 ] || die "only x86_64 is supported, but this machine is $(uname -m)"
  mirror=$(debian_mirror) || exit
  security=$(debian_security_mirror "$mirror") ||
    $report "Debian's security archive is not reachable, so downloads may lack fixes. Set BELAY_DEBIAN_SECURITY_MIRROR to its URL"
  mkdir -p "$debian_apt"/state/lists/partial "$debian_apt"/cache/archives/partial
  : >"$debian_apt/status"
  install -m 644 "$debian_keys" "$debian_apt/keys.gpg"
  for suite in $debian_suites; do
    echo "$entry $mirror $suite main"
    [[ -z $security || $suite = *-* ]] || echo "$entry $security $suite-security main"
  done >"$debian_apt/sources.list"
  [ -z "${debian_snapshot:-}" ] ||
    echo "${entry%]} check-valid-until=no] $debian_snapshot $debian_release-backports main" >>"$debian_apt/sources.list"
  private_apt -o APT::Update::Error-Mode=any update
}

# With a plain "-t trixie", apt would prefer the release's packages to their security updates.
suite_apt() { # <suite> <apt-get argument>…
  private_apt -t "/^$1(-security|-updates)?\$/" "${@:2}"
}

# Prints the name and version of each package that debian_closure would unpack.
debian_resolve() { # <suite> <package>…
  suite_apt "$1" install --simulate "${@:2}" | awk '$1 == "Inst" { print $2, substr($3, 2) }'
}

# The columns of packages.txt. Two more follow: the distribution and its release.
# shellcheck disable=SC2016 # These are dpkg's placeholders.
package_columns='${Package} ${Version} ${Architecture} ${source:Package} ${source:Version}'

# Prints packages.txt for an installed system.
installed_packages() { # <root> [<package>…]
  local system
  # shellcheck source=/dev/null
  system=$(. "$1/usr/lib/os-release" && echo "$ID ${VERSION_CODENAME:-}")
  dpkg-query --admindir="$1/var/lib/dpkg" --show --showformat="$package_columns $system\n" "${@:2}"
}

unpack_debs() { # <directory> <suite> <file>…
  local deb
  mkdir -p "$1"
  for deb in "${@:3}"; do
    dpkg-deb -x "$deb" "$1"
    dpkg-deb --show --showformat="$package_columns debian ${2%%-*}\n" "$deb" >>"$1/packages.txt"
  done
  LC_ALL=C sort -u -o "$1/packages.txt" "$1/packages.txt"
}

unpack_downloads() { # <directory> <suite> <apt-get argument>…
  local archives=$debian_apt/cache/archives
  rm -f "$archives"/*.deb
  (cd "$archives" && suite_apt "${@:2}")
  unpack_debs "$1" "$2" "$archives"/*.deb
  rm -f "$archives"/*.deb
}

# Unpacks packages with all their dependencies, including libc, and lists them in <directory>/packages.txt.
debian_closure() { # <directory> <suite> <package>…
  debian_update
  unpack_downloads "$1" "$2" install --download-only "${@:3}"
}

# Like debian_closure, but without dependencies. Call debian_update first.
debian_unpack() { # <directory> <suite> <package>…
  unpack_downloads "$1" "$2" download "${@:3}"
}

# shellcheck shell=bash disable=SC2154 # lib.sh and debian.sh set the variables.
# Finds Debian's archives. Sourced by lib.sh.

# Prints the URLs in this machine's apt sources that may be Debian's. Works before the first apt-get update.
configured_mirrors() { # <suffix of the suite>
  local suite component uri
  # shellcheck disable=SC2016 # These are apt's placeholders.
  apt-get indextargets --no-release-info --format '$(RELEASE) $(COMPONENT) $(REPO_URI)' 2>/dev/null |
    while read -r suite component uri; do
      [[ $component = main && $suite =~ ^(bookworm|trixie|forky|duke|sid|testing|(old|oldold|un)?stable)$1$ ]] || continue
      uri=${uri%/}
      case $uri in
        mirror+file:*) cat "${uri#mirror+file:}" && echo ;;
        *) echo "$uri" ;;
      esac
    done | awk '$1 ~ /^(https?|file):/ && !seen[$1]++ { print $1 }'
}

debootstrap_mirror() {
  "$belay_setup/packages.sh" --only debootstrap || return
  sed -n 's/^DEF_MIRROR="\(.*\)"$/\1/p' "$(PATH=$PATH:/usr/sbin:/sbin command -v debootstrap)"
}

# Prints the first of the URLs that has this suite. Third-party repositories look just like mirrors in apt's sources.
first_mirror_with() { # <suite> <URLs, one per line>
  local url directory status=1
  directory=$(mktemp -d)
  while read -r url; do
    url=${url%/}
    rm -f "$directory/release"
    if [ -n "$url" ] && /usr/lib/apt/apt-helper -o APT::Sandbox::User="$(id -un)" download-file \
      "${url/#file:/copy:}/dists/$1/InRelease" "$directory/release" </dev/null >/dev/null 2>&1 &&
      grep -q '^Origin: Debian' "$directory/release"; then
      echo "$url"
      status=0
      break
    fi
  done <<<"$2"
  rm -rf "$directory"
  return $status
}

# Prints a plain URL, which debootstrap accepts too.
debian_mirror() {
  local suite=$debian_release-backports
  if [ -n "${BELAY_DEBIAN_MIRROR:-}" ]; then
    echo "${BELAY_DEBIAN_MIRROR%/}"
  else
    first_mirror_with "$suite" "$(configured_mirrors '')" || first_mirror_with "$suite" "$(debootstrap_mirror)" ||
      die "cannot fetch Debian's $suite from this machine's apt sources or from debootstrap's default mirror." \
        "Check the network, or set BELAY_DEBIAN_MIRROR to a mirror URL"
  fi
}

# Fails if no security archive is reachable.
debian_security_mirror() { # <URL of the main mirror>
  if [ -n "${BELAY_DEBIAN_SECURITY_MIRROR:-}" ]; then
    echo "${BELAY_DEBIAN_SECURITY_MIRROR%/}"
  else
    first_mirror_with "$debian_release-security" "$(configured_mirrors -security)"$'\n'"$1-security"
  fi
}

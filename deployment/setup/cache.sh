# shellcheck shell=bash disable=SC2154 # lib.sh sets the variables.
# Keeps downloads in the cache and refreshes them. Sourced by lib.sh.
#
# Each copy has its own directory, which is never changed or deleted, because VMs and nodes may be running from it. The
# symlink current/RECIPE points to the newest one. A script that calls `cached` defines two functions:
#
#   fetch     builds a directory with a packages.txt in $belay_staging, and passes it to `make_current`
#   resolve   prints the name and version of each package that `fetch` would download now

# Prints the directory of the current copy, and fetches one if there is none.
#   --found     only prints an existing copy
#   --refresh   only replaces an existing copy whose packages are outdated, and prints nothing
cached() { # <recipe> <description> [--found | --refresh]
  local current=$belay_cache/current/$1 log=$belay_cache/${1%%-*}.log
  if [ ! -d "$current" ]; then
    [[ ${3:-} != --found && ${3:-} != --refresh ]] || return 0
    lock debian
    staging
    [ -d "$current" ] || quietly "fetching $2" "$log" fetch
    rm -rf "$belay_staging" # Bash may skip the EXIT trap in a command substitution.
  elif [ "${3:-}" = --refresh ]; then
    # Without the security archive, a refresh would undo fixes.
    # shellcheck disable=SC2034 # debian_update reads it.
    local debian_requires_security=yes
    lock debian
    staging
    quietly "checking $2 for updates" "$log" list_outdated "$belay_staging/outdated"
    [ ! -s "$belay_staging/outdated" ] || quietly "updating $(paste -sd ' ' "$belay_staging/outdated")" "$log" fetch
    return
  fi
  readlink -f "$current"
}

list_outdated() { # <output file>
  debian_update
  resolve >"$1.available"
  awk 'FILENAME == ARGV[1] { available[$1] = $2; next } available[$1] != $2 "" { print $1 }' \
    "$1.available" "$current/packages.txt" >"$1"
}

# Prints where make_current will put a directory.
cache_path() { # <directory> <name>
  echo "$belay_cache/$2-$(cat "$1/packages.txt" - <<<"${current##*/}" | sha256sum | cut -c 1-12)"
}

make_current() { # <directory> <name>
  local path
  path=$(cache_path "$@")
  chmod 755 "$1"
  [ -d "$path" ] || mv -T "$1" "$path"
  mkdir -p "${current%/*}"
  ln -sfn "../${path##*/}" "$current.new"
  mv -T "$current.new" "$current"
}

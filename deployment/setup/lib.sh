# shellcheck shell=bash
# What the set-up scripts share. Sourced, never run.
#
# Everything that they make lies in one cache folder, is built beside its final place and then renamed,
# so that an interrupted set-up leaves nothing half done. Answers go to stdout, everything else to stderr.

: "${HOME:=$(getent passwd "$(id -u)" | cut -d: -f6)}" # systemd sets none
export HOME
belay_cache=${BELAY_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/belay}
mkdir -p "$belay_cache"
belay_cache=$(cd "$belay_cache" && pwd -P)
belay_setup=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd -P)

say() { printf 'belay: %s\n' "$*" >&2; }

# Warnings are shown even from inside `quietly`.
warn() { say "warning: $*"; }

die() {
  say "$*"
  exit 1
}

# Runs a command with its output in a log, shows that time passes, and on failure shows the log's end
# and exits. Call it as a plain statement: inside `if`, `&&` or `||` bash would ignore errors in functions.
quietly() { # <what, for people> <log file> <command> [argument…]
  local what=$1 log=$2 began=$SECONDS status=0 ticker=
  shift 2
  if [ -t 2 ]; then
    (while sleep 1 && kill -0 $$; do printf '\rbelay: %s … %d s ' "$what" $((SECONDS - began)) >&2; done) 2>/dev/tty &
    ticker=$!
  else
    say "$what …"
  fi
  set +e
  (
    set -e
    "$@"
  ) >"$log" 2>&1
  status=$?
  set -e
  if [ -n "$ticker" ]; then
    kill "$ticker" 2>/dev/null
    wait "$ticker" 2>/dev/null || true
    [ $((SECONDS - began)) -lt 2 ] || printf '\rbelay: %s: %d s   \n' "$what" $((SECONDS - began)) >&2
  fi
  if [ $status -eq 0 ]; then
    sed -n '/^belay: warning: /p' "$log" | sort -u >&2
    return
  fi
  tail -n 30 "$log" >&2
  die "$what failed after $((SECONDS - began)) s; full log: $log"
}

# One set-up of a kind at a time on this machine; the second waits, then finds the work done.
# The lock goes with the script that took it.
lock() { # <name>
  exec {belay_lock}>"$belay_cache/$1.lock"
  flock -n "$belay_lock" && return
  say "waiting for another $1 setup to finish"
  flock "$belay_lock"
}

# A folder to build in, on the same file system as the cache and gone when the script ends.
staging() {
  belay_staging=$(mktemp -d "$belay_cache/.making.XXXXXX")
  trap 'rm -rf "$belay_staging"' EXIT
}

# Puts a finished folder in its place at once.
publish() { # <folder> <place>
  rm -rf "$2"
  mv -T "$1" "$2"
}

# Whether dotted version $1 is at least $2.
at_least() { [ "$(printf '%s\n%s\n' "$1" "$2" | sort -V | head -n 1)" = "$2" ]; }

# shellcheck source=deployment/setup/versions.sh
. "$belay_setup/versions.sh"
# shellcheck source=deployment/setup/debian.sh
. "$belay_setup/debian.sh"
# shellcheck source=deployment/setup/mirror.sh
. "$belay_setup/mirror.sh"
# shellcheck source=deployment/setup/cache.sh
. "$belay_setup/cache.sh"

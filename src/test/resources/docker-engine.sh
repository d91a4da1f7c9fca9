#!/usr/bin/env bash
# Runs a script beside a Docker engine of its own, whose containers, images, networks and firewall rules are gone when it
# ends, however it ends.
#
# usage: docker-engine.sh FOLDER SCRIPT      FOLDER is emptied. `docker` and `docker-compose` work in it. Ends after 15 minutes at the latest
set -euo pipefail
deployment=$(cd "$(dirname "${BASH_SOURCE[0]}")/../../../deployment" && pwd -P)
# shellcheck source=../../../deployment/setup/lib.sh
. "$deployment/setup/lib.sh"
compose=$belay_cache/docker-compose-1

# Debian 12 has no `docker compose`; the program of Debian 13 runs by itself.
fetch_compose() {
  debian_update
  cd "$belay_staging"
  private_apt download docker-compose
  dpkg-deb -x docker-compose_*.deb .
}

need_engine() {
  command -v dockerd >/dev/null || "$deployment/setup/packages.sh" docker.io
  [ ! -x "$compose/docker-compose" ] || return 0
  lock debian
  staging
  quietly "fetching docker-compose" "$belay_cache/compose.log" fetch_compose
  publish "$belay_staging/usr/libexec/docker/cli-plugins" "$compose"
}

# shellcheck disable=SC2016 # the inner shell's own
enter='
  mount -t proc proc /proc
  ip link set lo up
  export DOCKER_HOST=unix://$1/docker.sock BELAY_DOCKER_SOCKET=$1/docker.sock PATH=$3:$PATH
  dockerd --data-root "$1/data" --exec-root "$1/exec" --pidfile "$1/pid" --host "$DOCKER_HOST" >"$1/log" 2>&1 &
  until docker info >/dev/null 2>&1; do
    kill -0 $! || { tail "$1/log"; exit 1; }
    sleep 0.2
  done
  bash -euc "$2"
'

(need_engine) # in a subshell, so that the script does not inherit its lock
# An earlier engine was killed, and left its pid file and its containers.
rm -rf --one-file-system "$1"
mkdir -p "$1"
exec timeout --kill-after=10 900 unshare --mount --pid --net --fork --kill-child --propagation private \
  bash -euc "$enter" - "$1" "$2" "$compose"

#!/usr/bin/env bash
# Runs a script beside a Docker engine of its own, whose containers, images, networks and firewall rules are gone when it
# ends, however it ends.
#
# usage: docker-engine.sh [--online] DIRECTORY SCRIPT
#
# DIRECTORY is emptied. SCRIPT can use `docker` and `docker-compose`, for 30 minutes at most. The engine has a network
# namespace of its own. With --online, it uses this machine's instead, so that image builds can download packages.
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
  dockerd --data-root "$1/data" --exec-root "$1/exec" --pidfile "$1/pid" --host "$DOCKER_HOST" "${@:4}" >"$1/log" 2>&1 &
  until docker info >/dev/null 2>&1; do
    kill -0 $! || { tail "$1/log"; exit 1; }
    sleep 0.2
  done
  bash -euc "$2"
'

namespaces=(--mount --pid)
options=(--exec-opt native.cgroupdriver=cgroupfs)
if [ "$1" = --online ]; then
  shift
  # With --bridge=none, the engine would delete the bridge of this machine's own Docker.
  [ -e /sys/class/net/belay-build ] || ip link add belay-build type bridge
  trap 'ip link delete belay-build' EXIT
  ip address replace 10.95.1.1/30 dev belay-build
  options+=(--bridge=belay-build --iptables=false --ip6tables=false --ip-forward=false --ip-masq=false)
  export BELAY_BUILD_NETWORK=host
else
  namespaces+=(--net)
fi

(need_engine) # in a subshell, so that the script does not inherit its lock
# An earlier engine was killed, and left its pid file and its containers.
rm -rf --one-file-system "$1"
mkdir -p "$1"
timeout --kill-after=10 1800 unshare "${namespaces[@]}" --fork --kill-child --propagation private \
  bash -euc "$enter" - "$1" "$2" "$compose" "${options[@]}"

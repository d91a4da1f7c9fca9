#!/usr/bin/env bash
# Gives each node of a lab an installation of its own, as Debian's package leaves it when it was installed under a node
# of the released version: that one runs, and the one of this checkout is the newest.
#
# usage: installations.sh FOLDER NODE…      FOLDER/node is the program of all nodes then
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../../.." && pwd -P)
folder=$1
shift

add_version() { # <name> <newest cluster version> <built checkout>
  local version=$folder/versions/$1
  mkdir -p "$version"
  # Without its AOT cache, a node takes longer than a lease to restart.
  cp -a "$3"/target/{lib,*.aot} "$3/belay" "$3/deployment/package/parts" "$version/"
  ln -s "$JAVA_HOME" "$version/java"
  echo "$2" >"$version/speaks"
}

add_version 0.4.0 4 "$BELAY_RELEASE"
add_version 0.5.0 5 "$root"
for node in "$@"; do
  mkdir "$folder/$node"
  cp -al "$folder/versions" "$folder/$node/run"
  install -m 755 "$root/deployment/package/front" "$folder/$node/belay"
  ln -s run/0.4.0 "$folder/$node/current"
  ln -s run/0.4.0 "$folder/$node/previous"
  ln -s run/0.5.0 "$folder/$node/newest"
done
# The lab adds the node's configuration, which is in a folder of the node's name.
cat >"$folder/node" <<'NODE'
#!/bin/sh
name=${1%/*}
exec "${0%/*}/${name##*/}/belay" node --config "$1"
NODE
chmod 755 "$folder/node"

#!/usr/bin/env bash
# Gives each node of a lab an installation of its own, as Debian's package leaves it when it was installed under a node
# of the released version: that one runs, and the one of this checkout is the newest.
#
# usage: installations.sh FOLDER JARS NODE…      JARS: the released ones. FOLDER/node is the program of all nodes then
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../../.." && pwd -P)
folder=$1
released=$2
shift 2

add_version() { # <name> <jars…>
  local version=$folder/versions/$1
  mkdir -p "$version/lib"
  shift
  cp -p "$@" "$version/lib/"
  cp "$root/belay" "$root/deployment/package/parts" "$version/"
  ln -s "$JAVA_HOME" "$version/java"
}

add_versions() {
  local others
  others=$(find "$root/target/lib" -name '*.jar' ! -name 'belay-*')
  # shellcheck disable=SC2086 # one word for each
  add_version 0.2.0 $others "$released"/*.jar
  # Who dies, or is updated, is awaited: without this cache a node takes longer than a lease to be back.
  "$root/deployment/setup/aot.sh" "$folder/versions/0.2.0/lib"
  add_version 0.3.0 "$root"/target/lib/*.jar
  cp -p "$root"/target/*.aot "$folder/versions/0.3.0/"
  echo 2 >"$folder/versions/0.2.0/speaks"
  echo 3 >"$folder/versions/0.3.0/speaks"
}

add_versions
for node in "$@"; do
  mkdir "$folder/$node"
  cp -al "$folder/versions" "$folder/$node/run"
  install -m 755 "$root/deployment/package/front" "$folder/$node/belay"
  ln -s run/0.2.0 "$folder/$node/current"
  ln -s run/0.2.0 "$folder/$node/previous"
  ln -s run/0.3.0 "$folder/$node/newest"
done
# The lab adds the node's configuration, which is in a folder of the node's name.
cat >"$folder/node" <<'NODE'
#!/bin/sh
name=${1%/*}
exec "${0%/*}/${name##*/}/belay" node --config "$1"
NODE
chmod 755 "$folder/node"

# shellcheck shell=bash
# Sets "paths" to the directories of this machine that Belay and its tests need on a simulated host.
paths=()
for path in "${BASH_SOURCE[0]%/*}/../../.." "$JAVA_HOME" /etc/java-* "${BELAY_CACHE:-$HOME/.cache/belay}" "$HOME/.m2"; do
  [ ! -d "$path" ] || paths+=("$(realpath -s "$path")")
done

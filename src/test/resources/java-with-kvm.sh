#!/usr/bin/env bash
# Runs Java with CLASSPATH, and with BELAY_ACCEL=kvm for the guests that it starts.
#
# usage: java-with-kvm.sh --here JAVA-ARGUMENT…        on this machine
#        java-with-kvm.sh DIRECTORY JAVA-ARGUMENT…     on an emulated host, whose files go into DIRECTORY
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd -P)
export BELAY_ACCEL=kvm
java=("$JAVA_HOME/bin/java" -XX:+UseSerialGC -XX:TieredStopAtLevel=1 --enable-native-access=ALL-UNNAMED "${@:2}")
[ "$1" != --here ] || exec "${java[@]}"

# The host gets copies at the same paths. The private QEMU and the JDK need no library that it lacks.
BELAY_QEMU=$("$here/../../../deployment/setup/qemu.sh" --private)
export BELAY_QSD=${BELAY_QEMU%/*}/qemu-storage-daemon
IFS=: read -ra paths <<<"$CLASSPATH"
paths+=("$JAVA_HOME" "${BELAY_QEMU%/bin/*}" "${BELAY_LEASH%/*}" "$BELAY_GUEST_KERNEL" "$BELAY_GUEST_INITRD")
export BELAY_QEMU_IMG=${BELAY_QEMU%/*}/qemu-img
mkdir -p "$1/payload/files" "$1/payload/links"
for path in "${paths[@]}"; do
  mkdir -p "$1/payload/links${path%/*}"
  ln -sfn "/payload/files$path" "$1/payload/links$path"
done
# Debian's JDK links to its configuration in /etc, and to files that may not be installed.
tar -ch --ignore-failed-read --warning=none --exclude=jmods --exclude=src.zip -C / "${JAVA_HOME#/}" |
  tar -x -C "$1/payload/files" || [ -x "$1/payload/files$JAVA_HOME/bin/java" ]
for path in "${paths[@]}"; do
  [ -e "$1/payload/files$path" ] || cp -rH --parents "$path" "$1/payload/files"
done
{
  echo 'cp -rP /payload/links/. /'
  # Two vCPUs share the host's one CPU. With short time slices, they spend less time spinning for each other.
  echo 'cd /sys/kernel/debug/sched; echo HRTICK >features; echo 100000 >base_slice_ns; cd /'
  declare -p CLASSPATH BELAY_{ACCEL,QEMU,QSD,QEMU_IMG,LEASH,GUEST_KERNEL,GUEST_INITRD}
  printf '%q ' exec "${java[@]}"
  echo '< <(cat)' # Java cannot read from a virtio port
} >"$1/payload/run"
exec "$here/emulated-host.sh" "$1"

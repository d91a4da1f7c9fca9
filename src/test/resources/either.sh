#!/usr/bin/env bash
# Runs a lab's node: the released build, or the present one if a file "updated" lies beside its configuration.
# Usage: either.sh RELEASED-JARS PRESENT-JARS CONFIGURATION
released=$1 present=$2 config=$3
lib=$released
[ ! -e "$(dirname "$config")/updated" ] || lib=$present
exec "$JAVA_HOME/bin/java" -Xms48m -Xmx160m -Xmn12m -XX:+UseSerialGC -Xss512k -XX:TieredStopAtLevel=1 \
  -XX:+ExitOnOutOfMemoryError --enable-native-access=ALL-UNNAMED --sun-misc-unsafe-memory-access=allow \
  -cp "$lib/*" dev.belay.Main node --config "$config"

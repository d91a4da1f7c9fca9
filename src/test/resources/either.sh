#!/usr/bin/env bash
# Runs a lab's node: the released build, or the present one if a file "updated" lies beside its configuration.
# Usage: either.sh RELEASED-JARS PRESENT-JARS CONFIGURATION
released=$1 present=$2 config=$3
own=$released
[ ! -e "$(dirname "$config")/updated" ] || own=$present
jars=$(ls "$own"/belay-*.jar; find "$present" -name '*.jar' ! -name 'belay-*' | sort)
exec "$JAVA_HOME/bin/java" -Xms48m -Xmx160m -Xmn12m -XX:+UseSerialGC -Xss512k -XX:TieredStopAtLevel=1 \
  -XX:+ExitOnOutOfMemoryError --enable-native-access=ALL-UNNAMED --sun-misc-unsafe-memory-access=allow \
  -cp "${jars//$'\n'/:}" dev.belay.Main node --config "$config"

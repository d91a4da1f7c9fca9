# shellcheck shell=bash disable=SC2154 # lib.sh sets the variables.
# Compares QEMU and the JDK with the tested versions. Sourced by lib.sh.

# Prints the tested version without its patch level, such as 11.1 for QEMU or 25 for the JDK.
tested_series() { # qemu | jdk
  local fields=1
  [ "$1" != qemu ] || fields=1,2
  sed -n "s/^$1=//p" "$belay_setup/../../cluster-node/src/main/resources/dev/belay/tested-versions.properties" |
    cut -d . -f $fields
}

is_tested() { [[ $2. = "$(tested_series "$1")".* ]]; } # qemu | jdk <version>

warn_if_untested() { # qemu | jdk <version>
  is_tested "$1" "$2" ||
    warn "${1^^} $2 is untested: Belay is tested with $(tested_series "$1"). Run ./belay test before relying on it"
}

qemu_version() { "$1" --version | sed -n '1s/.*version \([0-9.]*\).*/\1/p'; } # <program>

# Reads the version without starting Java, which is slow.
jdk_version() { sed -n 's/^JAVA_VERSION="\([0-9.]*\).*/\1/p' "$1/release"; } # <home>

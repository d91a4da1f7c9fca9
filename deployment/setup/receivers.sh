#!/usr/bin/env bash
# Prints a directory with Debian's snmptrapd, rsyslog, ipmitool and OpenIPMI's simulator, for the tests of alerts. They
# are only unpacked, because installing them would start services on this machine.
#
# usage: receivers.sh [--refresh]
set -euo pipefail
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

recipe=receivers-2 # The number counts changes to this recipe.
packages=(snmptrapd rsyslog rsyslog-gnutls ipmitool openipmi)

resolve() { debian_resolve "$debian_release" "${packages[@]}"; }

fetch() {
  local program
  mkdir "$belay_staging/receivers"
  debian_closure "$belay_staging/receivers" "$debian_release" "${packages[@]}"
  mkdir "$belay_staging/receivers/commands"
  for program in ipmitool ipmi_sim; do
    # shellcheck disable=SC2016 # expanded by the written script
    printf '%s\n' '#!/bin/sh' 'usr=${0%/*}/../usr libraries=${0%/*}/../usr/lib/x86_64-linux-gnu' \
      'exec "$libraries/ld-linux-x86-64.so.2" --library-path "$libraries" "$usr/bin/${0##*/}" "$@"' \
      >"$belay_staging/receivers/commands/$program"
    chmod +x "$belay_staging/receivers/commands/$program"
  done
  make_current "$belay_staging/receivers" receivers
}

cached $recipe receivers "$@"

#!/usr/bin/env bash
# Lists the slowest test classes. After a smoke run, also those that took 50 % longer than src/test/smoke.txt plans.
#
# usage: slowest.sh FILE RUN        leaves out reports that are older than FILE; RUN is "smoke" or a topic
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."

reports() {
  find . -path '*/target/times/*.xml' -newer "$1" -print0
}

# One line per class: seconds, its name, and the seconds that are planned for it.
times() {
  reports "$1" | xargs -0 -r awk '
    function seconds(line, parts) {
      match(line, / time="[^"]*/)
      split(substr(line, RSTART + 18, RLENGTH - 18), parts, /[:Z]/)
      return parts[1] * 3600 + parts[2] * 60 + parts[3]
    }
    function id(line) {
      match(line, / id="[0-9]*/)
      return FILENAME substr(line, RSTART + 5, RLENGTH - 5)
    }
    FILENAME == "src/test/smoke.txt" { if ($1 ~ /^[0-9]+$/) { sub(/\..*/, "", $2); planned[$2] += $1 }; next }
    /<e:started .*\[class:[^\]]*\]<\/junit:uniqueId>/ {
      begun[id($0)] = seconds($0)
      match($0, /<junit:legacyReportingName>[^<]*/)
      name = substr($0, RSTART, RLENGTH)
      sub(/.*[.>]/, "", name)
      class[id($0)] = name
    }
    /<e:finished / && id($0) in begun {
      name = class[id($0)]
      took = seconds($0) - begun[id($0)]
      if (took < 0) took += 86400 # past midnight
      printf "%d %s %d\n", took + 0.5, name, planned[name]
    }' src/test/smoke.txt | sort -k 1,1nr
}

main() {
  local all
  all=$(times "$1")
  [ -n "$all" ] || return 0
  printf '\nThe slowest test classes, in seconds:\n'
  head -n 10 <<<"$all" | awk '{ printf "%6d  %s\n", $1, $2 }'
  [ "$2" = smoke ] || return 0
  awk '$3 && $1 > 1.5 * $3 { printf "%s took %d s, and %d are planned for it in src/test/smoke.txt.\n", $2, $1, $3 }' <<<"$all"
}

main "$@"

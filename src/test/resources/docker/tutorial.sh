#!/usr/bin/env bash
# Runs each line of the tutorial's "sh" blocks in this shell, and writes it and its output to a transcript.
# If BELAY_TUTORIAL_SCREENSHOT names a program, that runs where the page has its screenshot.
# shellcheck source-path=SCRIPTDIR source=common.sh
. "$(dirname "$0")/common.sh"
set -o pipefail

transcript=$checkout/src/test/target/tutorial-transcript.txt
max_wait_seconds=180

# This engine is offline, so it loads the image that build.sh made with the same command. Its Compose is no plugin.
docker() {
  case $* in
    'compose build') command docker load --quiet -i "$IMAGES/compose.tar" ;;
    'compose '*) docker-compose "${@:2}" ;;
    *) command docker "$@" ;;
  esac
}

# Bounds the page's polling loops, which a reader would end with Ctrl-C.
sleep() {
  [ "$SECONDS" -lt "$step_deadline" ] || fail "timed out: $step" 2>&1
  command sleep "$@"
}

# A failed command exits while its output is still redirected.
exec 4>&1
trap '[ $? = 0 ] || { tail -n 60 "$transcript"; show_logs; } >&4 2>&4' EXIT

cd "$checkout" || exit
export no_proxy='*'
unset -f belay # The page must define its own.
# shellcheck disable=SC2016 # Markdown's backticks
mapfile -t steps < <(awk '/^```/ { runs = ($0 == "```sh"); next } runs || /^!\[/' docs/tutorial.md)
: >"$transcript"
for step in "${steps[@]}"; do
  echo "$SECONDS s: $step"
  if [[ $step = '!['* ]]; then
    "${BELAY_TUTORIAL_SCREENSHOT:-true}"
  else
    step_deadline=$((SECONDS + max_wait_seconds))
    echo "\$ $step" >>"$transcript"
    eval "$step" >>"$transcript" 2>&1 </dev/null
  fi
done

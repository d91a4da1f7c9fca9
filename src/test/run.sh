# shellcheck shell=bash
# shellcheck disable=SC2154 # the launcher sets root
# Sourced by the launcher for `./belay check`, `lint` and `test`.

topics_file=$root/src/test/topics.txt
results=$root/target/test-results
analysis_log=$results/analysis.log
analysis_passed=$results/analysis.passed
# Java's optimizing compiler would only take the processors from the tests. It doubles even the format check's CPU time.
export MAVEN_OPTS="-XX:TieredStopAtLevel=1 -XX:+UseTransparentHugePages -Xlog:pagesize=off ${MAVEN_OPTS:-}"
[[ $MAVEN_OPTS =~ -XX:\+Use[A-Za-z0-9]*GC ]] || MAVEN_OPTS+=" -XX:+UseSerialGC" # Java refuses two collectors.

topics() { awk '/^[a-z]/ { print $1 }' "$topics_file"; }

tests_help() {
  cat <<'HELP'
usage: ./belay check [MAVEN-ARGUMENT…]          format, compile, and run the unit tests; needs neither QEMU nor root
       ./belay lint                             ShellCheck, ESLint and the JSDoc type check
       ./belay test [MAVEN-ARGUMENT…]           lint, the tests of check, and a smoke set on real guests
       ./belay test smoke [MAVEN-ARGUMENT…]     only the smoke set
       ./belay test TOPIC… [MAVEN-ARGUMENT…]    all tests of these topics
       ./belay test --deep [TOPIC…] [--again]   all topics, or these, with longer random tests. Skips the topics that
                                                have passed on the same files, unless you add --again

'test' needs root, except for the topics unit and explorer. It runs one lab at a time, and keeps the logs of a failed
run in target/test-results.

Topics, with their minutes on two cores, without the build:
HELP
  awk '/^[a-z]/ { name = $1; minutes = $2; $1 = $2 = $3 = ""; sub(/^ +/, ""); printf "  %-10s %3s  %s\n", name, minutes, $0 }' \
    "$topics_file"
  awk '/^[a-z]/ { sum += $2 } END { printf "  %-10s %3s  in all; --deep takes longer\n", "", sum }' "$topics_file"
  cat <<'HELP'

One unit test, and one test of any topic:
       ./belay check -pl actors -Dtest=VmStateMachineTest
       ./belay test  -pl src/test -Dtest='LockstepTest#otherReplicaContinuesWhenQemuHangs'
HELP
}

run_maven() { # <Maven's goals and arguments…>
  # -am: a module that is named alone needs others, which have no test of that name.
  (cd "$root" && "${locale[@]}" deployment/setup/maven.sh -B -am -Dsurefire.failIfNoSpecifiedTests=false "$@")
}

# The tests compile without Error Prone, in a quarter of the time.
verify=(verify -Dbelay.checks=-Xlint:none -Dspotless.check.skip -Dbelay.forks=2)

# Starts Error Prone, NullAway and the dependency analysis in the background. They have the lowest priority, so they get
# the processors while setup and tests wait.
start_analysis() { # <Maven's arguments…>
  local word previous=''
  analysis_options=()
  # Other arguments, such as -q, could hide warnings.
  for word in "$@"; do
    if [[ $previous =~ ^(-pl|-s|--projects|--settings)$ ]]; then
      analysis_options+=("$previous" "$word")
    elif [[ $word =~ ^(-o|--offline|(--projects|--settings|-Dmaven.repo.local)=.*)$ ]]; then
      analysis_options+=("$word")
    fi
    previous=$word
  done
  mkdir -p "$results"
  discard_unchecked_classes
  (cd "$root" && exec nice -n 19 "${locale[@]}" deployment/setup/maven.sh -B -am -Dbelay.target=target/analysis \
    -Dspotless.check.skip "${analysis_options[@]}" test-compile dependency:analyze-only) >"$analysis_log" 2>&1 &
  analysis=$!
  trap 'kill "$analysis" 2>/dev/null || true' EXIT # it ignores Ctrl-C, as it runs in the background
}

# Maven reports a warning only when it compiles the file, so a failed analysis would otherwise pass the second time.
discard_unchecked_classes() {
  local directory
  [ -e "$analysis_passed" ] || touch -d @0 "$analysis_passed"
  for directory in "$root"/{*,src/test}/target/analysis; do
    [ ! -d "$directory" ] || find "$directory" -name '*.class' -newer "$analysis_passed" -delete
  done
}

# Runs a command, and then waits for the analysis unless the command failed.
finish_analysis_after() { # <command…>
  local status=0 finished
  "$@" || status=$?
  finished=$SECONDS
  [ "$status" = 0 ] || kill "$analysis" 2>/dev/null || true
  if wait "$analysis" && "$root/deployment/lint/java-warnings.sh" "$root" "$analysis_log" >&2; then
    touch "$analysis_passed"
    echo "belay: static analysis passed after a further $(duration $((SECONDS - finished)))"
  elif [ "$status" = 0 ]; then
    status=1
    grep -F '[ERROR]' "$analysis_log" >&2 || true
    echo "belay: static analysis failed. Fix the findings above; the full output is in $analysis_log" >&2
  fi
  trap - EXIT
  return "$status"
}

run_check() {
  refuse_unknown_options "$@"
  find_build_tools
  if [[ " $* " = *" -Dbelay.checks=-Xlint:none "* ]]; then
    run_and_keep_logs check spotless:apply verify "$@"
    return
  fi
  run_maven -q spotless:apply "$@"
  start_analysis "$@"
  finish_analysis_after run_and_keep_logs check "${verify[@]}" "$@"
  echo "belay: ./belay check passed after $(duration "$SECONDS")"
}

# shellcheck disable=SC2120 # the launcher passes the user's arguments
run_lint() {
  [ $# = 0 ] || tests_misused "lint takes no arguments"
  "$root/deployment/lint/lint.sh"
}

tests_misused() { # <what is wrong>
  printf "belay: %s.\n       See './belay test --help'.\n" "$1" >&2
  exit 2
}

# Maven would refuse it too, but only after the logs of the last run have been deleted.
refuse_unknown_options() { # <Maven's arguments…>
  local word usage
  for word in "$@"; do
    if [[ $word = --?* ]] && usage=$("$root/deployment/setup/maven.sh" --help 2>/dev/null) && [[ $usage != *"${word%%=*}"* ]]; then
      tests_misused "unknown option '$word'"
    fi
  done
}

need_root() {
  [ "$(id -u)" = 0 ] || tests_misused "these tests create network namespaces, so they need root. './belay check' does not"
}

prepare_labs() { # <further part>…
  need_root
  find_parts jdk qemu leash guest ${BELAY_ENCRYPTED_LABS:+tunnel} "$@"
}

parts_of() { # <topic>…
  awk -v wanted=" $* " '/^[a-z]/ && index(wanted, " " $1 " ") { gsub(/,/, "\n", $3); print $3 }' "$topics_file" | sort -u
}

prepare_topics() { # <topic>…
  local parts
  parts=$(parts_of "$@")
  if [ "$parts" = none ]; then
    find_build_tools
  else
    # shellcheck disable=SC2046 # one word for each part
    prepare_labs $(grep -vxE -- '-|none' <<<"$parts")
  fi
}

duration() { printf '%d min %02d s' $(($1 / 60)) $(($1 % 60)); } # <seconds>

# Labs save their logs when they go down; those of a run that passed are of no use.
run_and_keep_logs() { # <name> <Maven's goals and arguments…>
  local directory=$results/$1 status=0
  shift
  rm -rf "$directory"
  mkdir -p "$directory"
  touch "$directory/.started"
  BELAY_LAB_LOGS=$directory/labs run_maven "$@" 2>&1 | tee "$directory/maven.log" || status=$?
  if [ "$status" = 0 ] && [[ " $*" = *" -Dtest="* ]] && ! grep -q 'Tests run: [1-9]' "$directory/maven.log"; then
    echo "belay: no test matches -Dtest here" >&2
    return 1
  fi
  "$root/src/test/slowest.sh" "$directory/.started" "${directory##*/}"
  if [ "$status" = 0 ]; then
    rm -rf "$directory/labs"
  else
    echo "belay: the output of this run and the logs of its labs are in $directory" >&2
  fi
  return "$status"
}

run_unit_tests() { # <Maven's arguments…>
  run_and_keep_logs unit "${verify[@]}" "$@" || return
  run_maven -q spotless:check "${analysis_options[@]}" 2>&1 | tee -a "$results/unit/maven.log" && return
  echo "belay: the format check failed. './belay check' formats the code" >&2
  return 1
}

# Maven would train the AOT cache before the smoke set. Here, the training overlaps with the analysis.
run_unit_tests_and_train_cache() { # <Maven's arguments…>
  run_unit_tests "$@" || return
  [ ! -d "$root/target/lib" ] || "$root/deployment/setup/aot.sh" "$root/target/lib"
}

run_default() { # <Maven's arguments…>
  local status=0
  need_root
  find_parts jdk
  start_analysis "$@" # The rest of the setup and lint leave a processor idle.
  run_lint
  prepare_topics smoke
  { finish_analysis_after run_unit_tests_and_train_cache "$@" && run_topic smoke "$@"; } || status=$?
  echo "belay: ./belay test $([ "$status" = 0 ] && echo passed || echo failed) after $(duration "$SECONDS")"
  return "$status"
}

# Prepares what the topics of the named classes need: a Debian guest takes minutes to build.
run_named() { # <value of -Dtest> <Maven's arguments…>
  local pattern patterns tags=
  IFS=, read -ra patterns <<<"$1"
  shift
  for pattern in "${patterns[@]}"; do
    pattern=${pattern%%#*}
    tags+=" $(find "$root"/*/src/test/java "$root/src/test/java" -name "${pattern##*[./]}.java" \
      -exec sed -n 's/^ *@Tag("\(.*\)")/\1/p' {} + | tr '\n' ' ')"
  done
  # shellcheck disable=SC2086 # one word for each
  prepare_topics $tags
  run_and_keep_logs named "${verify[@]}" '-Dbelay.tags=any()' "$@"
}

run_topic() { # <topic> <Maven's arguments…>
  if [ "$1" = unit ]; then
    start_analysis "${@:2}"
    finish_analysis_after run_unit_tests "${@:2}"
  else
    local jit=()
    [ "$1" != smoke ] || jit=(-Dbelay.test.jit=-XX:TieredStopAtLevel=1) # It is too short to repay more.
    run_and_keep_logs "$1" "${verify[@]}" "${jit[@]}" -Ponly-tagged "-Dbelay.tags=$1" "${@:2}"
  fi
}

# Changes with every file of the checkout, committed or not.
fingerprint() {
  (cd "$root" && find . \( -name target -o -name .git -o -name .idea \) -prune -o -type f -print0 |
    LC_ALL=C sort -z | xargs -0 sha256sum | sha256sum)
}

ran_no_tests() { # <topic>
  grep -q 'Tests run: 0' "$results/$1/maven.log" && ! grep -q 'Tests run: [1-9]' "$results/$1/maven.log"
}

# Runs the topics in "chosen" one after the other, also after a failure, and ends with a table.
run_topics() { # <Maven's arguments…>
  local topic began result files passed table=() status=0 empty=0
  trap 'exit 130' INT # Otherwise Ctrl-C would only fail one topic.
  prepare_topics "${chosen[@]}"
  mkdir -p "$results/passed"
  files="$(fingerprint) $*" # A run of some tests only proves nothing about the others.
  for topic in "${chosen[@]}"; do
    passed=$results/passed/$topic
    if [ -n "$resume" ] && [ "$(cat "$passed" 2>/dev/null)" = "$files" ]; then
      result="passed earlier"
    else
      echo "belay: topic $topic"
      began=$SECONDS
      if ! run_topic "$topic" "$@"; then
        status=1
        rm -f "$passed"
        result="FAILED  $(duration $((SECONDS - began)))  see $results/$topic"
      elif ran_no_tests "$topic"; then
        empty=$((empty + 1))
        result="no tests in the selected modules"
      else
        [ -z "$deep" ] || echo "$files" >"$passed"
        result="passed  $(duration $((SECONDS - began)))"
      fi
    fi
    table+=("$topic" "$result")
  done
  echo
  printf '%-10s %s\n' "${table[@]}"
  [ "$empty" -lt ${#chosen[@]} ] || status=1
  return "$status"
}

run_test() {
  local chosen=() maven=() deep='' again='' resume='' named='' word previous=''
  for word in "$@"; do
    case $word in
      --deep) deep=yes ;;
      --again) again=yes ;;
      -Dtest=*) named=${word#*=} maven+=("$word") ;;
      -*) maven+=("$word") ;;
      *)
        if [[ $previous =~ ^(-(pl|rf|P|D|T|s|l|f)|--(projects|resume-from|activate-profiles|define|threads|settings))$ ]]; then
          maven+=("$word")
        elif [ "$word" = smoke ] || topics | grep -qxF -- "$word"; then
          chosen+=("$word")
        else
          tests_misused "there is no test topic '$word'. The topics are: $(topics | xargs)"
        fi
        ;;
    esac
    previous=$word
  done
  refuse_unknown_options "${maven[@]}"
  [ -n "$deep" ] || [ -z "$again" ] || tests_misused "--again goes with --deep"
  if [ -n "$deep" ]; then
    maven+=(-Dbelay.deep=true)
    [ -n "$again" ] || resume=yes
    [ ${#chosen[@]} -gt 0 ] || [ -n "$named" ] || mapfile -t chosen < <(topics)
  fi
  if [ ${#chosen[@]} -gt 0 ]; then
    run_topics "${maven[@]}"
  elif [ -n "$named" ]; then
    run_named "$named" "${maven[@]}"
  else
    run_default "${maven[@]}"
  fi
}

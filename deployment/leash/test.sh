#!/usr/bin/env bash
# Holds the leash to its promises, with `sleep` in QEMU's place. Takes about ten seconds.
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd -P)
leash=${BELAY_LEASH:-$("$here/build.sh")}
lab=$(mktemp -d)
count=0

clean_up() {
  local file
  for file in "$lab"/*.status; do
    [ -e "$file" ] || continue
    kill -KILL "$(value leash "$file")" 2>/dev/null || true
  done
  rm -rf "$lab"
}
trap clean_up EXIT

value() { sed -n "s/^$1=//p" "${2:-$status}"; } # <key> [status file]
from_now() { echo $(($("$leash" --now) + $1 * 1000000)); } # <ms>
tell() { "$leash" --tell "$socket" "$@"; }
lives() { grep -q '^State:.[^ZX]' "/proc/$1/status" 2>/dev/null; } # <pid>
child_lives() { lives "$(value child)"; }
ended() { ! child_lives; }
recorded() { [ "$(value state)" = "$1" ]; }

hold() { # <ms until the deadline> <program…>
  due=$(from_now "$1")
  shift
  count=$((count + 1))
  socket=$lab/$count.socket status=$lab/$count.status
  "$leash" --socket "$socket" --status "$status" --log "$lab/$count.log" --deadline "$due" --kill-budget 50 "${flags[@]}" -- "$@"
}
flags=()

# The machine may stand still at any moment. So a deadline comes near only when all is set up for it, and nothing has to
# happen in a given time: these only notice what never does.
soon() { # <condition…>
  local end
  end=$(from_now 60000)
  until "$@"; do
    [ "$("$leash" --now)" -lt "$end" ] || return 1
    sleep 0.01
  done
}
is_over() { [ "$("$leash" --now)" -gt "$due" ]; }
due_in() { # <ms>
  tell disarm >"$lab/answer"
  due=$(from_now "$1")
  tell arm "$due" >"$lab/answer" || true # too late after a standstill, and enforced all the same
}
child_lives_until_near() { child_lives || [ "$("$leash" --now)" -ge $((due - 100 * 1000000)) ]; }
in_time() { # <what has to come before the deadline…>: with ever more time, as the machine may stand still
  local ms=300
  until hold "$ms" sleep 600 && "$@"; do
    ms=$((ms * 2))
    [ "$ms" -lt 60000 ] || return 1
  done
}

check() { # <promise> <condition…>
  local promise=$1
  shift
  if ! "$@"; then
    echo "BROKEN: $promise" >&2
    cat "$status" "$lab/$count.log" >&2 || true
    exit 1
  fi
}
not() { ! "$@"; }
says() { [ "$(tell "${@:2}")" = "$1" ]; } # <answer> <command…>

the_deadline_kills() {
  hold 60000 sleep 60
  check "the child runs" child_lives
  due_in 400
  for _ in 1 2 3 4 5 6; do check "the child runs until the deadline comes near" child_lives_until_near; done
  check "the child is dead when its deadline comes" soon ended
  check "the end is recorded" soon recorded expired
  check "the socket is gone" soon not test -e "$socket"
}

is_due_at() { # <time>
  local until
  read -r _ _ until _ < <(tell status)
  [ "$until" = "$1" ]
}

extending_keeps_alive() {
  local later
  extended() { [ "$(tell extend "$(from_now 60000)" 2>"$lab/answer")" = ok ]; }
  check "extend is accepted" in_time extended
  check "its first deadline passes" soon is_over
  check "an extended child lives" child_lives
  later=$(from_now 90000)
  check "extend is accepted again" says ok extend "$later"
  check "an earlier deadline is accepted" says ok extend "$(from_now 70000)"
  check "… and moves nothing back" is_due_at "$later"
  due_in 200
  check "it ends after the last one" soon ended
}

stands() { grep -q '^State:.T' "/proc/$(value child)/status" 2>/dev/null; }
paused() { [[ $(tell status) == *" paused "* ]] && stands; }
moves() { ! stands; }

what_may_be_paused_is_paused() {
  hold 60000 sleep 60
  check "it may be paused" says ok pausable
  due_in 200
  check "it stands when its deadline comes" soon paused
  check "it is not killed" child_lives
  check "the status file goes on saying that it runs" recorded running
  check "extending it wakes nobody" says "refused: paused" extend "$(from_now 60000)"
  check "waking it for too short is refused" says "refused: too late" wake "$(from_now 90)"
  check "it stands yet" stands
  check "it is woken" says ok wake "$(from_now 60000)"
  check "it goes on" soon moves
  due_in 200
  check "it stands again at its next deadline" soon paused
  check "it can be killed" says ok kill
  check "and is" soon recorded signalled:9
}

# A lease often runs out because the machine is overloaded. A program stands only once it has had a processor.
a_starved_one_is_paused_and_not_killed() {
  [ "$(nice -n -1 nice 2>/dev/null)" != "$(nice)" ] || return 0 # only root may give a program more of the processor
  # shellcheck disable=SC2016 # Perl's variables
  local crowd='$| = 1; my $program = $$;
    for (1 .. 32) { next if fork; setpgrp; 1 while getppid == $program; exit }
    print "crowded\n"; 1 while 1'
  local processor
  processor=$(sed -n 's/^Cpus_allowed_list:[^0-9]*\([0-9]*\).*/\1/p' /proc/self/status)
  flags=(--kill-budget 500)
  hold 60000 taskset --cpu-list "$processor" perl -e "$crowd"
  flags=()
  is_nice() { [ "$(cut -d ' ' -f 19 "/proc/$(value child)/stat")" = "$1" ]; }
  is_decided() { paused || ended; }
  check "others take its processor" soon grep -q crowded "$lab/$count.log"
  renice --priority 19 --pid "$(value child)" >"$lab/answer"
  check "it may be paused" says ok pausable
  due_in 1800
  check "its deadline comes" soon is_decided
  check "it stands" paused
  check "it has its old weight again" soon is_nice 19
  renice --priority 0 --pid "$(value child)" >"$lab/answer"
  check "it can be killed" says ok kill
  check "and is" soon ended
}

a_blocked_child_is_paused_and_not_killed() {
  # Like a slow disk, vfork blocks the main thread in state D. The second thread stands for a virtual CPU.
  gcc -pthread -o "$lab/blocked" -x c - <<'C'
#include <pthread.h>
#include <unistd.h>
static void *run(void *unused) { for (;;) usleep(1000); }
int main(int count, char **arguments) {
    pthread_t thread;
    pthread_create(&thread, NULL, run, NULL);
    if (vfork() == 0) {
        while (access(arguments[1], F_OK) == 0) usleep(10000);
        _exit(0);
    }
    for (;;) pause();
}
C
  threads_are() { [ "$(cut -d ' ' -f 3 "/proc/$(value child)"/task/*/stat | sort | tr -d '\n')" = "$1" ]; }
  block_beyond_deadline() { # <command that allows the pause…>
    touch "$lab/busy"
    hold 600000 "$lab/blocked" "$lab/busy"
    check "the main thread blocks" soon threads_are DS
    check "it may be paused" says ok "$@"
    due_in 1000
    check "the deadline passes" soon is_over
    check "the child is not killed" says "refused: paused" extend "$(from_now 60000)"
    check "the other thread stops" soon threads_are DT
  }
  flags=(--kill-budget 300)
  block_beyond_deadline pausable
  rm "$lab/busy"
  check "the main thread stops when its call returns" soon threads_are TT
  check "it wakes" says ok wake "$(from_now 60000)"
  check "both threads resume" soon threads_are SS
  check "it can be killed" says ok kill
  block_beyond_deadline pausable-for 600000 1 "$lab/blocked.epoch"
  echo 2 >"$lab/blocked.epoch"
  check "a newer epoch kills it while it is blocked" soon recorded expired
  rm "$lab/busy"
  flags=()
}

whoever_lets_it_go_on_is_overruled() {
  hold 60000 sleep 60
  check "it may be paused" says ok pausable
  due_in 200
  check "it stands" soon paused
  local child_pid time
  child_pid=$(value child)
  for time in first second; do
    kill -CONT "$child_pid"
    check "it is stopped again the $time time" soon paused
  done
  kill -CONT "$child_pid"
  check "the third time it is killed" soon recorded expired
}

a_limited_pause_ends() {
  hold 60000 sleep 600
  check "the arguments are required" says "error: expected MS EPOCH FILE" pausable-for
  check "the file is required" says "error: expected MS EPOCH FILE" pausable-for 300 1
  check "the limit is accepted" says ok pausable-for 300 1 "$lab/missing"
  due_in 200
  check "the child is killed" soon recorded expired
  check "not before the limit" test "$(value ended)" -ge $((due + 150 * 1000000))
}

a_newer_epoch_ends_a_pause() {
  local file="$lab/epoch file" content
  reader_runs() { pgrep --parent "$(value leash)" belay-epoch >"$lab/answer"; }
  hold 600000 sleep 600
  check "the limit is accepted" says ok pausable-for 600000 9 "$file"
  check "it pauses" says ok pause
  check "the file is watched" soon reader_runs
  for content in 8 0009 10x '' 99999999999999999999; do
    echo "$content" >"$file"
    sleep 0.1
    check "'$content' is not a newer epoch" paused
  done
  check "it wakes" says ok wake "$(from_now 600000)"
  check "the reader exits" soon not reader_runs
  echo 0010 >"$file"
  sleep 0.1
  check "a running child is spared" child_lives
  check "it pauses again" says ok pause
  check "the newer epoch kills it" soon recorded expired
}

a_paused_one_dies_with_its_leash() {
  hold 60000 sleep 60
  check "it may be paused" says ok pausable
  due_in 200
  check "it stands" soon paused
  kill -KILL "$(value leash)"
  check "it is dead" soon ended
}

it_can_be_paused_long_before_its_deadline() {
  hold 60000 sleep 60
  check "not if it may not" not tell pause >"$lab/answer"
  check "it may be paused" says ok pausable
  check "it is paused" says ok pause
  check "it stands" soon paused
  check "extending it wakes nobody" says "refused: paused" extend "$(from_now 90000)"
  check "it is woken" says ok wake "$(from_now 60000)"
  check "it goes on" soon moves
  tell kill >"$lab/answer"
}

what_may_not_be_paused_any_more_is_killed() {
  hold 60000 sleep 60
  check "it may be paused" says ok pausable
  check "it may not" says ok killable
  due_in 200
  check "it is dead when its deadline comes" soon ended
  flags=(--also-kill-group)
  hold 60000 sleep 60
  flags=()
  check "a whole group may not" not tell pausable >"$lab/answer"
  tell kill >"$lab/answer"
}

extending_too_late_is_refused() {
  local leash_pid child_pid
  stopped() { kill -STOP "$(value leash)" && child_lives; }
  check "a leash is stopped before the deadline" in_time stopped
  leash_pid=$(value leash) child_pid=$(value child)
  tell extend "$(from_now 60000)" >"$lab/late" 2>&1 & # waits in the socket of the stopped leash
  check "the deadline passes" soon is_over
  check "a stopped leash kills nobody" kill -0 "$child_pid"
  kill -CONT "$leash_pid"
  check "it kills at once when it goes on" soon ended
  wait $! || true
  check "… and refuses what waited meanwhile" grep -q -e refused -e "did not respond" "$lab/late"
  check "the end is recorded" soon recorded expired
}

losing_the_leash_kills() {
  hold 60000 sleep 60
  kill -KILL "$(value leash)"
  check "the child dies with its leash" soon ended
}

commands_end_it() {
  hold 60000 sleep 60
  check "expire" says ok expire
  check "expired" soon recorded expired
  hold 60000 sleep 60
  check "kill" says ok kill
  check "killed" soon recorded signalled:9
  hold 60000 sleep 60
  kill -TERM "$(value leash)"
  check "a terminated leash takes its child along" soon recorded signalled:9
}

the_end_is_recorded() {
  hold 60000 sh -c 'echo out; echo error >&2; exit 7'
  check "the exit status" soon recorded exited:7
  check "its output is in the log" grep -q error "$lab/$count.log"
  check "the time of the end" test "$(value ended)" -gt 0
  hold 60000 sh -c 'kill -SEGV $$'
  check "the signal" soon recorded signalled:11
}

disarmed_it_waits() {
  disarmed() { [ "$(tell disarm 2>"$lab/answer")" = ok ]; }
  check "disarm" in_time disarmed
  check "extend does not arm" not tell extend "$(from_now 60000)" >"$lab/answer"
  check "its deadline passes" soon is_over
  check "a disarmed leash kills nobody" child_lives
  check "arm" says ok arm "$(from_now 60000)"
  due_in 200
  check "armed again, it kills" soon ended
  hold 60000 sleep 60
  check "disarm" says ok disarm
  check "arming with a past deadline is refused" not tell arm 1 >"$lab/answer"
  check "… and kills" soon ended
}

status_is_told() {
  hold 60000 sleep 60
  local pid state until now
  read -r pid state until now < <(tell status)
  check "the child's number" test "$pid" = "$(value child)"
  check "its state" test "$state" = running
  check "a deadline ahead" test "$until" -gt "$now"
  check "the start time is the kernel's" test "$(value start)" = "$(cut -d ' ' -f 22 "/proc/$pid/stat")"
  check "only the owner may talk to it" test "$(stat -c %a "$socket")" = 600
  check "a second leash at the same socket is refused" not "$leash" --socket "$socket" --status "$status.2" \
    --deadline "$(from_now 9000)" -- sleep 60 2>"$lab/answer"
  check "an unknown command is refused" not tell dance >"$lab/answer"
  tell kill >"$lab/answer"
}

starting_badly_is_reported() {
  check "a program that is not there" not hold 60000 /does/not/exist 2>"$lab/answer"
  check "… by name" grep -q "cannot run /does/not/exist: No such file" "$lab/answer"
  check "… leaving no socket" not test -e "$socket"
  check "a deadline that is over" not hold -1 sleep 60 2>"$lab/answer"
}

the_group_goes_along() {
  flags=(--also-kill-group)
  hold 60000 sh -c 'sleep 60 & echo $! >'"$lab/grandchild; wait"
  flags=()
  check "the grandchild runs" soon test -s "$lab/grandchild"
  tell kill >"$lab/answer"
  check "it dies too" soon not lives "$(cat "$lab/grandchild")"
}

nothing_is_inherited() {
  exec 9>"$lab/held"
  hold 60000 sleep 60
  exec 9>&-
  check "neither leash nor child holds the starter's files" not grep -q held \
    <(ls -l "/proc/$(value leash)/fd" "/proc/$(value child)/fd")
  check "the leash left the starter's session" not test "$(ps -o sid= "$(value leash)")" = "$(ps -o sid= $$)"
  tell kill >"$lab/answer"
}

the_lifeline_is_refused_when_nothing_is_left() {
  local port=27358 first_leash first_child
  greets() { (exec 3<>"/dev/tcp/127.0.0.1/$port") 2>/dev/null; }
  check "nobody greets before" not greets
  flags=(--lifeline "127.0.0.1:$port")
  hold 60000 sleep 60
  first_leash=$(value leash) first_child=$(value child)
  local first_socket=$socket
  hold 60000 sleep 60
  flags=()
  for _ in 1 2 3 4 5 6 7 8; do check "both greet" greets; done
  tell kill >"$lab/answer"
  check "the second ended" soon recorded signalled:9
  for _ in 1 2 3 4 5 6 7 8; do check "the first greets alone" greets; done
  kill -STOP "$first_leash"
  check "a stopped leash is connected to" greets
  check "its program holds the port too" grep -q socket <(ls -l "/proc/$first_child/fd")
  kill -CONT "$first_leash"
  socket=$first_socket
  tell kill >"$lab/answer"
  check "with the last, the port is refused" soon not greets
}

its_messages_do_not_wait() {
  local connection='use Socket qw(:DEFAULT IPPROTO_TCP TCP_NODELAY); $| = 1;
    socket(D, PF_INET, SOCK_STREAM, 0); bind(D, sockaddr_in(0, INADDR_LOOPBACK)); listen(D, 1);
    socket(C, PF_INET, SOCK_STREAM, 0); connect(C, getsockname(D)) or die $!;
    sub nodelay { unpack("i", getsockopt(C, IPPROTO_TCP, TCP_NODELAY)) }
    print "they wait\n" unless nodelay();
    select(undef, undef, undef, 0.02) until nodelay();
    print "they do not\n"; sleep 60'
  logged() { grep -q "$1" "$lab/$count.log"; }
  hold 60000 perl -e "$connection"
  check "messages wait at first" soon logged "they wait"
  check "it is told" says ok hurry
  check "they do not wait any more" soon logged "they do not"
  check "it lives" child_lives
  tell kill >"$lab/answer"
}

a_confined_child_obeys_too() {
  local flags=(--confine /dev/null) broker
  what_may_be_paused_is_paused
  a_paused_one_dies_with_its_leash
  hold 60000 sleep 600
  check "it is not root" not grep -q '^Uid:.0' "/proc/$(value child)/status"
  broker=$(grep -ls "^PPid:.$(value child)$" /proc/[0-9]*/status | cut -d / -f 3) || true
  check "it has a broker" lives "$broker"
  kill -KILL "$(value leash)"
  check "it dies with its watchdog" soon ended
  check "its broker exits" soon not lives "$broker"
}

confined() { "$leash" --confine "$lab/grants" -- perl -MSocket -e "$1" "$lab/file"; } # <Perl>
denied() { confined "$1 and exit 1; exit !(\$! == 1 || \$! == 13)"; }                # <Perl>: EPERM or EACCES

# shellcheck disable=SC2016 # Perl's variables
confinement_allows_only_what_is_granted() {
  local listen='socket(L, PF_INET, SOCK_STREAM, 0) && bind(L, sockaddr_in(0, INADDR_LOOPBACK)) && listen(L, 1) or die;
    socket(C, PF_INET, SOCK_STREAM, 0) or die;'
  echo text >"$lab/file"
  printf 'test read %s\0' "$lab/file" >"$lab/grants"
  check "a granted file can be read" confined 'open(F, "<", $ARGV[0]) && <F> eq "text\n" or die'
  check "it cannot be written" denied 'open(F, ">>", $ARGV[0])'
  check "it cannot be truncated" denied 'sysopen(F, $ARGV[0], 01000)'
  check "nor can a file that Landlock lets it read" denied 'sysopen(F, "/dev/urandom", 01000)'
  check "a longer path is not granted" denied 'open(F, "<", "$ARGV[0]/../grants")'
  check "no new process" denied 'defined fork'
  check "no UDP" denied 'socket(U, PF_INET, SOCK_DGRAM, 0)'
  check "no connection" denied "$listen connect(C, getsockname(L))"
  printf 'test network %s\0' '127.0.0.2/32 1-65535' '127.0.0.0/8 1-1023' '::/0 1-65535' >"$lab/grants"
  check "nor one outside a granted subnet or port range" denied "$listen connect(C, getsockname(L))"
  printf 'test network 126.0.0.0/7 1024-65535\0' >"$lab/grants"
  check "a granted subnet can be reached" confined "$listen connect(C, getsockname(L)) or die"
  check "no TCP Fast Open" denied "$listen send(C, 1, 0x20000000, getsockname(L))"
  check "no well-known port" denied "$listen bind(C, sockaddr_in(999, INADDR_LOOPBACK))"
  check "the parent-death signal stays" denied 'syscall(157, 1, 0) == 0'
  check "without KILL, it refuses and says so" grep -q 'missing capabilities: KILL$' \
    <(setpriv --bounding-set=-kill "$leash" --confine /dev/null -- true 2>&1)
}

hold_foreign() { # [start time]
  count=$((count + 1))
  socket=$lab/$count.socket status=$lab/$count.status
  "$leash" --socket "$socket" --status "$status" --log "$lab/$count.log" --deadline "$(from_now 60000)" \
    --hold "$foreign:${1:-$(cut -d ' ' -f 22 "/proc/$foreign/stat")}"
}
foreign_stopped() { grep -q '^State:.T' "/proc/$foreign/status"; }

a_foreign_process_can_be_held() {
  local foreign
  foreign=$(setsid sleep 600 >/dev/null & echo $!)
  check "a reused PID is refused" not hold_foreign 1 2>/dev/null
  check "that process is unharmed" lives "$foreign"
  hold_foreign
  check "it is pausable" says ok pausable
  check "it pauses" says ok pause
  check "it stops" soon foreign_stopped
  check "it wakes" says ok wake "$(from_now 60000)"
  check "it runs again" soon not foreign_stopped
  check "it is killable" says ok killable
  due_in 200
  check "the deadline kills it" soon recorded expired
  foreign=$(setsid sleep 600 >/dev/null & echo $!)
  hold_foreign
  kill -KILL "$(value leash)"
  check "it dies with its watchdog" soon ended
}

for promise in a_foreign_process_can_be_held a_confined_child_obeys_too confinement_allows_only_what_is_granted \
  its_messages_do_not_wait the_deadline_kills what_may_be_paused_is_paused whoever_lets_it_go_on_is_overruled \
  a_starved_one_is_paused_and_not_killed a_blocked_child_is_paused_and_not_killed a_limited_pause_ends a_newer_epoch_ends_a_pause \
  a_paused_one_dies_with_its_leash it_can_be_paused_long_before_its_deadline what_may_not_be_paused_any_more_is_killed extending_keeps_alive \
  extending_too_late_is_refused losing_the_leash_kills commands_end_it the_end_is_recorded disarmed_it_waits status_is_told starting_badly_is_reported \
  the_group_goes_along nothing_is_inherited the_lifeline_is_refused_when_nothing_is_left; do
  $promise
  echo "kept: ${promise//_/ }"
done

// Runs the link prober's choice of a path against simulated probes. See PathChoiceTest.
#include <assert.h>

#include "path.h"

static struct peer peer;
static struct path *const preferred = &peer.paths[0], *const standby = &peer.paths[1];
static uint64_t round_number;

static void reset(void) {
  peer = (struct peer){.path_count = 2, .main = preferred, .active = preferred};
}

static void tick(bool preferred_answers, bool standby_answers) {
  round_number++;
  for (struct path *path = preferred; path <= standby; path++) {
    path->has_advanced = path == preferred ? preferred_answers : standby_answers;
    if (path->has_advanced) path->acknowledged_round = round_number;
  }
  peer.active = choose_path(&peer);
}

static int ticks_until_switch(bool preferred_answers, bool standby_answers) {
  struct path *before = peer.active;
  int ticks = 0;
  for (; peer.active == before && ticks < 3600 * TICKS_PER_SECOND; ticks++) tick(preferred_answers, standby_answers);
  return ticks;
}

static void silent_link_is_left_before_tcp_retransmits(void) {
  tick(true, true);
  assert(ticks_until_switch(false, true) * TICK_MS <= 100);
}

static void two_lost_probes_change_nothing(void) {
  for (int i = 0; i < 300; i++) {
    tick(i % 3 == 0, true);
    assert(peer.active == preferred);
  }
}

static void lossy_link_is_left(void) {
  preferred->outbound_history = 0x11;
  tick(true, true);
  assert(peer.active == preferred);
  preferred->inbound_history = 0x10;
  tick(true, true);
  assert(peer.active == standby);
}

static void wait_doubles_after_each_relapse_up_to_16_minutes(void) {
  int expected_seconds[] = {30, 60, 120, 240, 480, 960, 960};
  for (int i = 0; i < 7; i++) {
    tick(true, true);
    ticks_until_switch(false, true);
    assert((ticks_until_switch(true, true) - HISTORY_TICKS) / TICKS_PER_SECOND == expected_seconds[i]);
  }
}

static void silent_peer_gets_the_main_link_after_ten_seconds(void) {
  tick(true, true);
  ticks_until_switch(false, true);
  assert(ticks_until_switch(false, false) == 10 * TICKS_PER_SECOND);
  assert(peer.active == peer.main);
}

int main(void) {
  reset(), silent_link_is_left_before_tcp_retransmits();
  reset(), two_lost_probes_change_nothing();
  reset(), lossy_link_is_left();
  reset(), wait_doubles_after_each_relapse_up_to_16_minutes();
  reset(), silent_peer_gets_the_main_link_after_ten_seconds();
}

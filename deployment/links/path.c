// Paths are compared with each other and not with a clock, so a stalled machine changes no route.
#include "path.h"

#include <stddef.h>

enum {
  // The route must change before TCP's first retransmission, which comes after 200 ms.
  MAX_LAG_ROUNDS = 3,
  MAX_EXTRA_LOSSES = 3,
  FIRST_HOLD_TICKS = 30 * TICKS_PER_SECOND,
  MAX_HOLD_TICKS = 32 * FIRST_HOLD_TICKS,
  HOLD_RESET_TICKS = 3600 * TICKS_PER_SECOND,
  FALLBACK_TICKS = 10 * TICKS_PER_SECOND,
  LOSS_AVERAGING_TICKS = 3 * TICKS_PER_SECOND,
};

static int losses(const struct path *path) {
  return __builtin_popcountll(path->inbound_history) + __builtin_popcountll(path->outbound_history);
}

static void update_statistics(struct path *path, const struct path *freshest) {
  path->silent_ticks = path->has_advanced ? 0 : path->silent_ticks + 1;
  path->loss += (__builtin_popcountll(path->outbound_history) / (double)HISTORY_TICKS - path->loss) / LOSS_AVERAGING_TICKS;
  if (losses(path) >= MAX_EXTRA_LOSSES || freshest->acknowledged_round - path->acknowledged_round >= MAX_LAG_ROUNDS) {
    path->clean_ticks = 0;
  } else if (path->has_advanced && ++path->clean_ticks >= HOLD_RESET_TICKS) {
    path->hold_ticks = 0;
  }
}

static struct path *replace_faulty(struct peer *peer, struct path *replacement) {
  struct path *faulty = peer->active;
  if (faulty->hold_ticks == 0) faulty->hold_ticks = FIRST_HOLD_TICKS;
  peer->lagging_ticks = 0;
  return replacement;
}

// A path that keeps failing waits twice as long each time.
static struct path *return_to(struct path *preferred) {
  if (preferred->hold_ticks < MAX_HOLD_TICKS) preferred->hold_ticks *= 2;
  return preferred;
}

struct path *choose_path(struct peer *peer) {
  struct path *end = peer->paths + peer->path_count, *active = peer->active, *freshest = peer->paths;
  for (struct path *path = peer->paths; path < end; path++) {
    if (path->acknowledged_round > freshest->acknowledged_round) freshest = path;
  }
  for (struct path *path = peer->paths; path < end; path++) update_statistics(path, freshest);

  peer->calm_ticks++;

  // A reinstalled peer knows only the main link.
  if (freshest->silent_ticks >= FALLBACK_TICKS) return peer->main;
  if (!freshest->has_advanced) return active;
  // At first, the paths begin to answer in any order.
  if (active == NULL) return freshest->clean_ticks > MAX_LAG_ROUNDS || losses(freshest) > 0 ? freshest : NULL;

  // After a stall, one path is far ahead until the next probe arrives on the others.
  uint64_t lag = freshest->acknowledged_round - active->acknowledged_round;
  peer->lagging_ticks = lag >= MAX_LAG_ROUNDS - 1 ? peer->lagging_ticks + 1 : 0;
  if (peer->lagging_ticks > 0) peer->calm_ticks = 0;
  if (lag >= MAX_LAG_ROUNDS && peer->lagging_ticks > 1) return replace_faulty(peer, freshest);

  for (struct path *path = peer->paths; path < end; path++) {
    if (!path->has_advanced || path->acknowledged_round < active->acknowledged_round) continue;
    if (losses(active) > losses(path)) peer->calm_ticks = 0;
    if (losses(active) - losses(path) >= MAX_EXTRA_LOSSES) return replace_faulty(peer, path);
    if (path < active && path->clean_ticks > HISTORY_TICKS + path->hold_ticks) return return_to(path);
  }
  return active;
}

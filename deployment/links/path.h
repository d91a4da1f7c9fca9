// The state of one path, which is the way to one peer over one link, and the choice between a peer's paths.
#pragma once
#include <netinet/in.h>
#include <stdbool.h>
#include <stdint.h>

enum { TICK_MS = 20, TICKS_PER_SECOND = 1000 / TICK_MS, HISTORY_TICKS = 64, MAX_LINKS = 4 };

struct path {
  in_addr_t via; // the peer's address on this link
  int socket, device;
  int mtu;

  // What arrives from the peer. Each probe echoes it. Bit n of a history is set if the probe n rounds earlier was lost.
  uint64_t peer_token, peer_round, inbound_history, peer_clock_offset;

  // What the peer has echoed.
  uint64_t token, acknowledged_round, outbound_history;
  bool has_advanced; // during this tick
  uint64_t silent_ticks, clean_ticks;
  double loss, round_trip_micros;

  uint64_t hold_ticks; // how long the path must be clean before it replaces a less preferred one
};

struct peer {
  in_addr_t address;
  struct path paths[MAX_LINKS]; // in order of preference
  int path_count, lagging_ticks;
  uint64_t calm_ticks; // since the path in use last did worse than another
  struct path *main;
  struct path *active; // NULL at first, which keeps the route of the previous process
};

// Updates the statistics of the peer's paths, and returns the one to use. Call this once per tick.
struct path *choose_path(struct peer *peer);

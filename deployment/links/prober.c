// belay-links probes every link to every peer, and keeps each peer's route on a link that works. It touches no file
// after its start, so a hung disk cannot stall it. See docs/developer/links.md.
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <err.h>
#include <netinet/ip.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/random.h>
#include <sys/resource.h>
#include <sys/timerfd.h>
#include <time.h>
#include <unistd.h>

#include "path.h"
#include "route.h"

enum {
  MAX_PEERS = 64,
  MIN_MTU = 576,
  MAX_MTU = 9216,
  IP_AND_UDP_HEADER_BYTES = 28,
  RECEIVE_BUFFER_BYTES = 4 << 20,
  MAX_PACKETS_PER_TICK = 2048, // bounds the CPU time that a flood can take
  MAGIC = 0x314b4c42,          // "BLK1"
};

// Padded to the path's MTU. A probe also acknowledges the peer's latest probe, so there are no separate replies.
struct probe {
  uint64_t magic, token, round, sent_nanos;
  uint64_t echoed_token, echoed_round, echoed_history;
  uint64_t echoed_nanos; // plus the time until this probe was sent
};

static struct peer peers[MAX_PEERS];
static int peer_count, listener;
static in_addr_t own_address;
static in_port_t port;
static uint64_t round_number;

#define FOR_EACH_PEER(peer) for (struct peer *peer = peers; peer < peers + peer_count; peer++)
#define FOR_EACH_PATH(path, peer) for (struct path *path = peer->paths; path < peer->paths + peer->path_count; path++)

static uint64_t to_nanos(struct timespec time) { return time.tv_sec * 1000000000ULL + time.tv_nsec; }

static void set_option(int fd, int level, int name, int value) { setsockopt(fd, level, name, &value, sizeof value); }

static struct sockaddr_in socket_address(in_addr_t address, in_port_t number) {
  return (struct sockaddr_in){.sin_family = AF_INET, .sin_port = htons(number), .sin_addr = {address}};
}

// Each path sends from its own socket, or the packets that are stuck in a dead NIC would fill a shared buffer.
static void reconnect(const struct peer *peer, struct path *path) {
  if (path->socket >= 0) close(path->socket);
  bool is_main = path == peer->main;
  int fd = socket(AF_INET, SOCK_DGRAM | SOCK_NONBLOCK, 0);
  set_option(fd, SOL_SOCKET, SO_DONTROUTE, !is_main);
  set_option(fd, IPPROTO_IP, IP_TOS, IPTOS_PREC_INTERNETCONTROL | IPTOS_LOWDELAY);
  struct sockaddr_in local = socket_address(is_main ? own_address : INADDR_ANY, 0), remote = socket_address(path->via, port);
  if (bind(fd, &local, sizeof local) < 0 || connect(fd, &remote, sizeof remote) < 0) {
    close(fd);
    fd = -1;
  }
  path->socket = fd;
}

// Follows changes of the machine's addresses and MTUs.
static void refresh_socket(const struct peer *peer, struct path *path) {
  if (path->socket < 0 || path->silent_ticks >= TICKS_PER_SECOND) reconnect(peer, path);
  int mtu = MIN_MTU;
  getsockopt(path->socket, IPPROTO_IP, IP_MTU, &mtu, &(socklen_t){sizeof mtu});
  path->mtu = mtu < MIN_MTU ? MIN_MTU : mtu > MAX_MTU ? MAX_MTU : mtu;
}

static void send_probe(const struct path *path) {
  static union {
    struct probe probe;
    char padded[MAX_MTU];
  } packet;
  struct timespec now;
  clock_gettime(CLOCK_REALTIME, &now); // the clock of the kernel's receive timestamps
  packet.probe = (struct probe){
      .magic = MAGIC,
      .token = path->token,
      .round = round_number,
      .sent_nanos = to_nanos(now),
      .echoed_token = path->peer_token,
      .echoed_round = path->peer_round,
      .echoed_history = path->inbound_history,
      .echoed_nanos = to_nanos(now) + path->peer_clock_offset,
  };
  send(path->socket, &packet, path->mtu - IP_AND_UDP_HEADER_BYTES, 0);
}

static void on_probe(struct path *path, const struct probe *probe, int device, uint64_t received_nanos) {
  if (probe->token == path->token) return; // this machine has the peer's address too

  // Only a machine that receives the probes knows the token. Others must not disturb a working path.
  bool is_verified = probe->echoed_token == path->token && probe->echoed_round <= round_number;
  if (!is_verified && path->acknowledged_round > 0 && path->silent_ticks < TICKS_PER_SECOND) return;

  if (probe->token != path->peer_token) {
    path->peer_token = probe->token;
    path->inbound_history = 0;
  } else if (probe->round > path->peer_round) {
    uint64_t step = probe->round - path->peer_round;
    path->inbound_history = step >= HISTORY_TICKS ? ~1ULL : path->inbound_history << step | ((1ULL << step) - 2);
  } else {
    return;
  }
  path->peer_round = probe->round;
  path->peer_clock_offset = probe->sent_nanos - received_nanos;
  if (!is_verified || probe->echoed_round <= path->acknowledged_round) return;

  path->acknowledged_round = probe->echoed_round;
  path->outbound_history = probe->echoed_history;
  path->has_advanced = true;
  path->device = device;
  double micros = (received_nanos - probe->echoed_nanos) / 1e3;
  if (micros < 1e7) path->round_trip_micros += (micros - path->round_trip_micros) / 16; // unless a clock was set
}

// One line per path: PEER VIA IS_ACTIVE HAS_ANSWERED SILENT_MILLIS LOSS_PERCENT ROUND_TRIP_MICROS RECEIVING_DEVICE CALM_MILLIS
static void send_status(const struct sockaddr_in *client) {
  static char text[MAX_PEERS * MAX_LINKS * 128];
  int length = 0;
  FOR_EACH_PEER(peer) FOR_EACH_PATH(path, peer) {
    char address[INET_ADDRSTRLEN], via[INET_ADDRSTRLEN];
    length += sprintf(text + length, "%s %s %d %d %lu %.0f %.0f %d %lu\n", inet_ntop(AF_INET, &peer->address, address, sizeof address),
                      inet_ntop(AF_INET, &path->via, via, sizeof via), path == peer->active, path->acknowledged_round > 0,
                      path->silent_ticks * TICK_MS, 100 * path->loss, path->round_trip_micros, path->device, peer->calm_ticks * TICK_MS);
  }
  sendto(listener, text, length, 0, client, sizeof *client);
}

static void dispatch(struct msghdr *message, in_addr_t sender, const struct probe *probe) {
  struct in_pktinfo info = {0};
  struct timespec received = {0};
  for (struct cmsghdr *control = CMSG_FIRSTHDR(message); control; control = CMSG_NXTHDR(message, control)) {
    if (control->cmsg_level == IPPROTO_IP) memcpy(&info, CMSG_DATA(control), sizeof info);
    if (control->cmsg_level == SOL_SOCKET) memcpy(&received, CMSG_DATA(control), sizeof received);
  }
  FOR_EACH_PEER(peer) FOR_EACH_PATH(path, peer) {
    if (path->via == sender) on_probe(path, probe, info.ipi_ifindex, to_nanos(received));
  }
}

static void receive_all(void) {
  int status_replies_left = 8;
  for (int i = 0; i < MAX_PACKETS_PER_TICK; i++) {
    struct probe probe;
    struct sockaddr_in sender;
    uint64_t control[16];
    struct msghdr message = {
        .msg_name = &sender,
        .msg_namelen = sizeof sender,
        .msg_iov = &(struct iovec){&probe, sizeof probe},
        .msg_iovlen = 1,
        .msg_control = control,
        .msg_controllen = sizeof control,
    };
    ssize_t length = recvmsg(listener, &message, 0);
    if (length < 0) return;
    if (length == sizeof probe && probe.magic == MAGIC) {
      dispatch(&message, sender.sin_addr.s_addr, &probe);
    } else if (length == 1 && sender.sin_addr.s_addr == htonl(INADDR_LOOPBACK) && status_replies_left-- > 0) {
      send_status(&sender);
    }
  }
}

static void tick(void) {
  receive_all();
  bool is_refresh_due = round_number++ % TICKS_PER_SECOND == 0;
  FOR_EACH_PEER(peer) {
    struct path *previous = peer->active, *chosen = choose_path(peer);
    // The kernel deletes a route with its device's address, so it is set again regularly.
    bool is_route_due = chosen != previous || (is_refresh_due && chosen != peer->main);
    if (chosen && is_route_due && set_route(own_address, peer->address, chosen->via)) {
      peer->active = chosen;
      if (previous && previous != chosen && previous->clean_ticks == 0) forget_neighbor(previous->via, previous->device);
    }
    FOR_EACH_PATH(path, peer) {
      path->has_advanced = false;
      if (is_refresh_due) refresh_socket(peer, path);
      send_probe(path);
    }
  }
}

static in_addr_t parse_address(const char *text) {
  struct in_addr address;
  if (inet_pton(AF_INET, text, &address) != 1) errx(2, "'%s' is not an IPv4 address", text);
  return address.s_addr;
}

static void add_peer(const char *argument) {
  if (peer_count == MAX_PEERS) errx(2, "at most %d peers are supported", MAX_PEERS);
  struct peer *peer = &peers[peer_count++];
  char *rest = strdupa(argument); // the node reads the arguments back from /proc
  peer->address = parse_address(strsep(&rest, "="));
  while (rest) {
    if (peer->path_count == MAX_LINKS) errx(2, "at most %d links are supported", MAX_LINKS);
    struct path *path = &peer->paths[peer->path_count++];
    *path = (struct path){.via = parse_address(strsep(&rest, ",")), .socket = -1};
    if (getrandom(&path->token, sizeof path->token, 0) < 0) err(1, "getrandom");
    if (path->via == peer->address) peer->main = path;
  }
  if (!peer->main) errx(2, "'%s' lacks the peer's own address", argument);
}

static void listen_for_probes(void) {
  listener = socket(AF_INET, SOCK_DGRAM | SOCK_NONBLOCK, 0);
  set_option(listener, SOL_SOCKET, SO_RCVBUFFORCE, RECEIVE_BUFFER_BYTES);
  set_option(listener, SOL_SOCKET, SO_TIMESTAMPNS, 1);
  set_option(listener, IPPROTO_IP, IP_PKTINFO, 1);
  struct sockaddr_in any = socket_address(INADDR_ANY, port);
  if (bind(listener, &any, sizeof any) < 0) err(1, "cannot listen on UDP port %d", port);
}

// Each of these may be forbidden, for example in a container.
static void raise_priority(void) {
  setsid();
  mlockall(MCL_CURRENT);
  setpriority(PRIO_PROCESS, 0, -20);
  if (sched_setscheduler(0, SCHED_FIFO, &(struct sched_param){.sched_priority = 1}) == 0) return;
  FILE *autogroup = fopen("/proc/self/autogroup", "w");
  if (autogroup) {
    fputs("-20", autogroup);
    fclose(autogroup);
  }
}

int main(int argc, char **argv) {
  if (argc < 4) errx(2, "usage: belay-links PORT OWN_ADDRESS PEER=ADDRESS,ADDRESS... (its addresses, preferred first)");
  port = atoi(argv[1]);
  own_address = parse_address(argv[2]);
  for (int i = 3; i < argc; i++) add_peer(argv[i]);
  if (!open_netlink()) err(1, "cannot open a netlink socket");
  listen_for_probes();
  raise_priority();

  int timer = timerfd_create(CLOCK_MONOTONIC, 0);
  timerfd_settime(timer, 0, &(struct itimerspec){.it_interval = {0, TICK_MS * 1000000}, .it_value = {0, 1}}, NULL);
  for (uint64_t expirations; read(timer, &expirations, sizeof expirations) > 0;) tick();
  err(1, "the timer failed");
}

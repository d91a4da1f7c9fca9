#include "route.h"

#include <errno.h>
#include <linux/rtnetlink.h>
#include <stdint.h>
#include <sys/socket.h>

enum { TABLE = 7355 }; // see LinkRouting

struct request {
  struct nlmsghdr header;
  union {
    struct rtmsg route;
    struct ndmsg neighbor;
  };
  struct {
    struct rtattr header;
    uint32_t value;
  } attributes[4];
};
_Static_assert(sizeof(struct rtmsg) == sizeof(struct ndmsg), "the attributes must directly follow either message");

static int netlink;

bool open_netlink(void) {
  netlink = socket(AF_NETLINK, SOCK_RAW | SOCK_NONBLOCK, NETLINK_ROUTE);
  return netlink >= 0;
}

// Returns 0 or an errno. The kernel queues its reply before send returns.
static int execute(struct request *request, int attribute_count) {
  request->header.nlmsg_len = NLMSG_LENGTH(sizeof request->route) + attribute_count * sizeof *request->attributes;
  request->header.nlmsg_flags |= NLM_F_REQUEST | NLM_F_ACK;
  struct {
    struct nlmsghdr header;
    struct nlmsgerr result;
  } reply;
  if (send(netlink, request, request->header.nlmsg_len, 0) < 0 || recv(netlink, &reply, sizeof reply, 0) < 0) return errno;
  return -reply.result.error;
}

#define ATTRIBUTE(type, value) {{RTA_LENGTH(sizeof(uint32_t)), type}, value}

bool set_route(in_addr_t own, in_addr_t peer, in_addr_t via) {
  bool is_main = via == peer;
  struct request request = {
      .header = {.nlmsg_type = is_main ? RTM_DELROUTE : RTM_NEWROUTE, .nlmsg_flags = is_main ? 0 : NLM_F_CREATE | NLM_F_REPLACE},
      // systemd-networkd deletes the routes of other protocols.
      .route = {.rtm_family = AF_INET, .rtm_dst_len = 32, .rtm_protocol = RTPROT_KERNEL, .rtm_type = RTN_UNICAST},
      .attributes = {ATTRIBUTE(RTA_TABLE, TABLE), ATTRIBUTE(RTA_DST, peer), ATTRIBUTE(RTA_GATEWAY, via), ATTRIBUTE(RTA_PREFSRC, own)},
  };
  int error = execute(&request, is_main ? 2 : 4);
  return error == 0 || (is_main && error == ESRCH);
}

void forget_neighbor(in_addr_t address, int device) {
  struct request request = {
      .header = {.nlmsg_type = RTM_DELNEIGH},
      .neighbor = {.ndm_family = AF_INET, .ndm_ifindex = device},
      .attributes = {ATTRIBUTE(NDA_DST, address)},
  };
  execute(&request, 1);
}

// Changes the kernel's routes by netlink.
#pragma once
#include <netinet/in.h>
#include <stdbool.h>

bool open_netlink(void);

// Sends traffic for a peer to `via`. If that is the peer's own address, the machine's normal routes apply.
bool set_route(in_addr_t own, in_addr_t peer, in_addr_t via);

// Drops the packets that wait for ARP, because TCP does not resend a segment that is still queued.
void forget_neighbor(in_addr_t address, int device);

package dev.belay.qemu.network;

import dev.belay.model.Ipv6;
import dev.belay.model.NicSpec;
import java.util.List;

/** What the packet filter does with a guest's IPv6 at level system (safety.md 23). */
public enum Ipv6Rule {
    DROP,
    /** The guest has no secondary, so nothing needs to wait. */
    PASS,
    /** Only neighbor discovery passes, like ARP, and frames that the node has released. */
    HOLD;

    /** No real source address has the multicast bit, so it marks the node's frames. */
    private static final String MATCH_RELEASED_FRAME = "@ll,48,8 & 1 == 1";

    public static Ipv6Rule forStandaloneGuest(NicSpec nic) {
        return nic.ipv6() == Ipv6.HELD ? PASS : DROP;
    }

    /** Returns the nft rules that come before the one that drops all but IPv4 and ARP. */
    List<String> rules() {
        return this == DROP
                ? List.of()
                : List.of(
                        MATCH_RELEASED_FRAME
                                + " ether type ip6 iifname @open @ll,48,8 set @ll,48,8 & 0xfe accept",
                        MATCH_RELEASED_FRAME + " drop",
                        "ether type ip6 %siifname @open accept"
                                .formatted(
                                        this == HOLD
                                                ? "icmpv6 type { nd-neighbor-solicit, nd-neighbor-advert } "
                                                : ""));
    }
}

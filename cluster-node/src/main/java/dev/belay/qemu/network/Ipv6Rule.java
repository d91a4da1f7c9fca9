package dev.belay.qemu.network;

import dev.belay.model.spec.Ipv6;
import dev.belay.model.spec.NicSpec;
import java.util.List;

/**
 * Specifies how the packet filter treats the IPv6 output of a guest at protection level {@code
 * system}. At that level, QEMU's COLO runs the guest in lockstep on a primary and a secondary
 * server.
 *
 * <p>Output is safe to send only if the secondary could take over without contradicting it. For
 * IPv4, COLO ensures this by comparing the output of the two instances. COLO does not compare IPv6
 * output. That output must wait until the next checkpoint has copied the primary's state to the
 * secondary (safety rule 23).
 */
public enum Ipv6Rule {
    DROP,
    /** Passes all IPv6. The guest has no secondary, so no output needs to wait for a checkpoint. */
    PASS,
    /**
     * Belay holds back a copy of each IPv6 frame and releases it after the next checkpoint. Only
     * those released frames and neighbor discovery pass.
     */
    HOLD;

    /**
     * Belay marks a released frame by setting the multicast bit of its source address. That bit is
     * never set in a real source address.
     */
    private static final String MATCH_RELEASED_FRAME = "@ll,48,8 & 1 == 1";

    /**
     * Returns the rule for a guest without a secondary. The NIC setting {@code HELD} enables IPv6.
     */
    public static Ipv6Rule forStandaloneGuest(NicSpec nic) {
        return nic.ipv6() == Ipv6.HELD ? PASS : DROP;
    }

    /**
     * Returns the nft rules to place before the rule that drops everything except IPv4, ARP and
     * RARP.
     */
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

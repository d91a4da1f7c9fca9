package dev.belay.qemu.network;

import dev.belay.model.NicSpec;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A running guest's way to its clients, as far as it is on this server: each of its cards has to be
 * in its bridge, with the bridge's MTU, and no firewall may drop what it sends. Whoever restarts
 * the server's network, or makes a bridge anew, takes them out; they are put back.
 */
public final class GuestCards {
    private static final Logger log = LoggerFactory.getLogger(GuestCards.class);

    private GuestCards() {}

    public static void join(String tap, NicSpec nic) {
        Taps.join(VlanPort.portOf(tap, nic), nic.bridge());
        VlanPort.allowOnBridge(tap, nic);
    }

    /**
     * Blocks shortly.
     *
     * @param taps in the order of the cards
     * @return what keeps the guest from its clients, for people
     */
    public static Optional<String> mend(List<String> taps, List<NicSpec> cards) {
        for (var k = 0; k < cards.size(); k++) {
            var trouble = mend(taps.get(k), cards.get(k));
            if (trouble.isPresent()) {
                return trouble;
            }
        }
        return ServerFirewall.trouble(
                        cards.stream().map(NicSpec::bridge).collect(Collectors.toSet()))
                .or(() ->
                        IntStream.range(0, cards.size())
                                .filter(k -> cards.get(k).vlan().isPresent())
                                .mapToObj(k -> Set.of(VlanPort.bridge(taps.get(k))))
                                .flatMap(bridge -> ServerFirewall.trouble(bridge).stream())
                                .findFirst());
    }

    private static Optional<String> mend(String tap, NicSpec nic) {
        var bridge = nic.bridge();
        if (!Taps.exists(tap)) {
            return Optional.of(
                    "its tap device %s was deleted on the server, so the VM is unreachable. Stop and start the VM"
                            .formatted(tap));
        }
        if (!Taps.isBridge(bridge)) {
            return Optional.of(
                    "bridge %s no longer exists on its server, so the VM is unreachable. Recreate the bridge and the VM reconnects automatically"
                            .formatted(bridge));
        }
        try {
            if (nic.vlan().isPresent() && !VlanPort.isIntact(tap)) {
                VlanPort.configure(tap, nic);
            }
            if (!Taps.isJoined(VlanPort.portOf(tap, nic), bridge)) {
                join(tap, nic);
                log.warn(
                        "{} was detached from or misconfigured for bridge {} and has been reattached",
                        tap,
                        bridge);
            }
            return Optional.empty();
        } catch (IOException | HypervisorException e) {
            return Optional.of(
                    "its NIC cannot be reattached to bridge %s: %s"
                            .formatted(bridge, e.getMessage()));
        }
    }
}

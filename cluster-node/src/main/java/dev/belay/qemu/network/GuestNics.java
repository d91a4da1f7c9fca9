package dev.belay.qemu.network;

import static java.util.stream.Collectors.toSet;

import dev.belay.model.spec.NicSpec;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.IntStream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps the NICs of a running guest connected to the client network. Each NIC must be attached to
 * its bridge and use the bridge's MTU, and the firewall must let its traffic pass. Restarting the
 * server's network or recreating a bridge detaches the NICs. This class then reattaches them.
 */
public final class GuestNics {
    private static final Logger log = LoggerFactory.getLogger(GuestNics.class);

    private GuestNics() {}

    public static void attach(String tap, NicSpec nic) {
        Taps.attach(VlanPort.portOf(tap, nic), nic.bridge());
        VlanPort.allowOnBridge(tap, nic);
    }

    /**
     * Reattaches detached NICs and checks the firewall. This method blocks briefly.
     *
     * @param taps the taps, in NIC order
     * @return a user-facing description of any remaining problem
     */
    public static Optional<String> repair(List<String> taps, List<NicSpec> nics) {
        for (var i = 0; i < nics.size(); i++) {
            var problem = repair(taps.get(i), nics.get(i));
            if (problem.isPresent()) {
                return problem;
            }
        }
        return ServerFirewall.findProblem(nics.stream().map(NicSpec::bridge).collect(toSet()))
                .or(() ->
                        IntStream.range(0, nics.size())
                                .filter(i -> nics.get(i).vlan().isPresent())
                                .mapToObj(i -> Set.of(VlanPort.privateBridge(taps.get(i))))
                                .flatMap(bridge -> ServerFirewall.findProblem(bridge).stream())
                                .findFirst());
    }

    private static Optional<String> repair(String tap, NicSpec nic) {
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
                VlanPort.recreateDevices(tap, nic);
            }
            if (!Taps.isAttached(VlanPort.portOf(tap, nic), bridge)) {
                attach(tap, nic);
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

package dev.belay.doctor;

import dev.belay.config.Manual;
import dev.belay.decision.Component.Health;
import dev.belay.qemu.network.Link;
import dev.belay.qemu.network.LinkTable;
import dev.belay.qemu.network.SpanningTree;
import dev.belay.qemu.network.TapNames;
import dev.belay.qemu.uplink.BridgeView;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.Collectors;

/**
 * The ways of VMs to their clients.
 *
 * @param uplinks as configured, by bridge
 */
record Bridges(TapNames names, Map<String, String> uplinks) implements Check {
    private static final String ABOUT = "bridge";
    private static final String MAKE =
            "Create a bridge on the client-facing NIC, as described in "
                    + Manual.page("networking.md")
                    + ".";
    private static final Duration PATIENCE = Duration.ofSeconds(2);

    @Override
    public String about() {
        return ABOUT;
    }

    @Override
    public List<Finding> look() {
        return judge(view(), SpanningTree::deafness);
    }

    private BridgeView view() {
        try {
            return new BridgeView(
                    LinkTable.read(PATIENCE), names, uplinks, Optional.empty(), true, Map.of());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** The bridges that have a card which may lead to clients. */
    Set<String> outward() {
        var view = view();
        return view.bridges().stream()
                .filter(name ->
                        view.link(name).filter(one -> !view.candidates(one).isEmpty()).isPresent())
                .collect(Collectors.toSet());
    }

    /**
     * @param deafness how long a VM that joins this bridge is not heard
     */
    static List<Finding> judge(BridgeView view, Function<String, Duration> deafness) {
        var bridges =
                view.bridges().stream()
                        .filter(name -> !TapNames.isBelays(name))
                        .sorted()
                        .flatMap(name -> view.link(name).stream())
                        .toList();
        if (bridges.isEmpty()) {
            return List.of(Finding.bad(ABOUT, "No bridge found, so VMs have no network.", MAKE));
        }
        var inner = bridges.stream().filter(bridge -> view.candidates(bridge).isEmpty()).toList();
        var findings = new ArrayList<Finding>();
        for (var bridge : bridges) {
            if (!inner.contains(bridge)) {
                findings.add(judge(view, bridge, deafness.apply(bridge.name())));
            }
        }
        if (!inner.isEmpty()) {
            var all = inner.stream().map(Link::name).collect(Collectors.joining(", "));
            findings.add(
                    findings.isEmpty()
                            ? Finding.bad(
                                    ABOUT,
                                    "No NIC is attached to %s, so clients cannot reach any VM."
                                            .formatted(all),
                                    MAKE)
                            : Finding.good(
                                    ABOUT + " " + all,
                                    "No NIC is attached. Use this bridge only for VMs that clients do not need to reach."));
        }
        return findings;
    }

    private static Finding judge(BridgeView view, Link bridge, Duration deafness) {
        var about = ABOUT + " " + bridge.name();
        var uplink = view.uplink(bridge.name());
        if (uplink.health() == Health.FAILED) {
            return Finding.bad(
                    about,
                    "Clients cannot reach VMs through this bridge: %s.".formatted(uplink.why()),
                    "Check the cable and bring the NIC up: ip link set %s up"
                            .formatted(view.candidates(bridge).getFirst().name()));
        }
        if (bridge.spanningTree()) {
            return Finding.poor(
                    about,
                    "STP is enabled, so a VM is unreachable for %d s after it starts on, migrates to or fails over to this server."
                            .formatted(deafness.toSeconds()),
                    "If the network has no loops, run: ip link set %s type bridge stp_state 0. Disable STP in the network configuration too."
                            .formatted(bridge.name()));
        }
        return uplink.health() == Health.UNKNOWN
                ? Finding.unknown(
                        about,
                        "Cannot determine which port is the uplink: %s."
                                .formatted(
                                        view.candidates(bridge).stream()
                                                .map(Link::name)
                                                .collect(Collectors.joining(", "))),
                        "Specify the uplink in belay.uplinks.")
                : Finding.good(
                        about,
                        "The uplink is %s, and STP is disabled."
                                .formatted(view.candidates(bridge).getFirst().name()));
    }
}

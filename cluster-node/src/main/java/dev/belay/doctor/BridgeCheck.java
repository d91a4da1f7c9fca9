package dev.belay.doctor;

import static java.util.stream.Collectors.joining;
import static java.util.stream.Collectors.toSet;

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

/**
 * Checks the bridges that connect VMs to their clients.
 *
 * @param uplinks the configured client-facing NIC of each bridge
 */
record BridgeCheck(TapNames tapNames, Map<String, String> uplinks) implements Check {
    private static final String SUBJECT = "bridge";
    private static final String CREATE_BRIDGE_REMEDY =
            "Create a bridge on the client-facing NIC, as described in "
                    + Manual.pagePath("networking.md")
                    + ".";
    private static final Duration READ_TIMEOUT = Duration.ofSeconds(2);

    @Override
    public String subject() {
        return SUBJECT;
    }

    @Override
    public List<Finding> run() {
        return evaluateBridges(readBridgeView(), SpanningTree::timeUntilForwarding);
    }

    private BridgeView readBridgeView() {
        try {
            return new BridgeView(
                    LinkTable.read(READ_TIMEOUT),
                    tapNames,
                    uplinks,
                    Optional.empty(),
                    true,
                    Map.of());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Returns the bridges with at least one NIC through which clients may be reachable. */
    Set<String> clientFacingBridges() {
        var view = readBridgeView();
        return view.bridgeNames().stream()
                .filter(name ->
                        view.link(name)
                                .filter(bridge -> !view.uplinkCandidates(bridge).isEmpty())
                                .isPresent())
                .collect(toSet());
    }

    /**
     * Evaluates all bridges except those that Belay created.
     *
     * @param forwardingDelayOf returns how long STP blocks a new port on the named bridge
     */
    static List<Finding> evaluateBridges(
            BridgeView view, Function<String, Duration> forwardingDelayOf) {
        var bridges =
                view.bridgeNames().stream()
                        .filter(name -> !TapNames.isOwnedByBelay(name))
                        .sorted()
                        .flatMap(name -> view.link(name).stream())
                        .toList();
        if (bridges.isEmpty()) {
            return List.of(
                    Finding.bad(
                            SUBJECT,
                            "No bridge found, so VMs have no network.",
                            CREATE_BRIDGE_REMEDY));
        }
        var bridgesWithoutNic =
                bridges.stream().filter(bridge -> view.uplinkCandidates(bridge).isEmpty()).toList();
        var findings = new ArrayList<Finding>();
        for (var bridge : bridges) {
            if (!bridgesWithoutNic.contains(bridge)) {
                findings.add(evaluateBridge(view, bridge, forwardingDelayOf.apply(bridge.name())));
            }
        }
        if (!bridgesWithoutNic.isEmpty()) {
            var bridgeNames = bridgesWithoutNic.stream().map(Link::name).collect(joining(", "));
            findings.add(
                    findings.isEmpty()
                            ? Finding.bad(
                                    SUBJECT,
                                    "No NIC is attached to %s, so clients cannot reach any VM."
                                            .formatted(bridgeNames),
                                    CREATE_BRIDGE_REMEDY)
                            : Finding.good(
                                    SUBJECT + " " + bridgeNames,
                                    "No NIC is attached. Use this bridge only for VMs that clients do not need to reach."));
        }
        return List.copyOf(findings);
    }

    private static Finding evaluateBridge(BridgeView view, Link bridge, Duration forwardingDelay) {
        var subject = SUBJECT + " " + bridge.name();
        var uplink = view.uplink(bridge.name());
        if (uplink.health() == Health.FAILED) {
            return Finding.bad(
                    subject,
                    "Clients cannot reach VMs through this bridge: %s.".formatted(uplink.reason()),
                    "Check the cable and bring the NIC up: ip link set %s up"
                            .formatted(view.uplinkCandidates(bridge).getFirst().name()));
        }
        if (bridge.spanningTree()) {
            return Finding.degraded(
                    subject,
                    "STP is enabled, so a VM is unreachable for %d s after it starts on, migrates to or fails over to this server."
                            .formatted(forwardingDelay.toSeconds()),
                    "If the network has no loops, run: ip link set %s type bridge stp_state 0. Disable STP in the network configuration too."
                            .formatted(bridge.name()));
        }
        return uplink.health() == Health.UNKNOWN
                ? Finding.unknown(
                        subject,
                        "Cannot determine which port is the uplink: %s."
                                .formatted(
                                        view.uplinkCandidates(bridge).stream()
                                                .map(Link::name)
                                                .collect(joining(", "))),
                        "Specify the uplink in belay.uplinks.")
                : Finding.good(
                        subject,
                        "The uplink is %s, and STP is disabled."
                                .formatted(view.uplinkCandidates(bridge).getFirst().name()));
    }
}

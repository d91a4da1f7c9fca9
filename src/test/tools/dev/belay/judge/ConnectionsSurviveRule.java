package dev.belay.judge;

import dev.belay.judge.ClientRequest.ConnectionLoss;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/**
 * Checks that clients stay connected to a protected VM while at most one node, or the cluster
 * switch, is faulty.
 *
 * <p>The VM's protection level determines which faults it must survive. Every level covers {@link
 * #ALWAYS_SURVIVABLE_FAULTS}, network uplink faults, damage to one disk copy, and any fault on a
 * node that does not run the VM. Level {@code COMPONENT} adds disk faults, and level {@code SYSTEM}
 * covers all node faults. No level covers a disruption of the VM itself, such as a stop command.
 */
final class ConnectionsSurviveRule implements HistoryRule {
    /**
     * The faults that a VM survives at any level, even on its own server. "node-killed" kills only
     * the node's JVM, "maintained" is planned maintenance, and "wire-loses" is packet loss.
     */
    private static final Set<String> ALWAYS_SURVIVABLE_FAULTS =
            Set.of(
                    "node-killed",
                    "node-hung",
                    "relay-killed",
                    "disk-slow",
                    "wire-congested",
                    "moved",
                    "maintained",
                    "update",
                    "remove",
                    "cut-between",
                    "link-silent",
                    "link-one-way",
                    "link-lossy",
                    "link-large",
                    "link-carrier",
                    "wire-slow",
                    "wire-loses");

    /** These faults can stall the guests of a server for longer than a client waits. */
    private static final Set<String> STALLING_FAULTS = Set.of("node-hung", "disk-slow");

    private static final String NAME = "connections survive covered failures";

    @Override
    public List<Violation> check(ChaosHistory history) {
        return history.requests().stream()
                .filter(request -> request.network().equals(ClientRequest.EXTERNAL_NETWORK))
                .flatMap(request ->
                        request
                                .connectionLoss()
                                .flatMap(loss -> checkConnectionLoss(history, request, loss))
                                .stream())
                .toList();
    }

    private static Optional<Violation> checkConnectionLoss(
            ChaosHistory history, ClientRequest request, ConnectionLoss loss) {
        var protectedSample =
                history.latestSample(request.vm(), request.sentAt())
                        .filter(VmStatusSample::isProtected);
        if (protectedSample.isEmpty()
                || isExpectedTimeout(history, protectedSample.get(), loss)
                || history.wasTestHostStalled(protectedSample.get().at(), loss.at())) {
            return Optional.empty();
        }
        var faults =
                history.faults().stream()
                        .filter(fault -> fault.overlaps(protectedSample.get().at(), loss.at()))
                        .toList();
        return isSurvivalGuaranteed(protectedSample.get(), faults)
                ? Optional.of(
                        new Violation(
                                NAME,
                                loss.at(),
                                request.vm(),
                                "%s, at level %s, with %s"
                                        .formatted(
                                                loss.reason(),
                                                protectedSample.get().level(),
                                                faults.isEmpty()
                                                        ? "no active fault"
                                                        : faults.getFirst().describe())))
                : Optional.empty();
    }

    private static boolean isSurvivalGuaranteed(VmStatusSample sample, List<RecordedFault> faults) {

        long faultyNodeCount =
                faults.stream()
                        .filter(fault -> fault.directlyAffectedVms().isEmpty())
                        .filter(fault -> !fault.isRoutine())
                        .flatMap(fault -> fault.nodes().stream())
                        .distinct()
                        .count();
        // A VM has no second copy during "grow" and "plug", so they are harmless only if no node is
        // faulty.
        var harmlessKinds =
                faultyNodeCount == 0
                        ? Set.of("snapshot", "backup", "grow", "plug")
                        : Set.of("snapshot", "backup");
        boolean vmWasDisrupted =
                faults.stream()
                        .anyMatch(fault ->
                                fault.directlyAffectedVms().contains(sample.vm())
                                        && !harmlessKinds.contains(fault.kind()));
        // A dropped mirror or secondary cannot take over.
        boolean keepsSecondCopy =
                faults.stream()
                        .noneMatch(
                                fault -> fault.isSlowdown() || fault.kind().equals("relay-killed"));
        boolean isSwitchOff = faults.stream().anyMatch(RecordedFault::isSwitchOutage);
        return !vmWasDisrupted
                && faultyNodeCount <= (isSwitchOff ? 0 : 1)
                && faults.stream()
                        .allMatch(fault ->
                                isSurvivableAtAnyLevel(fault, sample)
                                        || (keepsSecondCopy && sample.levelCovers(fault)));
    }

    /** Returns whether the client gave up on a guest that was allowed to keep it waiting. */
    private static boolean isExpectedTimeout(
            ChaosHistory history, VmStatusSample sample, ConnectionLoss loss) {
        long since = sample.at() - RecordedFault.AFTERMATH.toNanos();
        return loss.reason().contains("timed out")
                && history.faults().stream()
                        .filter(fault -> fault.overlaps(since, loss.at()))
                        .anyMatch(fault ->
                                fault.isSwitchOutage()
                                        || (STALLING_FAULTS.contains(fault.kind())
                                                && fault.nodes().contains(sample.server())));
    }

    private static boolean isSurvivableAtAnyLevel(RecordedFault fault, VmStatusSample sample) {
        return fault.isRoutine()
                || !fault.directlyAffectedVms().isEmpty()
                || !fault.nodes().contains(sample.server())
                || fault.kind().startsWith("uplink-")
                || fault.isCopyDamage()
                || ALWAYS_SURVIVABLE_FAULTS.contains(fault.kind());
    }
}

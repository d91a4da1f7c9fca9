package dev.belay.judge;

import dev.belay.judge.ClientRequest.ConnectionLoss;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * At level {@code system} no connection is lost while the faults since the last word that it is
 * protected touch one server; at level {@code component} not while a disk of it fails, and at none
 * while it is another server's fault, or one that a VM may live through anywhere.
 */
final class ConnectionsSurviveRule implements HistoryRule {
    /** The faults that a VM lives through at any level, even on the server where it runs. */
    private static final Set<String> SURVIVABLE_FAULTS =
            Set.of(
                    "node-killed",
                    "maintained",
                    "update",
                    "remove",
                    "cut-between",
                    "wire-slow",
                    "wire-loses");

    private static final String NAME = "connections survive covered failures";

    @Override
    public List<Violation> check(ChaosHistory history) {
        // A connection that is just being opened may hang, see docs/levels.md.
        var establishedConnections =
                history.requests().stream()
                        .filter(request -> request.reply().isPresent())
                        .map(ClientRequest::connection)
                        .collect(Collectors.toSet());
        return history.requests().stream()
                .filter(request -> establishedConnections.contains(request.connection()))
                .filter(request -> request.network().equals(ClientRequest.EXTERNAL_NETWORK))
                .flatMap(request ->
                        request.loss().flatMap(loss -> checkConnectionLoss(history, request, loss)).stream())
                .toList();
    }

    private static Optional<Violation> checkConnectionLoss(ChaosHistory history, ClientRequest request, ConnectionLoss loss) {
        var protectedSample = history.latestSample(request.vm(), request.sentAt()).filter(VmStatusSample::isProtected);
        if (protectedSample.isEmpty() || history.wasStalled(protectedSample.get().at(), loss.at())) {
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
                                                        : faults.getFirst().kind()
                                                                + " on "
                                                                + faults.getFirst().nodes())))
                : Optional.empty();
    }

    private static boolean isSurvivalGuaranteed(VmStatusSample sample, List<RecordedFault> faults) {

        long faultyNodeCount =
                faults.stream()
                        .filter(fault -> fault.vms().isEmpty())
                        .filter(fault -> !isRoutine(fault))
                        .flatMap(fault -> fault.nodes().stream())
                        .distinct()
                        .count();
        // A VM has no second copy while its disk grows.
        var harmlessKinds =
                faultyNodeCount == 0 ? Set.of("snapshot", "backup", "grow") : Set.of("snapshot", "backup");
        boolean vmWasDisrupted =
                faults.stream()
                        .anyMatch(fault ->
                                fault.vms().contains(sample.vm())
                                        && !harmlessKinds.contains(fault.kind()));
        return !vmWasDisrupted
                && faultyNodeCount <= 1
                && (sample.level().equals("SYSTEM")
                        || faults.stream()
                                .allMatch(fault ->
                                        isSurvivableAtAnyLevel(fault, sample)
                                                || (sample.level().equals("COMPONENT")
                                                        && fault.kind().startsWith("disk-"))));
    }

    /** Whether this is no failure at all: a cluster has to live with such things at any time. */
    private static boolean isRoutine(RecordedFault fault) {
        return fault.kind().startsWith("clock-") || Set.of("load", "join").contains(fault.kind());
    }

    /** Whether a VM lives through this fault at every level. */
    private static boolean isSurvivableAtAnyLevel(RecordedFault fault, VmStatusSample sample) {
        return isRoutine(fault)
                || !fault.vms().isEmpty()
                || !fault.nodes().contains(sample.server())
                || fault.kind().startsWith("uplink-")
                || SURVIVABLE_FAULTS.contains(fault.kind());
    }
}

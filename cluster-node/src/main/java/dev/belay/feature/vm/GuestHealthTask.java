package dev.belay.feature.vm;

import dev.belay.decision.Failover;
import dev.belay.decision.status.Concern;
import dev.belay.decision.vm.state.HealthRestarts;
import dev.belay.decision.vm.state.ReplicaIds;
import dev.belay.decision.vm.state.VmState;
import dev.belay.feature.NodeContext;
import dev.belay.model.VmName;
import dev.belay.os.PeriodicTask;
import dev.belay.replica.ServerInspector;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.Optional;

/** Regularly probes the guests on this server that have a health check. */
public final class GuestHealthTask {
    private static final Duration INTERVAL = Duration.ofSeconds(5);

    /** A restart itself is over too quickly to raise an alert. */
    private static final Duration RESTART_NOTICE_TIME = Duration.ofMinutes(15);

    private GuestHealthTask() {}

    public static PeriodicTask of(NodeContext node) {
        node.statusSources()
                .addConcernSource(() ->
                        node.model().activeVms().values().stream()
                                .filter(state -> state.spec().healthCheck().isPresent())
                                .flatMap(state -> restartNotice(state).stream())
                                .toList());
        return new PeriodicTask(
                "guest-health",
                "check the guests' health",
                INTERVAL,
                () -> INTERVAL,
                () -> node.inspector().ifPresent(inspector -> probeAll(node, inspector)));
    }

    private static void probeAll(NodeContext node, ServerInspector inspector) {
        var self = node.settings().self().name();
        for (var state : node.model().activeVms().values()) {
            if (ReplicaIds.current(state)
                    .filter(replica -> replica.server().equals(self))
                    .isPresent()) {
                inspector.probeGuestHealth(state.spec(), () -> isExcused(node, state.name()));
            }
        }
    }

    private static boolean isExcused(NodeContext node, VmName vm) {
        return !node.reader().isCaughtUp()
                || !(node.model().vm(vm) instanceof VmState.Present state)
                || HealthRestarts.isExcused(state, node.model().view());
    }

    private static Optional<Concern> restartNotice(VmState.Present state) {
        return HealthRestarts.restartsSince(state.vm(), Instant.now().minus(RESTART_NOTICE_TIME))
                .max(Comparator.comparing(Failover::startedAt))
                .map(restart ->
                        Concern.notice(
                                "restarted/" + state.name(),
                                Concern.Kind.VM,
                                state.name() + " was restarted after a failed health check",
                                "Belay powered it off because " + restart.cause() + ".",
                                "Check the guest's logs, and: belay vm failovers " + state.name()));
    }
}

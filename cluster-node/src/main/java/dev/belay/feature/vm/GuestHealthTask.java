package dev.belay.feature.vm;

import dev.belay.cluster.version.ClusterFeature;
import dev.belay.decision.Failover;
import dev.belay.decision.VmInput;
import dev.belay.decision.status.Concern;
import dev.belay.decision.vm.state.GuestChecks;
import dev.belay.decision.vm.state.HealthRestarts;
import dev.belay.decision.vm.state.ReplicaIds;
import dev.belay.decision.vm.state.VmState;
import dev.belay.feature.NodeContext;
import dev.belay.model.VmName;
import dev.belay.os.PeriodicTask;
import dev.belay.replica.ServerInspector;
import dev.belay.vm.VmEntity;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.Optional;
import org.apache.pekko.cluster.sharding.typed.javadsl.ClusterSharding;

/** Regularly probes the guests on this server that have a health check. */
public final class GuestHealthTask {
    private static final Duration INTERVAL = Duration.ofSeconds(5);

    /** A failover's reported time is only as exact as this. */
    private static final Duration BOOT_INTERVAL = Duration.ofSeconds(1);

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
                () -> isAnyGuestBooting(node) ? BOOT_INTERVAL : INTERVAL,
                () -> node.inspector().ifPresent(inspector -> probeAll(node, inspector)));
    }

    private static void probeAll(NodeContext node, ServerInspector inspector) {
        var self = node.settings().self().name();
        for (var state : node.model().activeVms().values()) {
            if (ReplicaIds.current(state)
                    .filter(replica -> replica.server().equals(self))
                    .isPresent()) {
                inspector.probeGuestHealth(
                        state.spec(),
                        () -> isExcused(node, state.name()),
                        seen -> reportIfNew(node, state, seen));
            }
        }
    }

    private static boolean isAnyGuestBooting(NodeContext node) {
        return node.inspector().isPresent()
                && node.model().activeVms().values().stream().anyMatch(GuestChecks::isBooting);
    }

    private static void reportIfNew(
            NodeContext node, VmState.Present state, VmInput.GuestCheckSeen seen) {
        if (seen.hasPassed() != GuestChecks.hasPassed(state.vm())
                && node.reader().supports(ClusterFeature.PASSED_CHECKS)) {
            ClusterSharding.get(node.system())
                    .entityRefFor(VmEntity.KEY, state.name().value())
                    .tell(new VmEntity.DeliverInput(seen));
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
                                Concern.RESTART_ID_PREFIX + state.name(),
                                Concern.Kind.VM,
                                state.name() + " was restarted after a failed health check",
                                "Belay powered it off because " + restart.cause() + ".",
                                "Check the guest's logs for the cause. Review the restart: belay vm failovers "
                                        + state.name()));
    }
}

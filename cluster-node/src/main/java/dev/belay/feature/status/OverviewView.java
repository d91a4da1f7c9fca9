package dev.belay.feature.status;

import dev.belay.model.WireName;
import dev.belay.decision.Failover;
import dev.belay.decision.status.VmCondition;
import dev.belay.decision.status.HealthSummary;
import dev.belay.decision.vm.state.RunRights;
import dev.belay.decision.vm.state.VmState.Syncing;
import dev.belay.decision.vm.state.VmState.FailingOver;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.model.ProtectionLevel;
import dev.belay.model.RunRight;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * The whole cluster in one answer, and no more than a page shows at once.
 *
 * @param node the one that answers
 * @param recentFailovers the last failovers and planned moves of all VMs, the newest first
 */
public record OverviewView(
        ServerName node,
        HealthSummary status,
        List<NodeSummary> nodes,
        List<VmSummary> vms,
        @WireName("lately") List<FailoverSummary> recentFailovers) {
    private static final int MAX_RECENT_FAILOVERS = 8;

    /**
     * @param vms how many run there
     * @param failureForecast what would follow, in a few words; null for a witness, for one that is lost,
     *     and in a cluster of many servers: ask for each one then
     */
    public record NodeSummary(
            ServerName name,
            String role,
            String state,
            String api,
            Optional<Integer> memoryMiB,
            Optional<Integer> freeMiB,
            int vms,
            @WireName("ifItDies") Optional<String> failureForecast) {}

    /**
     * @param primary where it runs, or may run
     * @param percent how much of its copy the second server has; null: it is not getting one
     */
    public record VmSummary(
            VmName name,
            ProtectionLevel level,
            VmCondition condition,
            Optional<ServerName> primary,
            Optional<ServerName> secondary,
            boolean lockstep,
            Optional<Integer> percent,
            List<String> tags) {
        static VmSummary of(Present state, VmCondition condition) {
            var spec = state.vm().spec();
            return new VmSummary(
                    spec.name(),
                    spec.level(),
                    condition,
                    // Of one that is lost for certain only the copy is left.
                    RunRights.current(state)
                            .filter(_ -> !(state instanceof FailingOver))
                            .map(RunRight::server),
                    RunRights.secondary(state).map(RunRight::server),
                    state instanceof dev.belay.decision.vm.state.VmState.Lockstep,
                    state instanceof Syncing syncing
                            ? Optional.of(syncing.percent())
                            : Optional.empty(),
                    spec.tags());
        }
    }

    /**
     * One VM's way from one server to another, or back to the same.
     *
     * @param totalMs null while it goes on
     */
    public record FailoverSummary(
            VmName vm,
            Instant startedAt,
            ServerName from,
            Optional<ServerName> to,
            Optional<Long> totalMs,
            boolean planned,
            String cause) {
        private static FailoverSummary of(VmName vm, Failover failover) {
            return new FailoverSummary(
                    vm,
                    failover.firstSymptomAt(),
                    failover.from(),
                    failover.to(),
                    failover.duration().map(Duration::toMillis),
                    failover.isPlanned(),
                    failover.cause());
        }
    }

    static List<FailoverSummary> recentFailovers(List<Present> vms) {
        return vms.stream()
                .flatMap(state ->
                        Stream.concat(state.vm().reports().stream(), state.vm().failover().stream())
                                .map(failover -> FailoverSummary.of(state.vm().spec().name(), failover)))
                .sorted(Comparator.comparing(FailoverSummary::startedAt).reversed())
                .limit(MAX_RECENT_FAILOVERS)
                .toList();
    }
}

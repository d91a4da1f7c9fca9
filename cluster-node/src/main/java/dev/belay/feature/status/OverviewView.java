package dev.belay.feature.status;

import dev.belay.decision.Failover;
import dev.belay.decision.status.HealthSummary;
import dev.belay.decision.status.VmCondition;
import dev.belay.decision.vm.lifecycle.Hotplugs;
import dev.belay.decision.vm.state.GuestChecks;
import dev.belay.decision.vm.state.ReplicaIds;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.FailingOver;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.decision.vm.state.VmState.Syncing;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.WireName;
import dev.belay.model.spec.ProtectionLevel;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * A summary of the whole cluster, with the data for the web console's overview page.
 *
 * @param node the responding node
 * @param recentFailovers the latest failovers and planned migrations of all VMs, newest first
 */
public record OverviewView(
        ServerName node,
        HealthSummary status,
        List<NodeSummary> nodes,
        List<VmSummary> vms,
        @WireName("lately") List<FailoverSummary> recentFailovers) {
    private static final int MAX_RECENT_FAILOVERS = 8;

    /**
     * A node in the overview.
     *
     * @param api the base URL of the node's API and web console
     * @param vmCount the number of VMs that run on the node
     * @param failureForecast summarizes what would happen if the node failed; empty for a witness
     *     or an unreachable node. Large clusters omit all forecasts, so clients must request each
     *     separately.
     */
    public record NodeSummary(
            ServerName name,
            String role,
            String state,
            String api,
            Optional<Integer> memoryMiB,
            Optional<Integer> freeMiB,
            @WireName("vms") int vmCount,
            @WireName("ifItDies") Optional<String> failureForecast,
            boolean voter,
            boolean reachable) {}

    /**
     * A VM in the overview.
     *
     * @param primary the server on which the VM runs or is permitted to run
     * @param secondary the server that holds a standby copy of the VM or its disks
     * @param pending whether changes wait for the VM's next start
     * @param syncPercent the progress of the sync to the secondary; empty if no sync is running
     */
    public record VmSummary(
            VmName name,
            ProtectionLevel level,
            VmCondition condition,
            Optional<ServerName> primary,
            Optional<ServerName> secondary,
            boolean lockstep,
            @WireName("percent") Optional<Integer> syncPercent,
            List<String> tags,
            Optional<String> address,
            int cpus,
            int memoryMiB,
            boolean guestAgent,
            boolean pending,
            boolean standby) {
        static VmSummary of(Present state, VmCondition condition) {
            var spec = state.spec();
            return new VmSummary(
                    spec.name(),
                    spec.level(),
                    condition,
                    // Show no primary while the VM's server is lost, because it is unknown whether
                    // the VM still runs there.
                    ReplicaIds.current(state)
                            .filter(_ -> !(state instanceof FailingOver))
                            .map(ReplicaId::server),
                    ReplicaIds.secondary(state).map(ReplicaId::server),
                    state instanceof VmState.Lockstep,
                    state instanceof Syncing syncing && !syncing.precedesShutdown()
                            ? Optional.of(syncing.percent())
                            : Optional.empty(),
                    spec.tags(),
                    spec.firstAddress(),
                    spec.cpus(),
                    spec.memoryMiB(),
                    spec.guestAgent(),
                    !Hotplugs.plannedSpec(state.vm()).equals(state.vm().requestedSpec()),
                    state.vm().isStandby());
        }
    }

    /**
     * A failover or planned migration of one VM. If the VM restarted in place, {@code to} equals
     * {@code from}.
     *
     * @param totalMs the total duration, or empty while the failover is in progress
     */
    public record FailoverSummary(
            VmName vm,
            Instant startedAt,
            ServerName from,
            Optional<ServerName> to,
            Optional<Long> totalMs,
            boolean planned,
            String cause,
            Optional<GuestChecks.State> guest) {
        private static FailoverSummary of(Vm vm, Failover failover) {
            return new FailoverSummary(
                    vm.spec().name(),
                    failover.firstSymptomAt(),
                    failover.from(),
                    failover.to(),
                    GuestChecks.endOf(vm, failover)
                            .map(end ->
                                    Duration.between(failover.firstSymptomAt(), end).toMillis()),
                    failover.isPlanned(),
                    failover.cause(),
                    GuestChecks.stateAfter(vm, failover));
        }
    }

    static List<FailoverSummary> recentFailovers(List<Present> vms) {
        return vms.stream()
                .flatMap(state ->
                        Stream.concat(
                                        state.vm().failoverReports().stream(),
                                        state.vm().failover().stream())
                                .map(failover -> FailoverSummary.of(state.vm(), failover)))
                .sorted(Comparator.comparing(FailoverSummary::startedAt).reversed())
                .limit(MAX_RECENT_FAILOVERS)
                .toList();
    }
}

package dev.belay.decision.cluster;

import dev.belay.decision.Component;
import dev.belay.decision.QemuInfo;
import dev.belay.decision.StartReport;
import dev.belay.decision.server.ServerState;
import dev.belay.model.Incarnation;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.Placement;
import dev.belay.model.spec.VmSpec;
import io.soabase.recordbuilder.core.RecordBuilder;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/**
 * One node's view of the cluster. It combines the state in the event journal with the current
 * reachability of the servers. It guides placement, but may be stale and is never proof that a
 * server has stopped.
 *
 * <p>The shortages, estimates, quorum and unconfirmed replicas are filled in only for reports to
 * users.
 *
 * @param disarmPeriod present while automatic failover is disabled
 * @param memoryClaims the memory needs of VMs that are waiting, or about to wait, for a server
 * @param shortages the VMs that would not fit elsewhere if all VMs of their server had to fail over
 * @param relatedVms the VMs that should be running and that affect the placement or start of other
 *     VMs
 * @param unconfirmedReplicas replicas that are recorded as running, but may have been killed while
 *     their server could not record that
 */
public record ClusterView(
        List<ServerView> servers,
        Optional<DisarmPeriod> disarmPeriod,
        List<MemoryClaim> memoryClaims,
        Map<VmName, Shortage> shortages,
        ProgressEstimates estimates,
        QuorumStatus quorum,
        Map<VmName, RelatedVm> relatedVms,
        Set<ReplicaId> unconfirmedReplicas) {
    public static final ClusterView EMPTY = new ClusterView(List.of());

    public ClusterView {
        servers = List.copyOf(servers);
        memoryClaims = List.copyOf(memoryClaims);
        shortages = Map.copyOf(shortages);
        relatedVms = Map.copyOf(relatedVms);
        unconfirmedReplicas = Set.copyOf(unconfirmedReplicas);
    }

    public ClusterView(
            List<ServerView> servers,
            Optional<DisarmPeriod> disarmPeriod,
            List<MemoryClaim> claims) {
        this(
                servers,
                disarmPeriod,
                claims,
                Map.of(),
                ProgressEstimates.NONE,
                QuorumStatus.UNKNOWN,
                Map.of(),
                Set.of());
    }

    public ClusterView(List<ServerView> servers) {
        this(servers, Optional.empty(), List.of());
    }

    public ClusterView withShortages(Map<VmName, Shortage> newShortages) {
        return new ClusterView(
                servers,
                disarmPeriod,
                memoryClaims,
                newShortages,
                estimates,
                quorum,
                relatedVms,
                unconfirmedReplicas);
    }

    public ClusterView withEstimates(ProgressEstimates newEstimates) {
        return new ClusterView(
                servers,
                disarmPeriod,
                memoryClaims,
                shortages,
                newEstimates,
                quorum,
                relatedVms,
                unconfirmedReplicas);
    }

    public ClusterView withQuorum(QuorumStatus newQuorum) {
        return new ClusterView(
                servers,
                disarmPeriod,
                memoryClaims,
                shortages,
                estimates,
                newQuorum,
                relatedVms,
                unconfirmedReplicas);
    }

    /** Returns a copy in which the server of the same name is replaced. */
    public ClusterView withServer(ServerView replacement) {
        return new ClusterView(
                servers.stream()
                        .map(server ->
                                server.name().equals(replacement.name()) ? replacement : server)
                        .toList(),
                disarmPeriod,
                memoryClaims,
                shortages,
                estimates,
                quorum,
                relatedVms,
                unconfirmedReplicas);
    }

    public ClusterView withUnconfirmedReplicas(Set<ReplicaId> replicas) {
        return new ClusterView(
                servers,
                disarmPeriod,
                memoryClaims,
                shortages,
                estimates,
                quorum,
                relatedVms,
                replicas);
    }

    public ClusterView withFailoverEnabled() {
        return new ClusterView(
                servers,
                Optional.empty(),
                memoryClaims,
                shortages,
                estimates,
                quorum,
                relatedVms,
                unconfirmedReplicas);
    }

    /** Keeps only the memory claims of VMs that are waiting for their dependencies to start. */
    public ClusterView withOnlyStartOrderClaims() {
        return new ClusterView(
                servers,
                disarmPeriod,
                memoryClaims.stream().filter(MemoryClaim::awaitsStartOrder).toList(),
                shortages,
                estimates,
                quorum,
                relatedVms,
                unconfirmedReplicas);
    }

    public ClusterView withRelatedVms(Map<VmName, RelatedVm> vms) {
        return new ClusterView(
                servers,
                disarmPeriod,
                memoryClaims,
                shortages,
                estimates,
                quorum,
                vms,
                unconfirmedReplicas);
    }

    public ClusterView withVmBootingOn(VmName vm, ServerName server) {
        return withVmOn(vm, server, false);
    }

    public ClusterView withVmMigratedTo(VmName vm, ServerName server) {
        return withVmOn(vm, server, true);
    }

    private ClusterView withVmOn(VmName vm, ServerName server, boolean hasBooted) {
        var updated = new HashMap<>(relatedVms);
        updated.computeIfPresent(
                vm,
                (_, previous) ->
                        new RelatedVm(
                                previous.antiAffinityGroup(), Optional.of(server), hasBooted));
        return withRelatedVms(updated);
    }

    /** Counts the other VMs on the server that share this VM's anti-affinity group. */
    public long antiAffinityConflicts(VmSpec vm, ServerName server) {
        var group = vm.placement().antiAffinityGroup();
        return group.isEmpty()
                ? 0
                : relatedVms.entrySet().stream()
                        .filter(other ->
                                !other.getKey().equals(vm.name())
                                        && other.getValue().antiAffinityGroup().equals(group)
                                        && other.getValue().server().equals(Optional.of(server)))
                        .count();
    }

    /**
     * A VM that belongs to an anti-affinity group or is a start dependency of another VM.
     *
     * @param server where the VM runs or is about to run
     * @param hasBooted whether the VM has run long enough to have booted
     */
    public record RelatedVm(
            Optional<String> antiAffinityGroup, Optional<ServerName> server, boolean hasBooted) {}

    public Optional<ServerView> server(ServerName name) {
        return servers.stream().filter(server -> server.name().equals(name)).findFirst();
    }

    public boolean isInMaintenance(ServerName name) {
        return server(name).filter(server -> server.maintenance().isPresent()).isPresent();
    }

    /**
     * Returns whether another server has just joined and has not reported its QEMU version yet.
     * That server may soon become a migration target.
     */
    public boolean isAnotherServerInitializing(ServerName currentServer) {
        return servers.stream()
                .filter(server -> !server.name().equals(currentServer))
                .anyMatch(server -> server.live() && server.reachable() && server.qemu().isEmpty());
    }

    public Optional<Component> worstUnhealthyComponent(ServerName name, VmSpec vm) {
        return server(name).flatMap(server -> server.worstUnhealthyComponent(vm));
    }

    /**
     * A server's state, as far as it affects placement.
     *
     * @param live whether the server is admitted and not fenced
     * @param reachable whether the server is a cluster member and responds
     * @param suspect whether the server has stopped responding, and the cluster is waiting for its
     *     lease to expire. It still counts as live
     * @param quarantined whether the server has failed so often that it gets new VMs only as a last
     *     resort
     * @param fencingSuspended whether the server is unresponsive but is not being fenced, because
     *     most servers are unresponsive
     * @param freeMiB memory that no VM has reserved
     * @param maintenance present while the server must be kept free of VMs
     * @param qemu empty until the server has reported it
     * @param components the last reported health of its hardware
     * @param startReports the server's report, per VM, on whether it could start that VM
     */
    @RecordBuilder
    public record ServerView(
            ServerName name,
            Incarnation incarnation,
            boolean live,
            boolean reachable,
            boolean suspect,
            boolean quarantined,
            boolean fencingSuspended,
            int freeMiB,
            int memoryMiB,
            Optional<ServerState.Maintenance> maintenance,
            Optional<QemuInfo> qemu,
            List<Component> components,
            Map<VmName, StartReport> startReports)
            implements ClusterViewServerViewBuilder.With {
        public ServerView {
            components = List.copyOf(components);
            startReports = Map.copyOf(startReports);
        }

        public ServerView(
                ServerName name,
                Incarnation incarnation,
                boolean live,
                boolean reachable,
                boolean suspect,
                boolean quarantined,
                boolean fencingSuspended,
                int freeMiB,
                int memoryMiB,
                Optional<ServerState.Maintenance> maintenance,
                Optional<QemuInfo> qemu) {
            this(
                    name,
                    incarnation,
                    live,
                    reachable,
                    suspect,
                    quarantined,
                    fencingSuspended,
                    freeMiB,
                    memoryMiB,
                    maintenance,
                    qemu,
                    List.of(),
                    Map.of());
        }

        public boolean acceptsWork() {
            return live && reachable && !suspect;
        }

        public Optional<Component> worstUnhealthyComponent(VmSpec vm) {
            return components.stream()
                    .filter(Component::isUnhealthy)
                    .filter(component -> isUsedBy(component, vm))
                    .max(Comparator.comparing(Component::health));
        }

        /** Returns a component whose next fault may take the server down. */
        public Optional<Component> lostRedundancy() {
            return components.stream()
                    .filter(component ->
                            component.kind().describesRedundancy() && component.isUnhealthy())
                    .findFirst();
        }

        public Optional<Component> worstUnhealthyComponent(Component.Kind kind) {
            return components.stream()
                    .filter(component -> component.kind() == kind && component.isUnhealthy())
                    .max(Comparator.comparing(Component::health));
        }

        /**
         * Returns whether the VM depends on the component. {@code DISK} is the storage for VM
         * files, {@code DRIVE} is a physical drive, and {@code PRESSURE} is Linux pressure stall
         * information.
         */
        private static boolean isUsedBy(Component component, VmSpec vm) {
            return switch (component.kind()) {
                case DISK -> vm.disks().stream().anyMatch(disk -> disk.kind() != DiskKind.SHARED);
                case UPLINK ->
                        vm.nics().stream().anyMatch(nic -> nic.bridge().equals(component.name()));
                case MEMORY, TEMPERATURE, DRIVE -> true;
                case PRESSURE, DISK_SPEED, LINK_LOSS, LINK_DELAY -> false;
                // The server still works, and a migration would add load and risk.
                case RAID, ZFS_POOL, POWER_SUPPLY, FAN, BOND -> false;
            };
        }

        public ServerView withoutQuarantine() {
            return withQuarantined(false);
        }

        public ServerView withFreeMemory(int newFreeMiB) {
            return withFreeMiB(newFreeMiB);
        }

        /** Returns this server as if it were responding again and ran no VMs. */
        public ServerView asRecovered() {
            return with().live(true)
                    .reachable(true)
                    .suspect(false)
                    .fencingSuspended(false)
                    .freeMiB(memoryMiB)
                    .build();
        }
    }

    /**
     * The memory needed by a VM that should run but has not been placed yet.
     *
     * @param excludedServers servers that refused the VM or are ruled out as failover targets
     * @param awaitsStartOrder whether the VM is waiting only for its dependencies to start. That
     *     wait has a time limit.
     */
    public record MemoryClaim(
            VmName vm,
            int priority,
            int memoryMiB,
            Placement placement,
            List<ServerName> excludedServers,
            boolean awaitsStartOrder) {
        public MemoryClaim {
            excludedServers = List.copyOf(excludedServers);
        }

        public MemoryClaim(
                VmName vm,
                int priority,
                int memoryMiB,
                Placement placement,
                List<ServerName> excludedServers) {
            this(vm, priority, memoryMiB, placement, excludedServers, false);
        }
    }

    /**
     * Describes the memory that a VM would lack if its server failed. The VM alone would fit on
     * another server, but other VMs of the failed server take the memory first.
     *
     * @param competingVms those other VMs; the list may be truncated
     * @param unlistedCount how many VMs were omitted from {@code competingVms}
     * @param missingMiB the smallest shortfall on any eligible server
     */
    public record Shortage(List<VmName> competingVms, int unlistedCount, int missingMiB) {
        public Shortage {
            competingVms = List.copyOf(competingVms);
        }
    }
}

package dev.belay.decision.cluster;

import dev.belay.decision.Component;
import dev.belay.decision.QemuInfo;
import dev.belay.decision.server.ServerState;
import dev.belay.model.DiskKind;
import dev.belay.model.Incarnation;
import dev.belay.model.Placement;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import io.soabase.recordbuilder.core.RecordBuilder;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * The servers as the deciding node knows them: journal and reachability together. Advice for
 * placement, never proof.
 *
 * @param disarmPeriod while automatic moves are switched off
 * @param claims of VMs that wait for room or soon will
 * @param shortages VMs that would find no room elsewhere if all VMs of their server needed some;
 *     looked for only when people are told
 * @param estimates likewise
 * @param votes likewise
 * @param relatedVms the wanted VMs that the placement or start of others depends on
 */
public record ClusterView(
        List<ServerView> servers,
        Optional<DisarmPeriod> disarmPeriod,
        List<MemoryClaim> claims,
        Map<VmName, Shortage> shortages,
        ProgressEstimates estimates,
        QuorumStatus votes,
        Map<VmName, RelatedVm> relatedVms) {
    public static final ClusterView EMPTY = new ClusterView(List.of());

    public ClusterView {
        servers = List.copyOf(servers);
        claims = List.copyOf(claims);
        shortages = Map.copyOf(shortages);
        relatedVms = Map.copyOf(relatedVms);
    }

    /** No shortage is known. */
    public ClusterView(
            List<ServerView> servers, Optional<DisarmPeriod> disarmPeriod, List<MemoryClaim> claims) {
        this(servers, disarmPeriod, claims, Map.of(), ProgressEstimates.NONE, QuorumStatus.UNKNOWN, Map.of());
    }

    /** Armed, and nobody waits. */
    public ClusterView(List<ServerView> servers) {
        this(servers, Optional.empty(), List.of());
    }

    public ClusterView with(Map<VmName, Shortage> newShortages) {
        return new ClusterView(servers, disarmPeriod, claims, newShortages, estimates, votes, relatedVms);
    }

    public ClusterView with(ProgressEstimates newEstimates) {
        return new ClusterView(servers, disarmPeriod, claims, shortages, newEstimates, votes, relatedVms);
    }

    public ClusterView with(QuorumStatus newVotes) {
        return new ClusterView(servers, disarmPeriod, claims, shortages, estimates, newVotes, relatedVms);
    }

    /** Gives the view that there would be if this were so of that server. */
    public ClusterView with(ServerView replacement) {
        return new ClusterView(
                servers.stream()
                        .map(server -> server.name().equals(replacement.name()) ? replacement : server)
                        .toList(),
                disarmPeriod,
                claims,
                shortages,
                estimates,
                votes,
                relatedVms);
    }

    /** Gives the view that there would be without a disarming. */
    public ClusterView asArmed() {
        return new ClusterView(
                servers, Optional.empty(), claims, shortages, estimates, votes, relatedVms);
    }

    public ClusterView withOnlyStartOrderClaims() {
        return new ClusterView(
                servers,
                disarmPeriod,
                claims.stream().filter(MemoryClaim::awaitsStartOrder).toList(),
                shortages,
                estimates,
                votes,
                relatedVms);
    }

    public ClusterView withRelatedVms(Map<VmName, RelatedVm> vms) {
        return new ClusterView(servers, disarmPeriod, claims, shortages, estimates, votes, vms);
    }

    /** Returns the view as if that VM were booting on this server. */
    public ClusterView withBooting(VmName vm, ServerName server) {
        return withVmOn(vm, server, false);
    }

    /** Returns the view as if that VM had moved to this server without a reboot. */
    public ClusterView withMigrated(VmName vm, ServerName server) {
        return withVmOn(vm, server, true);
    }

    private ClusterView withVmOn(VmName vm, ServerName server, boolean isUp) {
        var updated = new HashMap<>(relatedVms);
        updated.computeIfPresent(
                vm, (_, previous) -> new RelatedVm(previous.antiAffinityGroup(), Optional.of(server), isUp));
        return withRelatedVms(updated);
    }

    /** Counts the VMs on a server that this one should stay apart from. */
    public long antiAffinityConflicts(VmSpec vm, ServerName server) {
        var group = vm.placement().apart();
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
     * A VM that has an anti-affinity group, or that another one starts after.
     *
     * @param server where it runs or is about to
     * @param isUp whether it has run long enough to have booted
     */
    public record RelatedVm(Optional<String> antiAffinityGroup, Optional<ServerName> server, boolean isUp) {}

    public Optional<ServerView> server(ServerName name) {
        return servers.stream().filter(server -> server.name().equals(name)).findFirst();
    }

    /** Whether what is on this server shall leave it. */
    public boolean isInMaintenance(ServerName name) {
        return server(name).filter(server -> server.maintenance().isPresent()).isPresent();
    }

    /**
     * Whether a server other than {@code currentServer} has just come, and has not told yet what it runs VMs
     * with. What cannot leave {@code currentServer} now may be able to in a moment.
     */
    public boolean isAnotherServerInitializing(ServerName currentServer) {
        return servers.stream()
                .filter(server -> !server.name().equals(currentServer))
                .anyMatch(server -> server.live() && server.reachable() && server.qemu().isEmpty());
    }

    /** The sickest part of this server that such a VM uses. */
    public Optional<Component> worstUnhealthyComponent(ServerName name, VmSpec vm) {
        return server(name).flatMap(server -> server.worstUnhealthyComponent(vm));
    }

    /**
     * @param live admitted and not fenced
     * @param reachable a member of the cluster that answers
     * @param suspect live, but its lease is waited out, as it did not answer
     * @param quarantined lost so often that it gets new VMs only when no other one can take them
     * @param fencingSuspended does not answer, and is not fenced because most servers do not
     * @param freeMiB memory that no VM has reserved
     * @param maintenance while it is to be empty
     * @param qemu empty: not told yet
     * @param components how its parts are, as far as it has told
     * @param missingPrerequisites what keeps it from starting a VM that it may have to take, as far as it has told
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
            Map<VmName, String> missingPrerequisites)
            implements ClusterViewServerViewBuilder.With {
        public ServerView {
            components = List.copyOf(components);
            missingPrerequisites = Map.copyOf(missingPrerequisites);
        }

        /** Nothing is known of its parts. */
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

        /** Reachable, not fenced and not in doubt: it can be given work. */
        public boolean acceptsWork() {
            return live && reachable && !suspect;
        }

        /** The sickest of its parts that such a VM uses. */
        public Optional<Component> worstUnhealthyComponent(VmSpec vm) {
            return components.stream()
                    .filter(Component::isSick)
                    .filter(component -> isUsedBy(component, vm))
                    .max(Comparator.comparing(Component::health));
        }

        /** The sickest of its parts of this kind. */
        public Optional<Component> worstUnhealthyComponent(Component.Kind kind) {
            return components.stream()
                    .filter(component -> component.kind() == kind && component.isSick())
                    .max(Comparator.comparing(Component::health));
        }

        private static boolean isUsedBy(Component component, VmSpec vm) {
            return switch (component.kind()) {
                case DISK -> vm.disks().stream().anyMatch(disk -> disk.kind() != DiskKind.SHARED);
                case UPLINK ->
                        vm.nics().stream().anyMatch(nic -> nic.bridge().equals(component.name()));
                case MEMORY, TEMPERATURE, DRIVE -> true;
                case PRESSURE -> false;
            };
        }

        /** Gives this server as if it had not been lost so often. */
        public ServerView withoutQuarantine() {
            return withQuarantined(false);
        }

        /** Gives this server as if it had so much memory that no VM has reserved. */
        public ServerView withFreeMemory(int newFreeMiB) {
            return withFreeMiB(newFreeMiB);
        }

        /** Gives this server as if it answered, and nothing were on it. */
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
     * A VM that shall run and has no room yet.
     *
     * @param excludedServers servers that it cannot have now: they refused it, or it may not move there
     * @param awaitsStartOrder whether it waits only for its start order, which is limited in time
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

        public MemoryClaim(VmName vm, int priority, int memoryMiB, Placement placement, List<ServerName> excludedServers) {
            this(vm, priority, memoryMiB, placement, excludedServers, false);
        }
    }

    /**
     * There is room elsewhere for one VM of a server, and not for all of them.
     *
     * @param competingVms those of the same server that take the room, or some of them
     * @param unlistedCount how many else do
     * @param missingMiB on the server that comes closest
     */
    public record Shortage(List<VmName> competingVms, int unlistedCount, int missingMiB) {
        public Shortage {
            competingVms = List.copyOf(competingVms);
        }
    }
}

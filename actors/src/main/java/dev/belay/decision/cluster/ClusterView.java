package dev.belay.decision.cluster;

import dev.belay.decision.Component;
import dev.belay.decision.Qemu;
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
 * @param disarming while automatic moves are switched off
 * @param claims of VMs that wait for room or soon will
 * @param shortages VMs that would find no room elsewhere if all VMs of their server needed some;
 *     looked for only when people are told
 * @param outlook likewise
 * @param votes likewise
 * @param related the wanted VMs that the placement or start of others depends on
 */
public record ClusterView(
        List<ServerView> servers,
        Optional<Disarming> disarming,
        List<Claim> claims,
        Map<VmName, Shortage> shortages,
        Outlook outlook,
        Votes votes,
        Map<VmName, Related> related) {
    public static final ClusterView EMPTY = new ClusterView(List.of());

    public ClusterView {
        servers = List.copyOf(servers);
        claims = List.copyOf(claims);
        shortages = Map.copyOf(shortages);
        related = Map.copyOf(related);
    }

    /** No shortage is known. */
    public ClusterView(
            List<ServerView> servers, Optional<Disarming> disarming, List<Claim> claims) {
        this(servers, disarming, claims, Map.of(), Outlook.NONE, Votes.UNKNOWN, Map.of());
    }

    /** Armed, and nobody waits. */
    public ClusterView(List<ServerView> servers) {
        this(servers, Optional.empty(), List.of());
    }

    public ClusterView with(Map<VmName, Shortage> found) {
        return new ClusterView(servers, disarming, claims, found, outlook, votes, related);
    }

    public ClusterView with(Outlook told) {
        return new ClusterView(servers, disarming, claims, shortages, told, votes, related);
    }

    public ClusterView with(Votes counted) {
        return new ClusterView(servers, disarming, claims, shortages, outlook, counted, related);
    }

    /** Gives the view that there would be if this were so of that server. */
    public ClusterView with(ServerView changed) {
        return new ClusterView(
                servers.stream()
                        .map(server -> server.name().equals(changed.name()) ? changed : server)
                        .toList(),
                disarming,
                claims,
                shortages,
                outlook,
                votes,
                related);
    }

    /** Gives the view that there would be without a disarming. */
    public ClusterView armed() {
        return new ClusterView(
                servers, Optional.empty(), claims, shortages, outlook, votes, related);
    }

    public ClusterView withOrderedClaimsOnly() {
        return new ClusterView(
                servers,
                disarming,
                claims.stream().filter(Claim::isOrdered).toList(),
                shortages,
                outlook,
                votes,
                related);
    }

    public ClusterView withRelated(Map<VmName, Related> vms) {
        return new ClusterView(servers, disarming, claims, shortages, outlook, votes, vms);
    }

    /** Returns the view as if that VM were booting on this server. */
    public ClusterView withBooting(VmName vm, ServerName server) {
        return with(vm, server, false);
    }

    /** Returns the view as if that VM had moved to this server without a reboot. */
    public ClusterView withMoved(VmName vm, ServerName server) {
        return with(vm, server, true);
    }

    private ClusterView with(VmName vm, ServerName server, boolean isUp) {
        var all = new HashMap<>(related);
        all.computeIfPresent(
                vm, (_, known) -> new Related(known.apart(), Optional.of(server), isUp));
        return withRelated(all);
    }

    /** Counts the VMs on a server that this one should stay apart from. */
    public long rivals(VmSpec vm, ServerName server) {
        var group = vm.placement().apart();
        return group.isEmpty()
                ? 0
                : related.entrySet().stream()
                        .filter(other ->
                                !other.getKey().equals(vm.name())
                                        && other.getValue().apart().equals(group)
                                        && other.getValue().server().equals(Optional.of(server)))
                        .count();
    }

    /**
     * A VM that has an anti-affinity group, or that another one starts after.
     *
     * @param server where it runs or is about to
     * @param isUp whether it has run long enough to have booted
     */
    public record Related(Optional<String> apart, Optional<ServerName> server, boolean isUp) {}

    public Optional<ServerView> server(ServerName name) {
        return servers.stream().filter(server -> server.name().equals(name)).findFirst();
    }

    /** Whether what is on this server shall leave it. */
    public boolean isEmptied(ServerName name) {
        return server(name).filter(server -> server.maintenance().isPresent()).isPresent();
    }

    /**
     * Whether a server other than {@code here} has just come, and has not told yet what it runs VMs
     * with. What cannot leave {@code here} now may be able to in a moment.
     */
    public boolean isAnotherNew(ServerName here) {
        return servers.stream()
                .filter(server -> !server.name().equals(here))
                .anyMatch(server -> server.live() && server.reachable() && server.qemu().isEmpty());
    }

    /** The sickest part of this server that such a VM uses. */
    public Optional<Component> sick(ServerName name, VmSpec vm) {
        return server(name).flatMap(server -> server.sick(vm));
    }

    /**
     * @param live admitted and not fenced
     * @param reachable a member of the cluster that answers
     * @param doubted live, but its lease is waited out, as it did not answer
     * @param quarantined lost so often that it gets new VMs only when no other one can take them
     * @param frozen does not answer, and is not fenced because most servers do not
     * @param freeMiB memory that no VM has reserved
     * @param maintenance while it is to be empty
     * @param qemu empty: not told yet
     * @param components how its parts are, as far as it has told
     * @param lacks what keeps it from starting a VM that it may have to take, as far as it has told
     */
    @RecordBuilder
    public record ServerView(
            ServerName name,
            Incarnation incarnation,
            boolean live,
            boolean reachable,
            boolean doubted,
            boolean quarantined,
            boolean frozen,
            int freeMiB,
            int memoryMiB,
            Optional<ServerState.Maintenance> maintenance,
            Optional<Qemu> qemu,
            List<Component> components,
            Map<VmName, String> lacks)
            implements ClusterViewServerViewBuilder.With {
        public ServerView {
            components = List.copyOf(components);
            lacks = Map.copyOf(lacks);
        }

        /** Nothing is known of its parts. */
        public ServerView(
                ServerName name,
                Incarnation incarnation,
                boolean live,
                boolean reachable,
                boolean doubted,
                boolean quarantined,
                boolean frozen,
                int freeMiB,
                int memoryMiB,
                Optional<ServerState.Maintenance> maintenance,
                Optional<Qemu> qemu) {
            this(
                    name,
                    incarnation,
                    live,
                    reachable,
                    doubted,
                    quarantined,
                    frozen,
                    freeMiB,
                    memoryMiB,
                    maintenance,
                    qemu,
                    List.of(),
                    Map.of());
        }

        /** Reachable, not fenced and not in doubt: it can be given work. */
        public boolean answers() {
            return live && reachable && !doubted;
        }

        /** The sickest of its parts that such a VM uses. */
        public Optional<Component> sick(VmSpec vm) {
            return components.stream()
                    .filter(Component::isSick)
                    .filter(component -> isUsed(component, vm))
                    .max(Comparator.comparing(Component::health));
        }

        /** The sickest of its parts of this kind. */
        public Optional<Component> sick(Component.Kind kind) {
            return components.stream()
                    .filter(component -> component.kind() == kind && component.isSick())
                    .max(Comparator.comparing(Component::health));
        }

        private static boolean isUsed(Component component, VmSpec vm) {
            return switch (component.kind()) {
                case DISK -> vm.disks().stream().anyMatch(disk -> disk.kind() != DiskKind.SHARED);
                case UPLINK ->
                        vm.nics().stream().anyMatch(nic -> nic.bridge().equals(component.name()));
                case MEMORY, TEMPERATURE, DRIVE -> true;
                case PRESSURE -> false;
            };
        }

        /** Gives this server as if it had not been lost so often. */
        public ServerView released() {
            return withQuarantined(false);
        }

        /** Gives this server as if it had so much memory that no VM has reserved. */
        public ServerView withFree(int changedMiB) {
            return withFreeMiB(changedMiB);
        }

        /** Gives this server as if it answered, and nothing were on it. */
        public ServerView back() {
            return with().live(true)
                    .reachable(true)
                    .doubted(false)
                    .frozen(false)
                    .freeMiB(memoryMiB)
                    .build();
        }
    }

    /**
     * A VM that shall run and has no room yet.
     *
     * @param no servers that it cannot have now: they refused it, or it may not move there
     * @param isOrdered whether it waits only for its start order, which is limited in time
     */
    public record Claim(
            VmName vm,
            int priority,
            int memoryMiB,
            Placement wish,
            List<ServerName> no,
            boolean isOrdered) {
        public Claim {
            no = List.copyOf(no);
        }

        public Claim(VmName vm, int priority, int memoryMiB, Placement wish, List<ServerName> no) {
            this(vm, priority, memoryMiB, wish, no, false);
        }
    }

    /**
     * There is room elsewhere for one VM of a server, and not for all of them.
     *
     * @param first those of the same server that take the room, or some of them
     * @param more how many else do
     * @param missingMiB on the server that comes closest
     */
    public record Shortage(List<VmName> first, int more, int missingMiB) {
        public Shortage {
            first = List.copyOf(first);
        }
    }
}

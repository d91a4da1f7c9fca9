package dev.belay.setup;

import dev.belay.cluster.NodeDirectory.Node;
import dev.belay.cluster.Singletons;
import dev.belay.decision.backup.BackupJobs;
import dev.belay.decision.membership.MemberList;
import dev.belay.decision.membership.MembershipEvent;
import dev.belay.decision.membership.MembershipStateMachine;
import dev.belay.decision.membership.RecoveryEvents;
import dev.belay.decision.server.ServerEvent;
import dev.belay.decision.server.ServerEventApplier;
import dev.belay.decision.server.ServerState;
import dev.belay.decision.shutdown.ClusterShutdown;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmEventHandler;
import dev.belay.decision.vm.state.VmState;
import dev.belay.model.JournalEvent;
import dev.belay.persistence.raft.OfflineJournal;
import dev.belay.server.ServerEntity;
import java.io.IOException;
import java.time.Instant;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.apache.pekko.persistence.typed.PersistenceId;

/**
 * Recovers the entities from a copy of the cluster log, and appends the events of a recovery to
 * that copy.
 */
final class RecoveredState {
    private final OfflineJournal journal;

    /** This map and the next are keyed by persistence ID. */
    private final Map<String, VmState> vms = new TreeMap<>();

    private final Map<String, ServerState> servers = new TreeMap<>();
    private MemberList members = MemberList.EMPTY;
    private ClusterShutdown shutdown = ClusterShutdown.NONE;
    private final Instant lastChange;
    private final boolean hasBackups;

    RecoveredState(OfflineJournal journal) {
        this.journal = journal;
        var history = journal.history();
        var singletons =
                Set.of(Singletons.MEMBERS.persistenceId(), Singletons.SHUTDOWN.persistenceId());
        for (var id : history.entities().persistenceIds()) {
            if (id.startsWith("cluster|") && !singletons.contains(id)) {
                continue; // Damage there must not prevent a recovery.
            }
            switch (history.entities().stateOf(id)) {
                case VmState vm -> vms.put(id, vm);
                case ServerState server -> servers.put(id, server);
                case MemberList list -> members = list;
                case ClusterShutdown state -> shutdown = state;
                default -> {}
            }
        }
        lastChange = history.lastEventAt();
        hasBackups =
                Stream.of(Singletons.BACKUP_JOBS, Singletons.BACKUP_PLANS)
                        .anyMatch(singleton ->
                                history.entities()
                                        .persistenceIds()
                                        .contains(singleton.persistenceId()));
    }

    private void apply(String id, Object event) {
        switch (event) {
            case VmEvent change ->
                    vms.put(
                            id,
                            VmEventHandler.apply(
                                    vms.getOrDefault(id, VmEventHandler.INITIAL_STATE), change));
            case ServerEvent change ->
                    servers.put(id, ServerEventApplier.apply(server(id), change));
            case MembershipEvent change -> members = MembershipStateMachine.apply(members, change);
            case ClusterShutdown.Event change -> shutdown = shutdown.apply(change);
            default -> {}
        }
    }

    private ServerState server(String id) {
        return servers.getOrDefault(id, ServerEventApplier.INITIAL_STATE);
    }

    /** Stops all VMs, fences all servers, and makes the survivor the only member. */
    void recover(ServerState.Server survivor, String address, List<Node> lostNodes, Instant at)
            throws IOException {
        journal.upgradeToNewestVersion();
        for (var id : List.copyOf(vms.keySet())) {
            if (vms.get(id) instanceof VmState.Present vm) {
                append(id, RecoveryEvents.stopVm(vm, at));
            }
        }
        if (shutdown.phase() != ClusterShutdown.Phase.NONE) {
            // Its VMs must not start by themselves (safety rule 36).
            append(
                    Singletons.SHUTDOWN.persistenceId(),
                    List.of(new ClusterShutdown.ShutdownAdvanced(at, ClusterShutdown.Phase.NONE)));
        }
        if (hasBackups) {
            // They would save stale disks as the newest backups, and age out those with later data.
            append(
                    Singletons.BACKUP_JOBS.persistenceId(),
                    List.of(new BackupJobs.BackupsPaused(at)));
        }
        var name = survivor.name();
        var survivorId = PersistenceId.of(ServerEntity.KEY.name(), name.value()).id();
        var lostNames = new LinkedHashSet<>(lostNodes.stream().map(Node::name).toList());
        for (var id : List.copyOf(servers.keySet())) {
            if (!id.equals(survivorId) && server(id) instanceof ServerState.Registered lost) {
                lostNames.add(lost.server().name());
                append(id, RecoveryEvents.fenceLostServer(lost, at));
            }
        }
        append(survivorId, RecoveryEvents.resetSurvivor(server(survivorId), survivor, at));
        var member = new MemberList.Member(name, false, address, name.value());
        append(
                Singletons.MEMBERS.persistenceId(),
                List.of(new MembershipEvent.ClusterRecovered(at, member, List.copyOf(lostNames))));
    }

    private void append(String id, List<? extends JournalEvent> events) throws IOException {
        for (var event : events) {
            apply(id, event);
            journal.append(id, List.of(event));
        }
    }

    List<Vm> vms() {
        return vms.values().stream()
                .filter(VmState.Present.class::isInstance)
                .map(state -> ((VmState.Present) state).vm())
                .toList();
    }

    MemberList members() {
        return members;
    }

    boolean isEmpty() {
        return servers.isEmpty();
    }

    /** Returns the time of the last event before the recovery. */
    Instant lastChange() {
        return lastChange;
    }
}

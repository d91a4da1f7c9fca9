package dev.belay.explore;

import dev.belay.cluster.JournalFeed;
import dev.belay.decision.server.ServerEvent;
import dev.belay.decision.server.ServerEventApplier;
import dev.belay.decision.server.ServerState;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmEventHandler;
import dev.belay.decision.vm.state.VmState;
import dev.belay.explore.Message.EntityId;
import dev.belay.model.Epoch;
import dev.belay.model.GuardedEvent;
import dev.belay.model.Incarnation;
import dev.belay.model.JournalGuard;
import dev.belay.model.ServerName;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Models the replicated journal. Each VM and each server has an entity (event-sourced actor), whose
 * state and sequence number this model holds. Appends are assumed to be atomic; the real journal's
 * tests verify that.
 *
 * <p>The model also tracks each server's incarnation, a number that grows whenever the server is
 * admitted again. The guards (preconditions) of events are checked against these numbers.
 *
 * <p>Each {@link Rule} is a safety mechanism that a test can disable.
 */
final class JournalModel {
    private final WorldConfig config;
    private final VmState[] vms;
    private final int[] vmSequenceNrs;
    private final ServerState[] servers;
    private final int[] serverSequenceNrs;
    private final Incarnation[] latestIncarnations;
    private final Incarnation[] fencedIncarnations;
    private final Incarnation[] suspectIncarnations;

    /**
     * For each VM, the servers whose stale disk copies wrongly count as up to date. This is empty
     * unless a {@link Rule} is disabled.
     */
    private final List<Set<ServerName>> serversWronglyUpToDate;

    /** If not null, this set collects every state transition. */
    @Nullable Set<String> transitions;

    /** If not null, this list collects every event. */
    @Nullable List<JournalFeed.Entry> entries;

    JournalModel(WorldConfig config) {
        this.config = config;
        vms = new VmState[config.vms().size()];
        Arrays.fill(vms, VmEventHandler.INITIAL_STATE);
        vmSequenceNrs = new int[vms.length];
        servers = new ServerState[config.servers().size()];
        Arrays.fill(servers, new ServerState.Unknown());
        serverSequenceNrs = new int[servers.length];
        latestIncarnations = new Incarnation[servers.length];
        fencedIncarnations = new Incarnation[servers.length];
        suspectIncarnations = new Incarnation[servers.length];
        Arrays.fill(suspectIncarnations, Incarnation.NONE);
        Arrays.fill(latestIncarnations, Incarnation.NONE);
        Arrays.fill(fencedIncarnations, Incarnation.NONE);
        serversWronglyUpToDate = new ArrayList<>(Collections.nCopies(vms.length, Set.of()));
    }

    private JournalModel(JournalModel other) {
        config = other.config;
        vms = other.vms.clone();
        vmSequenceNrs = other.vmSequenceNrs.clone();
        servers = other.servers.clone();
        serverSequenceNrs = other.serverSequenceNrs.clone();
        latestIncarnations = other.latestIncarnations.clone();
        fencedIncarnations = other.fencedIncarnations.clone();
        suspectIncarnations = other.suspectIncarnations.clone();
        serversWronglyUpToDate = new ArrayList<>(other.serversWronglyUpToDate);
    }

    JournalModel copy() {
        return new JournalModel(this);
    }

    VmState vmState(int vmIndex) {
        return vms[vmIndex];
    }

    ServerState serverState(int serverIndex) {
        return servers[serverIndex];
    }

    /**
     * Returns the VM's state as its entity sees it. If a {@link Rule} is disabled, stale disk
     * copies may be marked as up to date.
     */
    VmState stateSeenByEntity(int vmIndex, VmState state) {
        if (!config.isEnabled(Rule.VERDICTS_OUTDATE_NOTHING)
                && state instanceof VmState.Present present) {
            return EntityStateKeys.withoutLostCopies(present);
        }
        var staleServers = serversWronglyUpToDate.get(vmIndex);
        return staleServers.isEmpty() || !(state instanceof VmState.Present present)
                ? state
                : EntityStateKeys.withExtraUpToDateServers(present, staleServers);
    }

    /** {@code SoloGranted} lets one replica of a pair continue without the other (the loser). */
    private void trackStaleCopies(int vmIndex, VmState before, VmEvent event) {
        var rule =
                event instanceof VmEvent.SoloGranted
                        ? Rule.MARK_LOSER_DISK_OUTDATED
                        : Rule.MARK_PEER_DISK_OUTDATED_ON_RESTART;
        if (!(vms[vmIndex] instanceof VmState.Present newState)
                || !(before instanceof VmState.Present oldState)) {
            serversWronglyUpToDate.set(vmIndex, Set.of());
        } else if (event instanceof VmEvent.LockstepReached
                || event instanceof VmEvent.MirrorReached) {
            serversWronglyUpToDate.set(vmIndex, Set.of());
        } else if (!config.isEnabled(rule)) {
            var staleServers = new HashSet<>(oldState.vm().upToDateServers());
            staleServers.removeAll(newState.vm().upToDateServers());
            staleServers.addAll(serversWronglyUpToDate.get(vmIndex));
            serversWronglyUpToDate.set(vmIndex, Set.copyOf(staleServers));
        }
    }

    Object state(EntityId entityId) {
        return entityId.isVm() ? vms[entityId.index()] : servers[entityId.index()];
    }

    int sequenceNr(EntityId entityId) {
        return entityId.isVm()
                ? vmSequenceNrs[entityId.index()]
                : serverSequenceNrs[entityId.index()];
    }

    Incarnation latestIncarnation(int serverIndex) {
        return latestIncarnations[serverIndex];
    }

    boolean isCurrent(int serverIndex, Incarnation incarnation) {
        return incarnation.equals(latestIncarnations[serverIndex])
                && incarnation.isAfter(fencedIncarnations[serverIndex]);
    }

    boolean isSuspect(int serverIndex, Incarnation incarnation) {
        return isCurrent(serverIndex, incarnation)
                && incarnation.equals(suspectIncarnations[serverIndex]);
    }

    /** Returns whether this incarnation may renew its lease and be assigned VMs. */
    boolean mayGrantLeaseTo(int serverIndex, Incarnation incarnation) {
        return isCurrent(serverIndex, incarnation)
                && !(isSuspect(serverIndex, incarnation)
                        && config.isEnabled(Rule.NO_LEASES_OR_VMS_FOR_SUSPECTS));
    }

    /** Returns each server's latest incarnation, or {@code NONE} if it is fenced. */
    Incarnation[] currentIncarnations() {
        var current = latestIncarnations.clone();
        for (int i = 0; i < current.length; i++) {
            if (!isCurrent(i, current[i])) {
                current[i] = Incarnation.NONE;
            }
        }
        return current;
    }

    private boolean areGuardsSatisfied(Object event) {
        if (!(event instanceof GuardedEvent guarded)
                || !config.isEnabled(Rule.JOURNAL_CHECKS_PRECONDITIONS)) {
            return true;
        }
        for (var guard : guarded.guards()) {
            boolean satisfied =
                    switch (guard) {
                        case JournalGuard.Grants(var server, var incarnation) ->
                                mayGrantLeaseTo(config.serverIndex(server), incarnation);
                        case JournalGuard.Admits(var server, var incarnation) ->
                                incarnation.isAfter(latestIncarnations[config.serverIndex(server)]);
                        case JournalGuard.Suspects(var server, var incarnation) ->
                                isCurrent(config.serverIndex(server), incarnation);
                        case JournalGuard.Trusts(var server, var incarnation) ->
                                isCurrent(config.serverIndex(server), incarnation);
                        case JournalGuard.Fences _ -> true;
                    };
            if (!satisfied) {
                return false;
            }
        }
        return true;
    }

    /**
     * Appends the events atomically.
     *
     * @return null on success, otherwise the reason for the rejection
     * @throws InvariantViolationException if a stored event violates an invariant
     */
    @Nullable String append(EntityId entityId, int expectedSequenceNr, List<Object> events) {
        if (expectedSequenceNr != sequenceNr(entityId)
                && config.isEnabled(Rule.UNIQUE_SEQUENCE_NUMBERS)) {
            return "sequence number conflict";
        }
        for (var event : events) {
            if (!areGuardsSatisfied(event)) {
                return "a guard rejected " + event;
            }
        }
        for (var event : events) {
            store(entityId, event);
        }
        return null;
    }

    private void store(EntityId entityId, Object event) {
        if (event instanceof GuardedEvent guarded) {
            for (var guard : guarded.guards()) {
                switch (guard) {
                    case JournalGuard.Grants _ -> {}
                    case JournalGuard.Suspects(var server, var incarnation) ->
                            suspectIncarnations[config.serverIndex(server)] = incarnation;
                    case JournalGuard.Trusts(var server, var _) ->
                            suspectIncarnations[config.serverIndex(server)] = Incarnation.NONE;
                    case JournalGuard.Admits(var server, var incarnation) ->
                            latestIncarnations[config.serverIndex(server)] = incarnation;
                    case JournalGuard.Fences(var server, var incarnation) ->
                            fencedIncarnations[config.serverIndex(server)] = incarnation;
                }
            }
        }
        int i = entityId.index();
        if (entries != null) {
            var id =
                    entityId.isVm()
                            ? "vm|" + config.vms().get(i)
                            : "server|" + config.servers().get(i);
            entries.add(
                    new JournalFeed.Entry(entries.size() + 1, id, sequenceNr(entityId) + 1, event));
        }
        if (entityId.isVm()) {
            var previous = vms[i];
            var previousEpoch = epoch(previous);
            vms[i] = VmEventHandler.apply(previous, (VmEvent) event);
            recordTransition(previous, event, vms[i]);
            vmSequenceNrs[i]++;
            if (config.hasPairs()) {
                trackStaleCopies(i, previous, (VmEvent) event);
            }
            if (previousEpoch.isAfter(epoch(vms[i]))) {
                throw new InvariantViolationException(
                        "an epoch decreased: "
                                + config.vms().get(i)
                                + " from "
                                + previousEpoch
                                + " by "
                                + event);
            }
        } else {
            var previous = servers[i];
            servers[i] = ServerEventApplier.apply(previous, (ServerEvent) event);
            recordTransition(previous, event, servers[i]);
            serverSequenceNrs[i]++;
        }
    }

    private void recordTransition(Object before, Object event, Object after) {
        if (transitions != null) {
            transitions.add(typeName(before) + " -" + typeName(event) + "-> " + typeName(after));
        }
    }

    private static String typeName(Object value) {
        return value.getClass().getSimpleName();
    }

    static Epoch epoch(VmState state) {
        return switch (state) {
            case VmState.Absent absent -> absent.lastEpoch();
            case VmState.Present present -> present.vm().epoch();
        };
    }

    /** Returns the current state without its history, for detecting equivalent states. */
    List<Object> stateKey() {
        var key = new Object[vms.length + servers.length * 3];
        int k = 0;
        for (var vm : vms) {
            key[k++] = EntityStateKeys.of(vm);
        }
        for (int i = 0; i < servers.length; i++) {
            key[k++] = EntityStateKeys.of(servers[i]);
            key[k++] = latestIncarnations[i];
            key[k++] = fencedIncarnations[i];
        }
        if (config.hasPairs()) {
            return List.of(Arrays.asList(key), List.copyOf(serversWronglyUpToDate));
        }
        return Arrays.asList(key);
    }
}

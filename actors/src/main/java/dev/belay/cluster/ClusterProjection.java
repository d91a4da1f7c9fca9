package dev.belay.cluster;

import dev.belay.decision.access.AccessEvent;
import dev.belay.decision.access.Accounts;
import dev.belay.decision.cluster.ClusterEvent;
import dev.belay.decision.cluster.ClusterState;
import dev.belay.decision.cluster.ClusterStateMachine;
import dev.belay.decision.server.ServerEvent;
import dev.belay.decision.server.ServerEventApplier;
import dev.belay.decision.server.ServerState;
import dev.belay.decision.status.ValidityPeriod;
import dev.belay.decision.vm.lifecycle.VmPendingActions;
import dev.belay.decision.vm.placement.VmPriority;
import dev.belay.decision.vm.state.OutdatedCopies;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmEventHandler;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.stream.Collectors;

/**
 * The part of the {@link ClusterModel} that follows from the events alone. One thread changes it,
 * and any thread may read it.
 */
public final class ClusterProjection implements Projection {
    /** The name under which checkpoints store it. */
    public static final String NAME = "model";

    private static final Comparator<VmName> BY_NAME = Comparator.comparing(VmName::value);

    final Map<VmName, VmState> vms = new ConcurrentHashMap<>();

    // The following maps hold subsets of the VMs, so that callers need not scan all VMs.
    final Map<VmName, Present> existingVms = new ConcurrentSkipListMap<>(BY_NAME);
    final Map<VmName, Present> activeVms = new ConcurrentSkipListMap<>(BY_NAME);
    final Map<VmName, Present> vmsClaimingMemory = new ConcurrentSkipListMap<>(BY_NAME);

    final Map<ServerName, ServerState> servers = new ConcurrentHashMap<>();
    final Map<String, Long> lastSequenceNrs = new ConcurrentHashMap<>();

    final Map<VmName, Present> vmsWithStartDependencies = new ConcurrentHashMap<>();

    final Map<VmName, OutdatedCopies> outdatedCopies = new ConcurrentHashMap<>();
    final BackupHistory backupHistory = new BackupHistory();
    final UnfinishedRenames renames = new UnfinishedRenames();
    final Singletons singletons = new Singletons();
    volatile ClusterState clusterState = ClusterState.INITIAL;

    volatile Map<Accounts.Token, ValidityPeriod> tokenLifetimes = Map.of();

    @Override
    public void apply(JournalFeed.Entry entry) {
        try {
            applyEvent(entry);
        } finally {
            // Update the sequence number last. If a caller reads this number and then the state,
            // the
            // state must include all events up to that number.
            lastSequenceNrs.merge(entry.persistenceId(), entry.sequenceNr(), Math::max);
        }
    }

    static String entityName(JournalFeed.Entry entry) {
        return entry.persistenceId().substring(entry.persistenceId().indexOf('|') + 1);
    }

    private void applyEvent(JournalFeed.Entry entry) {
        backupHistory.apply(entry);
        switch (entry.event()) {
            case VmEvent event -> {
                var name = new VmName(entityName(entry));
                var before = vms.getOrDefault(name, VmEventHandler.INITIAL_STATE);
                var after = VmEventHandler.apply(before, event);
                outdatedCopies.put(
                        name,
                        outdatedCopies
                                .getOrDefault(name, OutdatedCopies.NONE)
                                .after(before, event, after));
                // VmRenamer relies on this order.
                renames.apply(name, event);
                storeVm(name, after);
                renames.applyCompletion(event);
                backupHistory.applyVmTransition(before, event, after);
            }
            case ServerEvent event -> {
                var name = new ServerName(entityName(entry));
                servers.put(
                        name,
                        ServerEventApplier.apply(
                                servers.getOrDefault(name, ServerEventApplier.INITIAL_STATE),
                                event));
            }
            case ClusterEvent event ->
                    clusterState = ClusterStateMachine.apply(clusterState, event);
            case AccessEvent event -> {
                singletons.apply(event);
                recordTokenLifetimes(event.at());
            }
            default -> singletons.apply(entry.event());
        }
    }

    /** Records when each token was issued, because the account state does not store that time. */
    private void recordTokenLifetimes(Instant at) {
        var previousLifetimes = tokenLifetimes;
        tokenLifetimes =
                singletons.state(Singletons.ACCOUNTS).tokens().stream()
                        .collect(
                                Collectors.toUnmodifiableMap(
                                        token -> token,
                                        token ->
                                                previousLifetimes.getOrDefault(
                                                        token,
                                                        new ValidityPeriod(
                                                                at,
                                                                token.credential().expiresAt()))));
    }

    private void storeVm(VmName name, VmState state) {
        vms.put(name, state);
        updateIndex(
                vmsWithStartDependencies,
                name,
                state,
                state instanceof Present present && !present.spec().startAfter().isEmpty());
        updateIndex(existingVms, name, state, true);
        updateIndex(activeVms, name, state, !VmPendingActions.isIdle(state));
        updateIndex(
                vmsClaimingMemory,
                name,
                state,
                VmPriority.memoryClaim(state, Optional.empty()).isPresent());
    }

    private static void updateIndex(
            Map<VmName, Present> index, VmName name, VmState state, boolean included) {
        if (included && state instanceof Present present) {
            index.put(name, present);
        } else {
            index.remove(name);
        }
    }

    @Override
    public List<Object> save() {
        var records = new ArrayList<Object>(List.of(clusterState));
        records.addAll(singletons.save());
        var unfinishedRenames = renames.byOldName();
        vms.entrySet().stream()
                .sorted(Map.Entry.comparingByKey(BY_NAME))
                .forEach(vm ->
                        records.add(
                                new SavedModel.SavedVm(
                                        vm.getKey(),
                                        vm.getValue(),
                                        outdatedCopies.getOrDefault(
                                                vm.getKey(), OutdatedCopies.NONE),
                                        Optional.ofNullable(unfinishedRenames.get(vm.getKey())))));
        servers.entrySet().stream()
                .sorted(Comparator.comparing(server -> server.getKey().value()))
                .forEach(server ->
                        records.add(
                                new SavedModel.SavedServer(server.getKey(), server.getValue())));
        tokenLifetimes.entrySet().stream()
                .sorted(Comparator.comparing(token -> token.getKey().credential().name()))
                .forEach(token ->
                        records.add(
                                new SavedModel.SavedToken(
                                        token.getKey(), token.getValue().start())));
        records.addAll(backupHistory.save());
        // These come last, for the same reason as in apply.
        new TreeMap<>(lastSequenceNrs)
                .forEach((id, sequenceNr) ->
                        records.add(new SavedModel.SavedSequenceNumber(id, sequenceNr)));
        return records;
    }

    /** No entity ever disappears, so the records replace all earlier states. */
    @Override
    public void restore(List<Object> records) {
        backupHistory.restore(records);
        var lifetimes = new HashMap<Accounts.Token, ValidityPeriod>();
        for (var record : records) {
            switch (record) {
                case ClusterState state -> clusterState = state;
                case SavedModel.SavedVm vm -> {
                    outdatedCopies.put(vm.name(), vm.outdatedCopies());
                    renames.restore(vm.name(), vm.unfinishedRename());
                    storeVm(vm.name(), vm.state());
                }
                case SavedModel.SavedServer(var name, var state) -> servers.put(name, state);
                case SavedModel.SavedToken(var token, var issuedAt) ->
                        lifetimes.put(
                                token,
                                new ValidityPeriod(issuedAt, token.credential().expiresAt()));
                case SavedModel.SavedSequenceNumber(var id, var sequenceNr) ->
                        lastSequenceNrs.put(id, sequenceNr);
                case SavedModel _ -> {}
                default -> singletons.restore(record);
            }
        }
        tokenLifetimes = Map.copyOf(lifetimes);
    }
}

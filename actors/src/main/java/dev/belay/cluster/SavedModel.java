package dev.belay.cluster;

import dev.belay.decision.access.Accounts;
import dev.belay.decision.backup.BackupDamage;
import dev.belay.decision.backup.SnapshotRecord;
import dev.belay.decision.server.ServerState;
import dev.belay.decision.vm.state.OutdatedCopies;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState;
import dev.belay.model.RestoreTest;
import dev.belay.model.ServerName;
import dev.belay.model.Since;
import dev.belay.model.StoredBackup;
import dev.belay.model.VmName;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.VmSpec;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/**
 * The records in which a checkpoint stores the {@link ClusterProjection}. The states of the cluster
 * entity, the singletons and the backup jobs are stored as they are.
 */
public sealed interface SavedModel {
    record SavedVm(
            VmName name,
            VmState state,
            OutdatedCopies outdatedCopies,
            Optional<VmEvent.VmRenamed> unfinishedRename)
            implements SavedModel {}

    record SavedServer(ServerName name, ServerState state) implements SavedModel {}

    record SavedSequenceNumber(String persistenceId, long sequenceNr) implements SavedModel {}

    record SavedToken(Accounts.Token token, Instant issuedAt) implements SavedModel {}

    record SavedClusterId(String id) implements SavedModel {}

    /** Each server's latest backup in a target, oldest first. */
    record SavedTarget(String directory, List<StoredBackup> latestBackups) implements SavedModel {}

    /**
     * What the next backup of the VM with this name needs, and what the undo of its revert does.
     */
    record SavedSeries(
            VmName vm,
            Optional<String> vmId,
            List<String> restoreSourceImages,
            List<String> scheduledBackups,
            Optional<Vm> beforeRevert,
            boolean isRestored,
            @Since(5) List<DiskSpec> replacedDisks)
            implements SavedModel {}

    /** Owners are numbered from 0, in the order of these records. */
    record SavedOwner(
            List<String> targetDirectories,
            List<SnapshotRecord> snapshots,
            List<BackupDamage> damage,
            List<RestoreTest> restoreTests)
            implements SavedModel {}

    record SavedBackup(
            int owner, String name, List<String> diskNames, Optional<Instant> completedAt)
            implements SavedModel {}

    /** The IDs of the VMs that a job has backed up, and of those whose gap was acknowledged. */
    record SavedJobMembers(String job, List<String> backedUp, List<String> acknowledged)
            implements SavedModel {}

    /**
     * One existing or deleted VM. Those with the same name are stored oldest first.
     *
     * @param position its place among the VMs of its owner
     */
    record SavedOwnedVm(
            int owner,
            String id,
            VmSpec spec,
            Optional<VmEvent.VmDeleted> deletion,
            boolean hasSchedule,
            @Since(5) int position)
            implements SavedModel {}
}

package dev.belay.decision.backup;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.DiskHistory;
import dev.belay.decision.SyncStage;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmState;
import dev.belay.model.DesiredState;
import dev.belay.model.Epoch;
import dev.belay.model.Incarnation;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.spec.VmSpec;
import java.util.Set;
import org.junit.jupiter.api.Test;

/**
 * Tests which copies of a replicated VM's disks can be the source of a backup. A {@code ReplicaId}
 * identifies one instance of the VM on one server, and a {@code DiskState} lists the servers whose
 * copies are up to date.
 */
class CompleteDiskCopiesTest {
    private static final VmName WEB = new VmName("web");
    private static final Vm VM = Vm.create(VmSpec.of(WEB, 256), DesiredState.RUNNING, new Epoch(2));
    private static final ReplicaId PRIMARY = replicaId(1, "alpha");
    private static final ReplicaId SECONDARY = replicaId(2, "bravo");

    private static ReplicaId replicaId(long epoch, String server) {
        return new ReplicaId(WEB, new Epoch(epoch), new ServerName(server), new Incarnation(1));
    }

    @Test
    void prefersSecondaryCopy() {
        assertThat(CompleteDiskCopies.of(new VmState.Lockstep(VM, PRIMARY, SECONDARY)))
                .containsExactly(
                        new BackupJob.DisksInUse(SECONDARY), new BackupJob.DisksInUse(PRIMARY));
        assertThat(CompleteDiskCopies.of(new VmState.Running(VM, PRIMARY)))
                .containsExactly(new BackupJob.DisksInUse(PRIMARY));
    }

    @Test
    void offersNoCopyDuringSync() {
        var syncing = new VmState.Syncing(VM, PRIMARY, SECONDARY, SyncStage.DISKS, 40);

        assertThat(CompleteDiskCopies.of(syncing)).isEmpty();
        assertThat(CompleteDiskCopies.unavailableReason(syncing)).contains("syncing");
    }

    @Test
    void offersOnlyUpToDateCopiesOfStoppedVm() {
        var vm =
                VM.withDiskState(new Vm.DiskState(Set.of(SECONDARY.server()), DiskHistory.HAS_RUN));
        assertThat(CompleteDiskCopies.of(new VmState.Stopped(vm)))
                .containsExactly(
                        new BackupJob.OfflineDisks(
                                SECONDARY.server(), VM.spec(), DiskHistory.HAS_RUN));
        assertThat(CompleteDiskCopies.of(new VmState.Stopped(VM))).isEmpty();
    }

    @Test
    void omitsOutdatedPrimaryCopy() {
        var vm =
                VM.withDiskState(new Vm.DiskState(Set.of(SECONDARY.server()), DiskHistory.HAS_RUN))
                        .withMirror(SECONDARY);
        assertThat(CompleteDiskCopies.of(new VmState.Running(vm, PRIMARY)))
                .containsExactly(new BackupJob.DisksInUse(SECONDARY));
    }
}

package dev.belay.decision.backup;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.CopyStage;
import dev.belay.decision.Past;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmState;
import dev.belay.model.Desired;
import dev.belay.model.Epoch;
import dev.belay.model.Incarnation;
import dev.belay.model.RunRight;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import java.util.Set;
import org.junit.jupiter.api.Test;

class CompleteCopiesTest {
    private static final VmName WEB = new VmName("web");
    private static final Vm VM = Vm.created(VmSpec.of(WEB, 256), Desired.RUNNING, new Epoch(2));
    private static final RunRight FIRST = right(1, "alpha");
    private static final RunRight SECOND = right(2, "bravo");

    private static RunRight right(long epoch, String server) {
        return new RunRight(WEB, new Epoch(epoch), new ServerName(server), new Incarnation(1));
    }

    @Test
    void theCopyThatNoClientUsesComesFirst() {
        assertThat(CompleteCopies.of(new VmState.Lockstep(VM, FIRST, SECOND)))
                .containsExactly(new BackupJob.InUse(SECOND), new BackupJob.InUse(FIRST));
        assertThat(CompleteCopies.of(new VmState.Running(VM, FIRST)))
                .containsExactly(new BackupJob.InUse(FIRST));
    }

    /** Saved from there, a backup would be half of what it should be. */
    @Test
    void aCopyThatIsBeingFilledIsNone() {
        var copying = new VmState.Copying(VM, FIRST, SECOND, CopyStage.DISKS, 40);

        assertThat(CompleteCopies.of(copying)).isEmpty();
        assertThat(CompleteCopies.why(copying)).contains("syncing");
    }

    @Test
    void aStoppedVmIsReadOnlyWhereItsNewestDataIs() {
        var vm = VM.withCopies(new Vm.Copies(Set.of(SECOND.server()), Past.RAN));
        assertThat(CompleteCopies.of(new VmState.Stopped(vm)))
                .containsExactly(new BackupJob.Offline(SECOND.server(), VM.spec(), Past.RAN));
        assertThat(CompleteCopies.of(new VmState.Stopped(VM))).isEmpty();
    }

    @Test
    void aCopyOnAFailedDiskIsNoFallback() {
        var vm = VM.withCopies(new Vm.Copies(Set.of(SECOND.server()), Past.RAN)).mirroredBy(SECOND);
        assertThat(CompleteCopies.of(new VmState.Running(vm, FIRST)))
                .containsExactly(new BackupJob.InUse(SECOND));
    }
}

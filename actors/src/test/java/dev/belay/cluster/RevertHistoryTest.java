package dev.belay.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.DiskHistory;
import dev.belay.decision.Samples;
import dev.belay.decision.vm.state.Vm;
import dev.belay.model.DesiredState;
import dev.belay.model.Epoch;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.VmSpec;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;

class RevertHistoryTest {
    private final RevertHistory history = new RevertHistory();

    private static VmSpec on(String path) {
        return Samples.SPEC.withDisks(
                List.of(new DiskSpec("root", DiskKind.SHARED, Optional.of(path), "raw", 0)));
    }

    private void replace(String from, DiskHistory disks, String to) {
        var vm = Vm.create(on(from), DesiredState.STOPPED, Epoch.NONE);
        history.record(vm.withDiskState(new Vm.DiskState(Set.of(), disks)), on(to));
    }

    private VmSpec undoTarget() {
        return history.find(Samples.WEB).orElseThrow().spec();
    }

    @Test
    void sharedDiskFromUndoCountsWithoutAnotherStart() {
        replace("/original", DiskHistory.HAS_RUN, "/first");
        replace("/first", DiskHistory.HAS_RUN, "/original");
        assertThat(undoTarget()).isEqualTo(on("/first"));

        replace("/original", DiskHistory.NONE, "/second");
        assertThat(undoTarget()).isEqualTo(on("/original"));
    }

    @Test
    void sharedDiskOfUserCountsButUnusedCopyOfBackupDoesNot() {
        replace("/original", DiskHistory.NONE, "/first");
        replace("/first", DiskHistory.NONE, "/second");

        assertThat(undoTarget()).isEqualTo(on("/original"));
    }
}

package dev.belay.decision.vm.fit;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmState.Waiting;
import dev.belay.model.Desired;
import dev.belay.model.DiskKind;
import dev.belay.model.DiskSpec;
import dev.belay.model.Epoch;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** Who is in the way of whom. */
class ResourceConflictsTest {
    private static final VmName OTHER = new VmName("other");

    private static Vm withDataOn(VmName name, String server) {
        var disk = new DiskSpec("data", DiskKind.LOCAL, Optional.of("/srv/data.raw"), "raw", 0);
        return Vm.created(
                        VmSpec.of(name, 128).withDisks(List.of(disk)), Desired.RUNNING, Epoch.NONE)
                .newestOn(new ServerName(server));
    }

    @Test
    void aVmThatIsToStartAgainHasItsLocalDiskWhereItRan() {
        var own = withDataOn(new VmName("own"), "alpha");

        assertThat(ResourceConflicts.borrower(own, List.of(waiting("bravo")))).isEmpty();
        assertThat(ResourceConflicts.borrower(own, List.of(waiting("alpha")))).contains(OTHER);
    }

    private static Waiting waiting(String server) {
        return new Waiting(withDataOn(OTHER, server), List.of());
    }

    @Test
    void twoSpellingsOfAPathAreOneFile() {
        var own = withDataOn(new VmName("own"), "alpha").spec();
        for (var path : List.of("/srv//./data.raw", "/../tmp/../srv/data.raw", "/srv/x/data.raw")) {
            var other =
                    VmSpec.of(OTHER, 128).withDisks(List.of(own.disks().getFirst().withPath(path)));
            assertThat(
                            ResourceConflicts.faults(
                                    own, List.of(ResourceConflicts.Other.of(other)), VmName::value))
                    .as(path)
                    .hasSize(path.contains("/x/") ? 0 : 1);
        }
    }
}

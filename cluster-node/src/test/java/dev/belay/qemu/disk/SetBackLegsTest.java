package dev.belay.qemu.disk;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.decision.Past;
import dev.belay.model.Epoch;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A server that was set back to an earlier state has older disks than the journal knows. */
class SetBackLegsTest {
    private static final VmName VM = EarlierClusterTest.VM;
    private static final VmSpec SPEC = EarlierClusterTest.SPEC;

    @TempDir
    @SuppressWarnings("NullAway.Init")
    private Path dir;

    @SuppressWarnings("NullAway.Init")
    private LegFiles legs;

    @BeforeEach
    void aVmRanHere() throws IOException {
        legs = new LegFiles(EarlierLegsTest.settings(dir));
        legs.makeReady(SPEC, new Epoch(1), Past.NONE);
        legs.inUse(VM);
        legs.distrustAll();
    }

    @Test
    void aVmStartsFromNewerOnesElsewhere() {
        assertThatThrownBy(() -> legs.makeReady(SPEC, new Epoch(2), Past.RAN))
                .isInstanceOfSatisfying(
                        HypervisorException.class,
                        e -> assertThat(e.worthTryingElsewhere()).isTrue())
                .hasMessageContaining("rolled back");
    }

    @Test
    void theyAreFilledAnewAndThenCount() throws IOException {
        assertThat(legs.makeAnew(SPEC, new Epoch(2), Past.RAN, false))
                .as("what they hold already, so that it need not be copied")
                .isEmpty();
        legs.filled(VM, new Epoch(2));
        legs.makeReady(SPEC, new Epoch(3), Past.RAN);
    }

    /** The operator may know that there are no newer ones. */
    @Test
    void anOperatorCanTakeThemAllTheSame() throws IOException {
        Files.delete(legs.paths().setBackFile(VM));
        legs.makeReady(SPEC, new Epoch(2), Past.RAN);
    }

    /** They may have been set aside when the backup was made, and an heir took them since. */
    @Test
    void anHeirDoesNotTakeThem() throws IOException {
        var spec = VmSpec.of(new VmName("heir"), 64).withDisks(SPEC.disks());
        var legacy = new Past.Legacy(VM, List.of(new Past.Span(Epoch.NONE, new Epoch(1))));
        var past = new Past(Epoch.NONE, true, List.of(), List.of(), List.of(), Optional.of(legacy));
        assertThatThrownBy(() -> legs.makeReady(spec, new Epoch(5), past))
                .hasMessageContaining("rolled back");
    }
}

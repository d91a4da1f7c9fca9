package dev.belay.decision.vm.life;

import static dev.belay.decision.Samples.ALPHA;
import static dev.belay.decision.Samples.BETA;
import static dev.belay.decision.Samples.BOTH;
import static dev.belay.decision.Samples.MEMORY;
import static dev.belay.decision.Samples.RIGHT;
import static dev.belay.decision.Samples.WEB;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmState.Running;
import dev.belay.decision.vm.words.Explanation;
import dev.belay.model.Desired;
import dev.belay.model.DiskKind;
import dev.belay.model.DiskSpec;
import dev.belay.model.Epoch;
import dev.belay.model.Level;
import dev.belay.model.NicSpec;
import dev.belay.model.Placement;
import dev.belay.model.ServerName;
import dev.belay.model.VmSpec;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** Which VMs can be at level SYSTEM, and what is said of those that nobody has tried there. */
class VmLevelsTest {
    /** With so many processors, disks and network cards. */
    private static VmSpec spec(int each, DiskKind kind, ServerName... only) {
        var disk = new DiskSpec("root", kind, Optional.of("/srv/web.raw"), "raw", 0);
        var nic = new NicSpec("br0", "52:54:00:00:00:01", Optional.empty());
        return VmSpec.of(WEB, MEMORY)
                .withCpus(each)
                .withDisks(Collections.nCopies(each, disk))
                .withNics(Collections.nCopies(each, nic))
                .withLevel(Level.SYSTEM)
                .withPlacement(new Placement(List.of(only), List.of(), List.of()))
                .withPriority(0);
    }

    @Test
    void itNeedsACopyOfEachDiskOnTwoServers() {
        assertThat(VmLevels.whyNever(spec(1, DiskKind.MIRRORED, ALPHA, BETA))).isEmpty();
        assertThat(VmLevels.whyNever(spec(1, DiskKind.LOCAL)))
                .hasValueSatisfying(why -> assertThat(why).contains("disk 'root' is LOCAL"));
        assertThat(VmLevels.whyNever(spec(1, DiskKind.MIRRORED, ALPHA)))
                .hasValueSatisfying(why -> assertThat(why).contains("lists only alpha"));
    }

    /** Nothing speaks against it, and nobody has tried it. */
    @Test
    void moreThanTwoOfAKindWereNotTried() {
        assertThat(explained(spec(2, DiskKind.MIRRORED))).doesNotContain("tested");
        assertThat(explained(spec(3, DiskKind.MIRRORED)))
                .startsWith("Running on server alpha")
                .contains("3 CPUs", "3 disks", "3 NICs");
        assertThat(explained(spec(3, DiskKind.MIRRORED).at(Level.RESTART)))
                .doesNotContain("tested");
    }

    private static String explained(VmSpec spec) {
        var vm = Vm.created(spec, Desired.RUNNING, Epoch.NONE).at(RIGHT.epoch());
        return Explanation.of(new Running(vm, RIGHT), BOTH.view());
    }
}

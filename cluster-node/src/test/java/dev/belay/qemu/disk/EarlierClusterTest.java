package dev.belay.qemu.disk;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Past;
import dev.belay.model.DiskKind;
import dev.belay.model.DiskSpec;
import dev.belay.model.Epoch;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import dev.belay.qemu.disk.LegMarks.Mark;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A new cluster knows nothing of the disks that an earlier one left, and takes none by itself. */
class EarlierClusterTest {
    static final VmName VM = new VmName("web");
    static final VmSpec SPEC =
            VmSpec.of(VM, 64)
                    .withDisks(
                            List.of(
                                    new DiskSpec(
                                            "root",
                                            DiskKind.MIRRORED,
                                            Optional.empty(),
                                            "raw",
                                            1)));

    @TempDir
    @SuppressWarnings("NullAway.Init")
    private Path dir;

    @SuppressWarnings("NullAway.Init")
    private LegFiles legs;

    @SuppressWarnings("NullAway.Init")
    private LegPaths paths;

    @BeforeEach
    void anEarlierClusterHadTheVm() throws IOException {
        legs = new LegFiles(EarlierLegsTest.settings(dir));
        paths = legs.paths();
        legs.makeReady(SPEC, new Epoch(1), Past.NONE);
        legs.inUse(VM);
        Files.writeString(paths.leg(VM, "root"), "old");
    }

    private Path aside(int number) {
        return paths.root().resolve("web.before-this-cluster-" + number);
    }

    @Test
    void aNewVmOfThatNameBeginsWithNewDisks() throws IOException {
        legs.leaveAll();
        legs.makeReady(SPEC, new Epoch(1), Past.NONE);
        assertThat(paths.leg(VM, "root")).hasSize(1024 * 1024);
        assertThat(aside(1).resolve("root.raw")).hasContent("old");
    }

    /** The server's process may die in the middle, and clusters may be lost more than once. */
    @Test
    void whatWasSetAsideStaysWhereItIs() throws IOException {
        legs.leaveAll();
        legs.leaveAll();
        assertThat(paths.root().toFile().list()).containsExactly("web.before-this-cluster-1");
        legs.makeReady(SPEC, new Epoch(1), Past.NONE);
        legs.inUse(VM);
        legs.leaveAll();
        assertThat(aside(1).resolve("root.raw")).hasContent("old");
        assertThat(aside(2).resolve("root.raw")).hasSize(1024 * 1024);
    }

    /** Epochs begin anew, and an heir would look for its disks by their epoch. */
    @Test
    void noVmInheritsThemByTheirEpoch() throws IOException {
        Files.move(paths.folder(VM), paths.aside(VM, new Epoch(7)));
        legs.leaveAll();
        assertThat(LegMarks.since(aside(1))).isEmpty();
    }

    /** Why a disk is not whole stays true. */
    @Test
    void aHalfFilledCopyIsStillSaidToBeOne() throws IOException {
        new LegMarks(paths).put(VM, new Mark(Mark.Kind.FILLING, new Epoch(2), List.of("root")));
        legs.leaveAll();
        assertThat(new LegInventory(EarlierLegsTest.settings(dir)).ofEarlierCluster(SPEC))
                .hasSize(1)
                .first()
                .asString()
                .contains(aside(1) + "/root.raw", "(incomplete)");
    }

    @Test
    void aMarkThatCannotBeReadHoldsUpNoCluster() throws IOException {
        Files.writeString(paths.markFile(VM), "{");
        legs.leaveAll();
        assertThat(aside(1).resolve("root.raw")).hasContent("old");
    }
}

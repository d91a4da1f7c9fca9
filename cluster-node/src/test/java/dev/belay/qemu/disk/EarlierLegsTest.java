package dev.belay.qemu.disk;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Past;
import dev.belay.decision.Past.Span;
import dev.belay.decision.Remains;
import dev.belay.model.Epoch;
import dev.belay.model.VmName;
import dev.belay.qemu.disk.LegMarks.Mark;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.host.TestSettings;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Disks of an earlier VM come back, whatever a start left where they shall lie. */
class EarlierLegsTest {
    private static final VmName VM = new VmName("web");

    /** Of the VM that is created with the disks of the first one, after another came to nothing. */
    private static final Past HEIR =
            new Past(new Epoch(7), false)
                    .heirTo(
                            new Remains(
                                    List.of(),
                                    Set.of(),
                                    List.of(new Span(Epoch.NONE, new Epoch(5))),
                                    false));

    @TempDir
    @SuppressWarnings("NullAway.Init")
    private Path dir;

    @SuppressWarnings("NullAway.Init")
    private LegPaths paths;

    @SuppressWarnings("NullAway.Init")
    private LegMarks marks;

    @BeforeEach
    void theOldDisksAreAside() throws IOException {
        paths = new LegPaths(settings(dir));
        marks = new LegMarks(paths);
        marks.begin(VM, new Epoch(3));
        Files.writeString(paths.leg(VM, "root"), "old");
        Files.move(paths.folder(VM), paths.aside(VM, new Epoch(7)));
    }

    /** Whose programs do nothing, and succeed. */
    static QemuSettings settings(Path dir) {
        var program = Path.of("/bin/true");
        return TestSettings.in(dir)
                .system(program)
                .storageDaemon(program)
                .img(program)
                .leash(program)
                .build();
    }

    private void makeWay() throws IOException {
        new EarlierLegs(paths, marks, (_, _) -> {}).makeWay(VM, new Epoch(8), HEIR);
        assertThat(paths.leg(VM, "root")).hasContent("old");
    }

    @Test
    void afterAnImageWasCopiedInPart() throws IOException {
        marks.begin(VM, new Epoch(7));
        marks.put(VM, new Mark(Mark.Kind.UNUSED, new Epoch(7), List.of("root")));
        Files.writeString(LegPaths.unfinished(paths.leg(VM, "root")), "half an image");
        makeWay();
        assertThat(paths.root().toFile().list()).containsExactly("web");
    }

    @Test
    void whereAnEmptyFolderWasLeft() throws IOException {
        Files.createDirectory(paths.folder(VM));
        makeWay();
    }

    @Test
    void whereARemovalWasCutShort() throws IOException {
        Files.createDirectory(paths.folder(VM));
        marks.put(VM, new Mark(Mark.Kind.UNUSED, new Epoch(7), List.of("root")));
        makeWay();
    }

    /** An administrator's file is nobody's to delete. */
    @Test
    void whereSomebodyElsesFileIs() throws IOException {
        Files.createDirectory(paths.folder(VM));
        Files.writeString(paths.folder(VM).resolve("notes.txt"), "mine");
        makeWay();
        assertThat(paths.aside(VM, new Epoch(8)).resolve("notes.txt")).hasContent("mine");
    }
}

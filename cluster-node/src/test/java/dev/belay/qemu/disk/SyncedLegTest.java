package dev.belay.qemu.disk;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.decision.Past;
import dev.belay.model.DiskKind;
import dev.belay.model.DiskSpec;
import dev.belay.model.Epoch;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import dev.belay.qemu.NoQemu;
import dev.belay.qemu.host.Boot;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** What a copy of a disk is worth after its server has booted anew. */
class SyncedLegTest {
    private static final Epoch EPOCH = new Epoch(8);
    private static final VmName VM = new VmName("web");
    private static final DiskSpec DISK =
            new DiskSpec("root", DiskKind.MIRRORED, Optional.empty(), "raw", 1);
    private static final VmSpec SPEC = VmSpec.of(VM, 64).withDisks(List.of(DISK));

    @TempDir
    @SuppressWarnings("NullAway.Init")
    private Path dir;

    @SuppressWarnings("NullAway.Init")
    private LegFiles legs;

    /** It was whole, and its server's part in it is over. */
    @BeforeEach
    void copy() throws IOException {
        legs = new LegFiles(NoQemu.in(dir, Optional.empty()));
        legs.makeAnew(SPEC, EPOCH, Past.RAN, false);
        write(68);
        legs.filled(VM, EPOCH);
    }

    private Path leg() {
        return legs.paths().leg(VM, DISK);
    }

    private void write(int first) throws IOException {
        try (var file = new RandomAccessFile(leg().toFile(), "rw")) {
            file.write(first);
        }
    }

    private void reboot() throws IOException {
        var base = legs.paths().baseFile(VM);
        assertThat(base).content().contains(Boot.current());
        Files.writeString(base, Files.readString(base).replace(Boot.current(), "another"));
    }

    private Optional<Epoch> heldForTheNext() throws IOException {
        return legs.makeAnew(SPEC, EPOCH.next(), Past.RAN, false);
    }

    @Test
    void whatWasSyncedBeforeAShutdownIsKept() throws IOException {
        legs.sync();
        reboot();

        assertThat(heldForTheNext()).contains(EPOCH);
        assertThat(Files.readAllBytes(leg())[0]).isEqualTo((byte) 68);
    }

    /** After a power cut nobody knows what is missing, but the most of it need not be copied. */
    @Test
    void whatWasNotIsOnlyToBeComparedWith() throws IOException {
        reboot();

        assertThat(heldForTheNext()).isEmpty();
        assertThat(Files.readAllBytes(leg())[0]).isEqualTo((byte) 68);
    }

    @Test
    void soIsWhatWasWrittenSince() throws IOException {
        legs.sync();
        reboot();
        var before = Files.getAttribute(leg(), "unix:ctime");
        // The kernel's clock for files moves in steps of some milliseconds.
        await().atMost(Duration.ofSeconds(60))
                .until(() -> {
                    write(69);
                    return !Files.getAttribute(leg(), "unix:ctime").equals(before);
                });

        assertThat(heldForTheNext()).isEmpty();
    }

    /** From a backup, say, that looks just the same. */
    @Test
    void soIsWhatWasPutInItsPlace() throws IOException {
        legs.sync();
        reboot();
        var other = leg().resolveSibling("other");
        Files.copy(leg(), other, StandardCopyOption.COPY_ATTRIBUTES);
        Files.move(other, leg(), StandardCopyOption.REPLACE_EXISTING);

        assertThat(heldForTheNext()).isEmpty();
    }

    /** It may have been filled in part, and a guest may have written. */
    @Test
    void whatIsNoWholeCopyAnyMoreIsNotSynced() throws IOException {
        legs.sync();
        heldForTheNext();
        legs.sync();
        assertThat(legs.paths().baseFile(VM)).doesNotExist();

        legs.filled(VM, EPOCH.next());
        legs.inUse(VM);
        legs.sync();
        assertThat(legs.paths().baseFile(VM)).doesNotExist();
    }

    /** An earlier version of Belay wrote it. */
    @Test
    void anOldNoteHoldsForItsBootAlone() throws IOException {
        var old = "{\"epoch\": {\"value\": 8}, \"boot\": \"%s\"}".formatted(Boot.current());
        Files.writeString(legs.paths().baseFile(VM), old);
        assertThat(heldForTheNext()).contains(EPOCH);

        legs.filled(VM, EPOCH.next());
        Files.writeString(legs.paths().baseFile(VM), old.replace(Boot.current(), "another"));
        assertThat(legs.makeAnew(SPEC, EPOCH.next().next(), Past.RAN, false)).isEmpty();
    }

    @ParameterizedTest
    @CsvSource({"false,false,false", "true,false,true", "true,true,false"})
    void afterAPowerCutTheSameFileCountsIfItsPrimaryCountedFlushes(
            boolean hasCounter, boolean replaced, boolean counts) throws IOException {
        reboot();
        if (replaced) {
            Files.move(
                    Files.copy(leg(), leg().resolveSibling("other")),
                    leg(),
                    StandardCopyOption.REPLACE_EXISTING);
        }
        if (hasCounter) {
            Files.createFile(legs.paths().flushCounter(VM));
        }

        assertThat(heldForTheNext().isPresent()).isEqualTo(counts);
    }
}

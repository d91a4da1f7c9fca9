package dev.belay.qemu.disk;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.decision.DiskHistory;
import dev.belay.model.Epoch;
import dev.belay.model.VmName;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.VmSpec;
import dev.belay.qemu.SettingsWithoutQemu;
import dev.belay.qemu.host.HostBoot;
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

/**
 * Tests whether a disk copy keeps its base epoch across a reboot. The base epoch identifies the
 * sync that produced the copy, and allows the next sync to be incremental.
 */
class DiskCopyAfterRebootTest {
    private static final Epoch EPOCH = new Epoch(8);
    private static final VmName VM = new VmName("web");
    private static final DiskSpec DISK =
            new DiskSpec("root", DiskKind.MIRRORED, Optional.empty(), "raw", 1);
    private static final VmSpec SPEC = VmSpec.of(VM, 64).withDisks(List.of(DISK));

    @TempDir
    @SuppressWarnings("NullAway.Init")
    private Path dir;

    @SuppressWarnings("NullAway.Init")
    private DiskCopyFiles diskCopies;

    @BeforeEach
    void createSyncedCopy() throws IOException {
        diskCopies = new DiskCopyFiles(SettingsWithoutQemu.create(dir, Optional.empty()));
        diskCopies.prepareForSync(SPEC, EPOCH, DiskHistory.HAS_RUN, false);
        writeFirstByte(68);
        diskCopies.markSynced(VM, EPOCH);
    }

    private Path diskFile() {
        return diskCopies.paths().diskFile(VM, DISK);
    }

    private void writeFirstByte(int value) throws IOException {
        try (var file = new RandomAccessFile(diskFile().toFile(), "rw")) {
            file.write(value);
        }
    }

    private void simulateReboot() throws IOException {
        var baseFile = diskCopies.paths().resyncBaseFile(VM);
        assertThat(baseFile).content().contains(HostBoot.currentId());
        Files.writeString(
                baseFile, Files.readString(baseFile).replace(HostBoot.currentId(), "another"));
    }

    /** Returns the copy's base epoch, or empty if it was lost. */
    private Optional<Epoch> prepareNextSync() throws IOException {
        return diskCopies.prepareForSync(SPEC, EPOCH.next(), DiskHistory.HAS_RUN, false);
    }

    @Test
    void keepsBaseEpochWhenFlushedBeforeShutdown() throws IOException {
        diskCopies.flushAll();
        simulateReboot();

        assertThat(prepareNextSync()).contains(EPOCH);
        assertThat(Files.readAllBytes(diskFile())[0]).isEqualTo((byte) 68);
    }

    /**
     * A power cut may have lost unflushed writes, so the base epoch is no longer valid. The disk
     * file is still useful, because the next sync can compare checksums and copy only the
     * differences.
     */
    @Test
    void losesBaseEpochButKeepsDiskFileWhenNotFlushed() throws IOException {
        simulateReboot();

        assertThat(prepareNextSync()).isEmpty();
        assertThat(Files.readAllBytes(diskFile())[0]).isEqualTo((byte) 68);
    }

    @Test
    void losesBaseEpochWhenModifiedAfterFlush() throws IOException {
        diskCopies.flushAll();
        simulateReboot();
        var originalCtime = Files.getAttribute(diskFile(), "unix:ctime");
        // Repeat the write until the ctime changes, because file timestamps advance in steps of
        // several milliseconds.
        await().atMost(Duration.ofSeconds(60))
                .until(() -> {
                    writeFirstByte(69);
                    return !Files.getAttribute(diskFile(), "unix:ctime").equals(originalCtime);
                });

        assertThat(prepareNextSync()).isEmpty();
    }

    /** Simulates a restore from a backup that preserves the file's attributes. */
    @Test
    void losesBaseEpochWhenFileIsReplaced() throws IOException {
        diskCopies.flushAll();
        simulateReboot();
        var replacement = diskFile().resolveSibling("other");
        Files.copy(diskFile(), replacement, StandardCopyOption.COPY_ATTRIBUTES);
        Files.move(replacement, diskFile(), StandardCopyOption.REPLACE_EXISTING);

        assertThat(prepareNextSync()).isEmpty();
    }

    /**
     * A partial sync or a guest may have modified the copy, so the base epoch no longer describes
     * its content.
     */
    @Test
    void flushDoesNotRecordBaseEpochWhileCopyIsSyncingOrInUse() throws IOException {
        diskCopies.flushAll();
        prepareNextSync();
        diskCopies.flushAll();
        assertThat(diskCopies.paths().resyncBaseFile(VM)).doesNotExist();

        diskCopies.markSynced(VM, EPOCH.next());
        diskCopies.markInUse(VM);
        diskCopies.flushAll();
        assertThat(diskCopies.paths().resyncBaseFile(VM)).doesNotExist();
    }

    @Test
    void baseEpochInLegacyFormatIsValidOnlyUntilReboot() throws IOException {
        var legacyMarker =
                "{\"epoch\": {\"value\": 8}, \"boot\": \"%s\"}".formatted(HostBoot.currentId());
        Files.writeString(diskCopies.paths().resyncBaseFile(VM), legacyMarker);
        assertThat(prepareNextSync()).contains(EPOCH);

        diskCopies.markSynced(VM, EPOCH.next());
        Files.writeString(
                diskCopies.paths().resyncBaseFile(VM),
                legacyMarker.replace(HostBoot.currentId(), "another"));
        assertThat(diskCopies.prepareForSync(SPEC, EPOCH.next().next(), DiskHistory.HAS_RUN, false))
                .isEmpty();
    }

    /**
     * The flush counter is a file that records how often the server running the guest has flushed
     * this copy.
     */
    @ParameterizedTest
    @CsvSource({"false,false,false", "true,false,true", "true,true,false"})
    void baseEpochSurvivesPowerCutIfFileIsOriginalAndHasFlushCounter(
            boolean hasFlushCounter, boolean isReplaced, boolean keepsBaseEpoch)
            throws IOException {
        simulateReboot();
        if (isReplaced) {
            Files.move(
                    Files.copy(diskFile(), diskFile().resolveSibling("other")),
                    diskFile(),
                    StandardCopyOption.REPLACE_EXISTING);
        }
        if (hasFlushCounter) {
            Files.createFile(diskCopies.paths().flushCounter(VM));
        }

        assertThat(prepareNextSync().isPresent()).isEqualTo(keepsBaseEpoch);
    }
}

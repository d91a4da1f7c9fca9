package dev.belay.qemu.backup;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.backup.BackupDirectory;
import dev.belay.backup.BackupImage;
import dev.belay.backup.BackupVerification;
import dev.belay.backup.BackupWriter;
import dev.belay.backup.KnownDamage;
import dev.belay.backup.TestBackups;
import dev.belay.decision.backup.BackupParameters;
import dev.belay.job.ProgressJob;
import dev.belay.job.ProgressStream;
import dev.belay.model.BackupContext;
import dev.belay.model.BackupOptions;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import dev.belay.os.Tool;
import dev.belay.qemu.QemuLab;
import dev.belay.qemu.disk.BulkQueue;
import dev.belay.qemu.disk.ChangeMap;
import dev.belay.qemu.disk.ClonedImage;
import dev.belay.qemu.disk.ImageDependencies;
import dev.belay.qemu.disk.QemuImg;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.image.ImageCheck;
import dev.belay.qemu.image.ImageTruncationCheck;
import dev.belay.qemu.image.QemuImgCommand;
import dev.belay.qemu.storage.SharedDiskWriter;
import dev.belay.replica.RemovalGuard;
import dev.belay.replica.SharedDiskCopy;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Reads damaged and edited backups with the real qemu-img (safety rules 49 and 50). */
@Tag("backup")
@Timeout(120)
class RealBackupIntegrityTest {
    private final Path directory;
    private final Path target;
    private final QemuSettings settings;
    private final ChangeMap changeMap;
    private int backupCount;
    private boolean isGuestWriting = true;
    private String editWhileQueued = "";

    RealBackupIntegrityTest(@TempDir Path directory) throws IOException {
        this.directory = directory;
        target = Files.createDirectory(directory.resolve("backups"));
        settings = QemuLab.settings(directory, "integrity", "BELAY_QEMU");
        run("head -c 1M /dev/urandom >root.raw; head -c 1M /dev/urandom >secret; chmod 600 secret");
        changeMap = ChangeMap.of(directory.resolve("root.raw"));
        changeMap.open();
    }

    private void run(String script) {
        var result =
                Tool.run(
                        Duration.ofMinutes(1),
                        List.of("env", "-C", directory.toString(), "sh", "-ec", script));
        assertThat(result.isSuccess()).as("%s: %s", script, result.output()).isTrue();
    }

    /** Changes the disk and backs it up, with change tracking and {@code --keep 2}. */
    private BackupDirectory backUp(boolean full) throws IOException {
        backupCount++;
        if (isGuestWriting) {
            run(
                    "LD_PRELOAD=%s %s $BELAY_QEMU_IMG bench -w -c 1 --pattern %d -f raw root.raw"
                            .formatted(
                                    settings.lseekPreloadLibrary(),
                                    ChangeMap.environmentVariable(List.of(changeMap)),
                                    backupCount));
        }
        var writer =
                new BackupWriter(
                        "web",
                        new BackupParameters(
                                target.resolve("web-20270101-00000" + backupCount).toString(),
                                TestBackups.SPEC,
                                2,
                                Set.of()),
                        new BackupContext(
                                "a",
                                "1",
                                new BackupOptions("manual", false, full, Optional.empty()),
                                List.of(),
                                List.of(),
                                List.of()));
        writer.assignSequenceNumber();
        run(editWhileQueued.replace("NEW", writer.finalPath() + BackupDirectory.UNFINISHED_SUFFIX));
        new BackupDiskCopier(settings, writer, new ProgressStream(), () -> {})
                .run(
                        List.of(
                                new SourceDisk(
                                        TestBackups.DISK,
                                        RawDisk.ofFile(changeMap.diskFile()),
                                        DiskChanges.begin(changeMap),
                                        Optional.empty())));
        writer.complete(new QemuImg(settings).dataBytes("root", writer.imagePath("root")), _ -> {});
        var _ = writer.prune(RemovalGuard.NONE, _ -> {});
        return new BackupDirectory(writer.finalPath());
    }

    private static Path imageOf(BackupDirectory backup) {
        return backup.path().resolve("root.qcow2");
    }

    private void restoreToSharedDisk(Path image) {
        try (var job = new ProgressJob(() -> {})) {
            SharedDiskWriter.write(
                    settings,
                    new BulkQueue(),
                    new SharedDiskCopy(
                            directory.resolve("restored.raw").toString(),
                            Optional.of(image.toString()),
                            "qcow2",
                            0,
                            true),
                    job);
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void backupThatWouldReplaceLastIntactOneIsFullIfItsParentIsDamaged(boolean isGuestWriting)
            throws IOException {
        this.isGuestWriting = isGuestWriting;
        var first = backUp(true);
        var second = backUp(true);
        TestBackups.corrupt(imageOf(second));

        var third = backUp(false);

        assertThat(third.parentBackup()).isEmpty();
        assertThat(first.path()).exists();
        assertThat(new KnownDamage().find(second)).isPresent();

        var fourth = backUp(false);
        assertThat(fourth.parentBackup()).contains(third);
        assertThat(first.path()).doesNotExist();
        restoreToSharedDisk(imageOf(fourth));
        assertThat(directory.resolve("restored.raw")).hasSameBinaryContentAs(changeMap.diskFile());
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            textBlock =
                    """
                    $BELAY_QEMU_IMG create -f qcow2 -b $PWD/secret -F raw IMAGE | not in its chain
                    $BELAY_QEMU_IMG create -f qcow2 -o data_file=$PWD/data IMAGE 1M | external data file
                    mv IMAGE moved; ln -s $PWD/moved IMAGE | not a regular file
                    rm IMAGE; mkfifo IMAGE | not a regular file
                    """)
    void everyReaderRefusesChainWithEditedImage(String edit, String reason) throws IOException {
        var parent = backUp(true);
        var image = imageOf(backUp(false));
        var disk = TestBackups.DISK.withPath(image.toString()).withFormat("qcow2");

        run(edit.replace("IMAGE", imageOf(parent).toString()));

        var imageCheck = new ImageCheck(settings);
        assertThat(imageCheck.problems(disk, image.toString()))
                .singleElement()
                .asString()
                .contains(parent.name(), reason);
        assertThat(imageCheck.problemForNewDisk(disk, image.toString()))
                .get()
                .asString()
                .contains(reason);
        assertThatThrownBy(() -> new ImageTruncationCheck(settings).requireNotTruncated(disk))
                .hasMessageContaining(reason);
        assertThatThrownBy(() -> new QemuImg(settings).sizeBytes(disk))
                .hasMessageContaining(reason);
        assertThatThrownBy(() -> restoreToSharedDisk(image)).hasMessageContaining(reason);
        assertThat(directory.resolve("restored.raw")).doesNotExist();
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void linkInPlaceOfNewImageIsNotFollowed(boolean full) throws IOException {
        backUp(true);
        var secret = Files.readAllBytes(directory.resolve("secret"));
        editWhileQueued = "ln -s $PWD/secret NEW/root.qcow2";

        restoreToSharedDisk(imageOf(backUp(full)));

        assertThat(directory.resolve("secret")).hasBinaryContent(secret);
        assertThat(directory.resolve("restored.raw")).hasSameBinaryContentAs(changeMap.diskFile());
    }

    @Test
    void linkInPlaceOfNewDirectoryFailsTheBackup() {
        editWhileQueued = "mkdir other; rm -r NEW; ln -s $PWD/other NEW";

        assertThatThrownBy(() -> backUp(true)).hasMessageContaining("not a real directory");

        assertThat(directory.resolve("other")).isEmptyDirectory();
    }

    /** The first edit replaces the file, and the others rewrite it in place. */
    @ParameterizedTest
    @ValueSource(
            strings = {
                "$BELAY_QEMU_IMG convert -O qcow2 secret edited; ln -sf $PWD/edited IMAGE",
                "$BELAY_QEMU_IMG create -f qcow2 -b $PWD/secret -F raw edited; cat edited >IMAGE",
                "$BELAY_QEMU_IMG create -f qcow2 -o data_file=$PWD/data,data_file_raw=on edited 1M; cp secret data; cat edited >IMAGE"
            })
    void editAfterCheckExposesNoOtherFile(String edit) throws IOException {
        var image = imageOf(backUp(true));
        try (var opened = BackupImage.open(image)) {
            run(edit.replace("IMAGE", image.toString()));

            run("$BELAY_QEMU_IMG convert -f qcow2 %s unprotected.raw".formatted(image));
            run(
                    "touch protected.raw; $BELAY_QEMU_IMG convert -f qcow2 %s protected.raw || true"
                            .formatted(Tool.shellQuote(opened.qemuName())));
        }

        var secret = directory.resolve("secret");
        assertThat(directory.resolve("unprotected.raw")).hasSameBinaryContentAs(secret);
        assertThat(Files.mismatch(directory.resolve("protected.raw"), secret)).isBetween(0L, 15L);
    }

    @ParameterizedTest
    @ValueSource(strings = {"0.2.0", "0.3.0", "0.4.0"})
    void backupsOfEveryReleaseAreReadUnchanged(String release) throws IOException {
        run(
                "tar -xf %s -C backups"
                        .formatted(
                                Path.of("../src/test/releases", release, "backup.tar.xz")
                                        .toAbsolutePath()));
        try (var files = Files.walk(target)) {
            var images = files.filter(file -> file.endsWith("data.qcow2")).toList();
            assertThat(images).isNotEmpty();
            for (var image : images) {
                assertThat(
                                BackupVerification.verify(
                                                new BackupDirectory(image.resolveSibling("")),
                                                _ -> {})
                                        .problems())
                        .isEmpty();
                try (var opened = BackupImage.open(image)) {
                    run(
                            "$BELAY_QEMU_IMG compare %s %s"
                                    .formatted(image, Tool.shellQuote(opened.qemuName())));
                }
            }
        }
    }

    /** An instant snapshot's file is as long as its disk, and mostly holes. */
    @Test
    void hugeSparseImageKeepsItsDataAndHoles() throws IOException {
        var image =
                new ClonedImage(
                        Files.createDirectory(target.resolve("web-1")).resolve("root.qcow2"),
                        8L << 40);
        for (long offset : List.of(0L, 3L << 40, (8L << 40) - (1 << 20))) {
            run(
                    "dd if=root.raw of=%s bs=1M seek=%d conv=notrunc"
                            .formatted(image.file(), (image.dataOffset() + offset) >> 20));
        }
        image.writeMetadata();

        try (var opened = BackupImage.open(image.file())) {
            run(
                    "$BELAY_QEMU_IMG compare %s %s"
                            .formatted(image.file(), Tool.shellQuote(opened.qemuName())));
        }
        var qemuImg = new QemuImg(settings);
        assertThat(qemuImg.dataBytes("root", image.file()))
                .isEqualTo(
                        qemuImg.dataBytes(
                                TestBackups.DISK.withFormat("qcow2"), image.file().toString()));
    }

    /**
     * The storage swaps the header after qemu-img has created the image, and before it opens it.
     */
    @ParameterizedTest
    @ValueSource(
            strings = {"-o data_file=$PWD/victim,data_file_raw=on", "-u -F raw -b $PWD/missing"})
    void headerOfNewImageLeadsToNoOtherFile(String options) throws IOException {
        run("$BELAY_QEMU_IMG create -f qcow2 %s new.qcow2 1M; cp secret victim".formatted(options));
        var image = directory.resolve("new.qcow2");
        var convert =
                QemuImgCommand.of(
                        settings,
                        "convert",
                        "-n",
                        "-f",
                        "raw",
                        "-O",
                        "qcow2",
                        changeMap.diskFile().toString(),
                        image.toString());

        var result = new BackupImages(settings, () -> {}).writing(image, convert).run(_ -> {});

        assertThat(result.output()).doesNotContain("missing");
        assertThat(directory.resolve("victim")).hasSameBinaryContentAs(directory.resolve("secret"));
    }

    @Test
    void diskThatBeginsWithQcow2HeaderIsSavedUnchanged() throws IOException {
        isGuestWriting = false;
        run(
                "$BELAY_QEMU_IMG create -f qcow2 -u -F raw -b other inner 1M; dd if=inner of=root.raw conv=notrunc");

        restoreToSharedDisk(imageOf(backUp(true)));

        assertThat(directory.resolve("restored.raw")).hasSameBinaryContentAs(changeMap.diskFile());
    }

    @Test
    void ephemeralDiskMustNotDependOnPrivateFile() throws IOException {
        var privateFile =
                Files.copy(
                        directory.resolve("secret"),
                        Files.createDirectories(settings.runDir()).resolve("secret"));
        run("$BELAY_QEMU_IMG create -f qcow2 -b %s -F raw base.qcow2".formatted(privateFile));
        var disk =
                new DiskSpec(
                        "scratch",
                        DiskKind.EPHEMERAL,
                        Optional.of(directory + "/base.qcow2"),
                        "qcow2",
                        0);

        assertThatThrownBy(() -> ImageDependencies.of(settings, disk))
                .hasMessageContaining("belongs to the node");
    }
}

package dev.belay.qemu;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.job.ProgressChannel;
import dev.belay.model.ClusterImage;
import dev.belay.os.Tool;
import dev.belay.qemu.disk.BulkQueue;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.replica.DataChannel;
import dev.belay.replica.HypervisorException;
import dev.belay.replica.ImageStore.Registrar;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CompletionException;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests the image store with the real qemu-img. In the assertions, {@code reconcile} returns the
 * images that the store has yet to fetch, and {@code problems} maps a usable image to an empty
 * string.
 */
@Tag("guests")
class RealLocalImageStoreTest {
    private static final int DATA_BYTES = 2 << 20;
    private static final Duration TIMEOUT = Duration.ofSeconds(60);

    @TempDir
    @SuppressWarnings("NullAway.Init")
    private Path dir;

    @SuppressWarnings("NullAway.Init")
    private QemuSettings settings;

    @SuppressWarnings("NullAway.Init")
    private LocalImageStore imageStore;

    private final List<ClusterImage> registeredImages = new ArrayList<>();

    @BeforeEach
    void setUp() {
        settings = QemuLab.settings(dir, "alpha", "BELAY_QEMU");
        imageStore = new LocalImageStore(settings, new BulkQueue());
    }

    @ParameterizedTest
    @ValueSource(strings = {"raw", "qcow2", "vmdk", "vdi", "vhdx", "vpc", "qed"})
    void importPreservesContentOfEachFormat(String format) throws IOException {
        var file = createImageFile(format);

        assertThat(importImage(file)).contains("\"done\":true");

        var image = registeredImages.getFirst();
        assertThat(imageStore.reconcile(registeredImages, Set::of)).isEmpty();
        assertThat(imageStore.problems()).containsEntry(image.reference(), "");
        qemuImg(
                "compare",
                "-f",
                format,
                "-F",
                "qcow2",
                file.toString(),
                storedFile(image).toString());
        assertThat(storedFileNames()).containsExactly(image.reference());
    }

    @Test
    void isoIsImportedUnchanged() throws IOException {
        var bytes = new byte[40 * 2048];
        System.arraycopy("\1CD001".getBytes(StandardCharsets.US_ASCII), 0, bytes, 0x8000, 6);
        var file = Files.write(dir.resolve("debian.iso"), bytes);

        assertThat(importImage(file)).contains("\"done\":true");

        assertThat(registeredImages.getFirst().iso()).isTrue();
        assertThat(storedFile(registeredImages.getFirst())).hasBinaryContent(bytes);
    }

    /** Simulates an interrupted download. QEMU would silently read the missing part as zeros. */
    @ParameterizedTest
    @ValueSource(strings = {"qcow2", "vmdk", "vdi", "vhdx", "vpc"})
    void truncatedFileIsRejected(String format) throws IOException {
        var file = createImageFile(format);
        try (var out = new RandomAccessFile(file.toFile(), "rw")) {
            out.setLength(out.length() / 2);
        }

        assertThat(importAndGetError(file)).contains("truncated");
        assertThat(storedFileNames()).isEmpty();
    }

    @ParameterizedTest
    @CsvSource({
        "overlay.qcow2, depends on another file",
        "packed.gz, gunzip",
        "empty.raw, is empty",
        "missing.raw, does not exist",
    })
    void rejectsUnusableFileWithHelpfulMessage(String name, String expectedMessage)
            throws IOException {
        var base = createImageFile("raw").toString();
        qemuImg(
                "create",
                "-f",
                "qcow2",
                "-b",
                base,
                "-F",
                "raw",
                dir.resolve("overlay.qcow2").toString());
        Files.write(dir.resolve("packed.gz"), new byte[] {0x1f, (byte) 0x8b, 8, 0, 0, 0, 0, 0});
        Files.createFile(dir.resolve("empty.raw"));

        assertThat(importAndGetError(dir.resolve(name))).contains(expectedMessage, name);
        assertThat(storedFileNames()).isEmpty();
    }

    @ParameterizedTest
    @CsvSource({
        "ddb.logicalSectorSize=4096, 4096 bytes",
        "RW 8 ZERO, RW ZERO",
        "'', but QEMU reads"
    })
    void vmdkThatQemuWouldMisreadIsRejected(String descriptorLine, String expectedMessage)
            throws IOException {
        var file = dir.resolve("disk.vmdk");
        qemuImg("create", "-f", "vmdk", "-o", "subformat=monolithicFlat", file.toString(), "1M");
        Files.writeString(
                file, Files.readString(file).replace("\nRW", "\n" + descriptorLine + "\nRW"));

        assertThat(importAndGetError(file)).contains(expectedMessage);
    }

    @Test
    void splitVmdkWithTruncatedExtentIsRejected() throws IOException {
        var file = dir.resolve("disk.vmdk");
        qemuImg(
                "create",
                "-f",
                "vmdk",
                "-o",
                "subformat=twoGbMaxExtentFlat",
                file.toString(),
                "2049M");
        Files.write(dir.resolve("disk-f002.vmdk"), new byte[512]);

        assertThat(importAndGetError(file)).contains("is truncated");
    }

    @Test
    void imageRejectedByClusterLeavesNoFiles() throws IOException {
        var channel = startImport(createImageFile("raw"), _ -> Optional.of("too many images"));

        assertThat(readLastLine(channel)).contains("too many images");
        assertThat(storedFileNames()).isEmpty();
    }

    /** Uses a fake qemu-img whose conversion never finishes. */
    @Test
    void canceledImportLeavesNoFiles() throws IOException {
        var file = createImageFile("raw");
        var programDir = Files.createDirectory(dir.resolve("programs"));
        TestProgram.writeScript(
                programDir.resolve(settings.qemuImg().getFileName()),
                "#!/bin/sh\n[ \"$1\" != convert ] || { printf '(5.00/100%%%%)\\r'; exec sleep 1000; }\nexec '%s' \"$@\"\n"
                        .formatted(settings.qemuImg()));
        imageStore = new LocalImageStore(settings.withProgramsIn(programDir), new BulkQueue());
        var channel = startImport(file, _ -> Optional.empty());
        assertThat(channel.read()).isNotEmpty();
        Awaitility.await().atMost(TIMEOUT).until(() -> !storedFileNames().isEmpty());

        channel.close();

        Awaitility.await().atMost(TIMEOUT).until(() -> storedFileNames().isEmpty());
    }

    @Test
    void receiverAcceptsOnlyIntactImage() throws IOException {
        importImage(createImageFile("raw"));
        var image = registeredImages.getFirst();
        var bytes = readAll(imageStore.read(image).toCompletableFuture().join());
        var directory = Files.createDirectory(dir.resolve("bravo"));
        var receiver =
                new LocalImageStore(
                        QemuLab.settings(directory, "bravo", "BELAY_QEMU"), new BulkQueue());
        assertThat(receiver.reconcile(registeredImages, Set::of)).containsExactly(image);
        assertThat(receiver.problems()).containsEntry(image.reference(), "not transferred yet");

        assertThatThrownBy(() ->
                        receiver.receive(
                                image,
                                new ByteArrayInputStream(Arrays.copyOf(bytes, bytes.length / 2))))
                .hasMessageContaining("does not match");
        var corrupted = bytes.clone();
        corrupted[corrupted.length / 2]++;
        assertThatThrownBy(() -> receiver.receive(image, new ByteArrayInputStream(corrupted)))
                .hasMessageContaining("does not match");
        assertThat(receiver.reconcile(registeredImages, Set::of)).containsExactly(image);
        assertThat(dir.resolve("bravo/data/images")).isEmptyDirectory();

        receiver.receive(image, new ByteArrayInputStream(bytes));

        assertThat(receiver.reconcile(registeredImages, Set::of)).isEmpty();
        assertThat(dir.resolve("bravo/data/images").resolve(image.reference()))
                .hasBinaryContent(bytes);
    }

    /** Also checks that the store deletes the ".unfinished" file of an interrupted import. */
    @Test
    void truncatedImageIsSetAsideAndFetchedAgain() throws IOException {
        importImage(createImageFile("raw"));
        var image = registeredImages.getFirst();
        Files.write(dir.resolve("data/images/" + UUID.randomUUID() + ".unfinished"), new byte[5]);
        var unrelatedFile = Files.write(dir.resolve("data/images/notes.txt"), new byte[5]);
        try (var out = new RandomAccessFile(storedFile(image).toFile(), "rw")) {
            out.setLength(out.length() / 2);
        }

        assertThat(
                        new LocalImageStore(settings, new BulkQueue())
                                .reconcile(registeredImages, Set::of))
                .containsExactly(image);

        assertThat(storedFileNames())
                .containsExactlyInAnyOrder(
                        unrelatedFile.getFileName().toString(), image.reference() + ".damaged");
    }

    private String importImage(Path file) throws IOException {
        return readLastLine(
                startImport(
                        file,
                        image -> {
                            registeredImages.add(image);
                            return Optional.empty();
                        }));
    }

    private DataChannel startImport(Path file, Registrar registrar) {
        return new ProgressChannel(
                imageStore
                        .startImport("debian", file.toString(), registrar)
                        .toCompletableFuture()
                        .join());
    }

    /**
     * Returns the error message, whether it is thrown at the start or reported through the channel.
     */
    private String importAndGetError(Path file) throws IOException {
        try {
            return importImage(file);
        } catch (CompletionException e) {
            if (e.getCause() instanceof HypervisorException cause) {
                return String.valueOf(cause.getMessage());
            }
            throw e;
        }
    }

    /** Waits for the import to finish, and returns its last progress message. */
    private static String readLastLine(DataChannel channel) throws IOException {
        return new String(readAll(channel), StandardCharsets.UTF_8).lines().toList().getLast();
    }

    private static byte[] readAll(DataChannel channel) throws IOException {
        try (channel) {
            var out = new ByteArrayOutputStream();
            for (var chunk = channel.read(); chunk.length > 0; chunk = channel.read()) {
                out.write(chunk);
            }
            return out.toByteArray();
        }
    }

    private Path storedFile(ClusterImage image) {
        return imageStore.paths().file(image);
    }

    private List<String> storedFileNames() throws IOException {
        var directory = imageStore.paths().root();
        if (!Files.isDirectory(directory)) {
            return List.of();
        }
        try (var files = Files.list(directory)) {
            return files.map(file -> file.getFileName().toString()).toList();
        }
    }

    private Path createImageFile(String format) throws IOException {
        var bytes = new byte[DATA_BYTES];
        new Random(DATA_BYTES).nextBytes(bytes);
        var data = Files.write(dir.resolve("data.raw"), bytes);
        var file = dir.resolve("disk." + format);
        qemuImg("convert", "-f", "raw", "-O", format, data.toString(), file.toString());
        return file;
    }

    private void qemuImg(String... args) {
        var command = new ArrayList<>(List.of(settings.qemuImg().toString()));
        command.addAll(List.of(args));
        var result = Tool.run(Duration.ofSeconds(60), command);
        assertThat(result.isSuccess()).describedAs(result.errorMessage()).isTrue();
    }
}

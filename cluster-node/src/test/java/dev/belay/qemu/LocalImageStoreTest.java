package dev.belay.qemu;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.job.ProgressChannel;
import dev.belay.job.ProgressJob;
import dev.belay.model.ClusterImage;
import dev.belay.qemu.disk.BulkQueue;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.replica.DataChannel;
import dev.belay.replica.ImageStore.Registrar;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests failures while a disk image is imported from a file or received from another server. A
 * shell script replaces qemu-img.
 */
@Timeout(300)
class LocalImageStoreTest {
    private static final int IMAGE_BYTES = 40 * 2048;
    private static final ClusterImage IMAGE =
            new ClusterImage("debian", "5".repeat(64), false, IMAGE_BYTES, 1);

    @TempDir
    @SuppressWarnings("NullAway.Init")
    private Path dir;

    @SuppressWarnings("NullAway.Init")
    private QemuSettings settings;

    private final List<ClusterImage> registeredImages = new ArrayList<>();

    /**
     * Becomes true after the first check of free space, to simulate guests that fill up the disk.
     */
    private final AtomicBoolean isDiskFull = new AtomicBoolean();

    @BeforeEach
    void installFakeQemuImg() {
        settings = SettingsWithoutQemu.create(dir, Optional.empty());
        TestProgram.writeScript(
                settings.qemuImg(),
                """
                #!/bin/sh
                [ "$1" != convert ] || { printf '(5.00/100%%)\\r'; exec sleep 1000; }
                echo '{"format": "raw", "virtual-size": 81920, "required": 81920}'
                """);
    }

    private LocalImageStore storeWithUnlimitedSpace() {
        return new LocalImageStore(settings, new BulkQueue(), _ -> Long.MAX_VALUE);
    }

    private long shrinkingFreeSpace(Path directory) {
        assertThat(directory).isDirectory();
        return isDiskFull.getAndSet(true) ? 0 : Long.MAX_VALUE;
    }

    private Path writeFileWithMagic(String magic) throws IOException {
        var bytes = new byte[IMAGE_BYTES];
        System.arraycopy(
                magic.getBytes(StandardCharsets.US_ASCII), 0, bytes, 0x8000, magic.length());
        return Files.write(dir.resolve("some.file"), bytes);
    }

    private Path writeIso() throws IOException {
        return writeFileWithMagic("\1CD001");
    }

    private Optional<String> register(ClusterImage image) {
        registeredImages.add(image);
        return Optional.empty();
    }

    private static DataChannel startImport(
            LocalImageStore imageStore, Path file, Registrar registrar) {
        return new ProgressChannel(
                imageStore
                        .startImport("debian", file.toString(), registrar)
                        .toCompletableFuture()
                        .join());
    }

    /** Reads to the end of the channel, by which time the import has finished changing files. */
    private static String awaitFinalMessage(DataChannel channel) throws IOException {
        try (channel) {
            var last = "";
            for (var chunk = channel.read(); chunk.length > 0; chunk = channel.read()) {
                last = new String(chunk, StandardCharsets.UTF_8);
            }
            return last;
        }
    }

    private void assertNoImageOrFileExists() {
        assertThat(registeredImages).isEmpty();
        assertThat(settings.disksDir().resolve("images")).isEmptyDirectory();
    }

    @Test
    void isoIsCopiedCompletely() throws IOException {
        var channel = startImport(storeWithUnlimitedSpace(), writeIso(), this::register);

        assertThat(awaitFinalMessage(channel)).contains("\"done\":true");

        assertThat(registeredImages.getFirst().bytes()).isEqualTo(IMAGE_BYTES);
    }

    /** Two resyncs occupy all slots of the queue for large transfers. */
    @Test
    void largeImportQueuesBehindOtherTransfers() throws IOException {
        TestProgram.writeScript(
                settings.qemuImg(),
                Files.readString(settings.qemuImg()).replace("81920", "9000000000"));
        var imageStore = storeWithUnlimitedSpace();
        try (var _ =
                        imageStore
                                .bulkQueue()
                                .acquire(BulkQueue.Urgency.RESYNC, 0, "resyncs", _ -> {});
                var _ =
                        imageStore
                                .bulkQueue()
                                .acquire(BulkQueue.Urgency.RESYNC, 0, "resyncs", _ -> {});
                var channel = startImport(imageStore, writeFileWithMagic(""), this::register)) {
            assertThat(new String(channel.read(), StandardCharsets.UTF_8))
                    .contains("waitingFor", "resyncs");
            assertNoImageOrFileExists();
        }
    }

    @Test
    void imageThatDoesNotFitIsRejectedBeforeStreaming() {
        var fullStore = new LocalImageStore(settings, new BulkQueue(), _ -> 0);

        assertThatThrownBy(() -> startImport(fullStore, writeFileWithMagic(""), this::register))
                .hasMessageContaining("Free up space");

        assertNoImageOrFileExists();
    }

    @Test
    void conversionAbortsWhenSpaceRunsLow() throws IOException {
        var channel =
                startImport(
                        new LocalImageStore(settings, new BulkQueue(), this::shrinkingFreeSpace),
                        writeFileWithMagic(""),
                        this::register);

        assertThat(awaitFinalMessage(channel)).contains("0 MiB are free", "Free up space");

        assertNoImageOrFileExists();
    }

    @Test
    void isoCopyAbortsWhenSpaceRunsLow() throws IOException {
        var channel =
                startImport(
                        new LocalImageStore(settings, new BulkQueue(), this::shrinkingFreeSpace),
                        writeIso(),
                        this::register);

        assertThat(awaitFinalMessage(channel)).contains("Free up space");

        assertNoImageOrFileExists();
    }

    @Test
    void transferAbortsWhenSpaceRunsLow() {
        var imageStore = new LocalImageStore(settings, new BulkQueue(), this::shrinkingFreeSpace);

        assertThatThrownBy(() ->
                        imageStore.receive(IMAGE, new ByteArrayInputStream(new byte[IMAGE_BYTES])))
                .hasMessageContaining("Free up space");

        assertThat(imageStore.problems().get(IMAGE.reference())).contains("Free up space");
        assertNoImageOrFileExists();
    }

    /**
     * The truncation always precedes the copy, because copying starts only at the first read from
     * the channel.
     */
    @Test
    void rejectsIsoThatIsTruncatedDuringImport() throws IOException {
        var file = writeIso();
        var channel = startImport(storeWithUnlimitedSpace(), file, this::register);
        try (var out = new RandomAccessFile(file.toFile(), "rw")) {
            out.setLength(IMAGE_BYTES / 2);
        }

        assertThat(awaitFinalMessage(channel)).contains("changed while");

        assertNoImageOrFileExists();
    }

    /** Simulates a client whose request timed out while the file was being inspected. */
    @Test
    void importAbortsWhenClientNeverReads() throws IOException, InterruptedException {
        var imageStore = storeWithUnlimitedSpace();

        new ImageFileImport(
                        settings,
                        imageStore,
                        "debian",
                        writeIso(),
                        this::register,
                        new ProgressJob(() -> {}))
                .run(_ -> {}, Duration.ofMillis(1));

        assertNoImageOrFileExists();
    }

    /**
     * If these images stayed in place, they would be deleted, like every image that is not
     * registered in the current cluster.
     */
    @Test
    void imagesOfPreviousClusterAreSetAside() throws IOException {
        var directory = Files.createDirectories(settings.disksDir().resolve("images"));
        Files.writeString(directory.resolve(IMAGE.reference()), "old");

        try (var hypervisor = new QemuHypervisor(settings)) {
            hypervisor.replicas().archivePreviousClusterDisks().toCompletableFuture().join();
            hypervisor.replicas().archivePreviousClusterDisks().toCompletableFuture().join();
        }

        assertThat(directory.resolve("before-this-cluster").resolve(IMAGE.reference()))
                .hasContent("old");
        assertThat(directory.toFile().list()).containsExactly("before-this-cluster");
    }

    /** {@code reconcile} returns the images that this server lacks. */
    @Test
    void reconcileKeepsUnrelatedFilesAndSetsAsideTruncatedImage() throws IOException {
        var directory = Files.createDirectories(settings.disksDir().resolve("images"));
        for (var name :
                List.of(
                        IMAGE.reference(),
                        "download.iso.unfinished",
                        UUID.randomUUID() + ".unfinished")) {
            Files.writeString(directory.resolve(name), "short");
        }

        assertThat(storeWithUnlimitedSpace().reconcile(List.of(IMAGE), Set::of))
                .containsExactly(IMAGE);

        assertThat(directory.toFile().list())
                .containsExactlyInAnyOrder(
                        "download.iso.unfinished", IMAGE.reference() + ".damaged");
    }
}

package dev.belay.qemu;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.job.ProgressJob;
import dev.belay.job.ProgressLines;
import dev.belay.model.ClusterImage;
import dev.belay.qemu.disk.BulkQueue;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.replica.GuestLine;
import dev.belay.replica.ImageStore.Admission;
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

/** What may go wrong while one server gets an image. Here qemu-img is a script. */
@Timeout(300)
class ServerImagesTest {
    private static final int LENGTH = 40 * 2048;
    private static final ClusterImage IMAGE =
            new ClusterImage("debian", "5".repeat(64), false, LENGTH, 1);

    @TempDir
    @SuppressWarnings("NullAway.Init")
    private Path dir;

    @SuppressWarnings("NullAway.Init")
    private QemuSettings settings;

    private final List<ClusterImage> cluster = new ArrayList<>();

    /** Guests fill the disk as soon as a file has begun to grow. */
    private final AtomicBoolean isFilled = new AtomicBoolean();

    @BeforeEach
    void playQemuImg() {
        settings = NoQemu.in(dir, Optional.empty());
        TestProgram.write(
                settings.img(),
                """
                #!/bin/sh
                [ "$1" != convert ] || { printf '(5.00/100%%)\\r'; exec sleep 1000; }
                echo '{"format": "raw", "virtual-size": 81920, "required": 81920}'
                """);
    }

    private ServerImages roomy() {
        return new ServerImages(settings, new BulkQueue(), _ -> Long.MAX_VALUE);
    }

    private long room(Path folder) {
        assertThat(folder).isDirectory();
        return isFilled.getAndSet(true) ? 0 : Long.MAX_VALUE;
    }

    private Path file(String mark) throws IOException {
        var bytes = new byte[LENGTH];
        System.arraycopy(mark.getBytes(StandardCharsets.US_ASCII), 0, bytes, 0x8000, mark.length());
        return Files.write(dir.resolve("some.file"), bytes);
    }

    private Path medium() throws IOException {
        return file("\1CD001");
    }

    private Optional<String> admit(ClusterImage image) {
        cluster.add(image);
        return Optional.empty();
    }

    private static GuestLine begin(ServerImages images, Path file, Admission admission) {
        return new ProgressLines(
                images.add("debian", file.toString(), admission).toCompletableFuture().join());
    }

    /** The last thing that a line tells. When that has come, all files are as they stay. */
    private static String end(GuestLine line) throws IOException {
        try (line) {
            var last = "";
            for (var some = line.read(); some.length > 0; some = line.read()) {
                last = new String(some, StandardCharsets.UTF_8);
            }
            return last;
        }
    }

    private void assertNothingIsLeft() {
        assertThat(cluster).isEmpty();
        assertThat(settings.disksDir().resolve("images")).isEmptyDirectory();
    }

    @Test
    void aMediumIsCopiedWhole() throws IOException {
        var line = begin(roomy(), medium(), this::admit);

        assertThat(end(line)).contains("\"done\":true");

        assertThat(cluster.getFirst().bytes()).isEqualTo(LENGTH);
    }

    @Test
    void aLargeImageWaitsForOtherBulkWork() throws IOException {
        TestProgram.write(
                settings.img(), Files.readString(settings.img()).replace("81920", "9000000000"));
        var images = roomy();
        try (var _ = images.bulk().enter(BulkQueue.Urgency.RESYNC, 0, "resyncs", _ -> {});
                var _ = images.bulk().enter(BulkQueue.Urgency.RESYNC, 0, "resyncs", _ -> {});
                var line = begin(images, file(""), this::admit)) {
            assertThat(new String(line.read(), StandardCharsets.UTF_8))
                    .contains("waitingFor", "resyncs");
            assertNothingIsLeft();
        }
    }

    @Test
    void anImageThatDoesNotFitIsRefusedBeforeTheStreamBegins() {
        var full = new ServerImages(settings, new BulkQueue(), _ -> 0);

        assertThatThrownBy(() -> begin(full, file(""), this::admit))
                .hasMessageContaining("Free up space");

        assertNothingIsLeft();
    }

    @Test
    void aConversionEndsBeforeTheDiskIsFull() throws IOException {
        var line =
                begin(
                        new ServerImages(settings, new BulkQueue(), this::room),
                        file(""),
                        this::admit);

        assertThat(end(line)).contains("0 MiB are free", "Free up space");

        assertNothingIsLeft();
    }

    @Test
    void aCopyEndsBeforeTheDiskIsFull() throws IOException {
        var line =
                begin(
                        new ServerImages(settings, new BulkQueue(), this::room),
                        medium(),
                        this::admit);

        assertThat(end(line)).contains("Free up space");

        assertNothingIsLeft();
    }

    @Test
    void whatComesFromAnotherServerEndsBeforeTheDiskIsFull() {
        var images = new ServerImages(settings, new BulkQueue(), this::room);

        assertThatThrownBy(() -> images.take(IMAGE, new ByteArrayInputStream(new byte[LENGTH])))
                .hasMessageContaining("Free up space");

        assertThat(images.lacking().get(IMAGE.reference())).contains("Free up space");
        assertNothingIsLeft();
    }

    /** Nothing is copied before somebody listens, so the file is cut off in time. */
    @Test
    void aMediumThatIsCutOffMeanwhileBecomesNoImage() throws IOException {
        var file = medium();
        var line = begin(roomy(), file, this::admit);
        try (var open = new RandomAccessFile(file.toFile(), "rw")) {
            open.setLength(LENGTH / 2);
        }

        assertThat(end(line)).contains("changed while");

        assertNothingIsLeft();
    }

    /** Whoever asked was told that it failed, as looking at the file took too long. */
    @Test
    void whatNobodyListensToBecomesNoImage() throws IOException, InterruptedException {
        var images = roomy();

        new ImageMaking(settings, images, "debian", medium(), this::admit, new ProgressJob(() -> {}))
                .run(_ -> {}, Duration.ofMillis(1));

        assertNothingIsLeft();
    }

    /** The new journal knows none of them, and servers delete what no journal knows. */
    @Test
    void imagesOfAnEarlierClusterAreSetAside() throws IOException {
        var folder = Files.createDirectories(settings.disksDir().resolve("images"));
        Files.writeString(folder.resolve(IMAGE.reference()), "old");

        try (var hypervisor = new QemuHypervisor(settings)) {
            hypervisor.replicas().setDisksAside().toCompletableFuture().join();
            hypervisor.replicas().setDisksAside().toCompletableFuture().join();
        }

        assertThat(folder.resolve("before-this-cluster").resolve(IMAGE.reference()))
                .hasContent("old");
        assertThat(folder.toFile().list()).containsExactly("before-this-cluster");
    }

    @Test
    void cleanupKeepsForeignFilesAndSetsATruncatedImageAside() throws IOException {
        var folder = Files.createDirectories(settings.disksDir().resolve("images"));
        for (var name :
                List.of(
                        IMAGE.reference(),
                        "download.iso.unfinished",
                        UUID.randomUUID() + ".unfinished")) {
            Files.writeString(folder.resolve(name), "short");
        }

        assertThat(roomy().keep(List.of(IMAGE), Set::of)).containsExactly(IMAGE);

        assertThat(folder.toFile().list())
                .containsExactlyInAnyOrder(
                        "download.iso.unfinished", IMAGE.reference() + ".damaged");
    }
}

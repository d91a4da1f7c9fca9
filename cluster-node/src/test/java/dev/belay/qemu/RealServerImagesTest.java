package dev.belay.qemu;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.job.ProgressLines;
import dev.belay.model.ClusterImage;
import dev.belay.os.Tool;
import dev.belay.qemu.disk.BulkQueue;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.replica.GuestLine;
import dev.belay.replica.HypervisorException;
import dev.belay.replica.ImageStore.Admission;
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

/** Images of the cluster on one server, with the real qemu-img. */
@Tag("guests")
class RealServerImagesTest {
    private static final int DATA = 2 << 20;
    private static final Duration PATIENCE = Duration.ofSeconds(60);

    @TempDir
    @SuppressWarnings("NullAway.Init")
    private Path dir;

    @SuppressWarnings("NullAway.Init")
    private QemuSettings settings;

    @SuppressWarnings("NullAway.Init")
    private ServerImages images;

    private final List<ClusterImage> cluster = new ArrayList<>();

    @BeforeEach
    void open() {
        settings = QemuLab.settings(dir, "alpha", "BELAY_QEMU");
        images = new ServerImages(settings, new BulkQueue());
    }

    /** As most people have them. What they become has the same bytes for the guest. */
    @ParameterizedTest
    @ValueSource(strings = {"raw", "qcow2", "vmdk", "vdi", "vhdx", "vpc", "qed"})
    void aFileOfAnyFormatBecomesAnImage(String format) throws IOException {
        var file = convert(format);

        assertThat(add(file)).contains("\"done\":true");

        var image = cluster.getFirst();
        assertThat(images.keep(cluster, Set::of)).isEmpty();
        assertThat(images.lacking()).containsEntry(image.reference(), "");
        img("compare", "-f", format, "-F", "qcow2", file.toString(), fileOf(image).toString());
        assertThat(names()).containsExactly(image.reference());
    }

    @Test
    void aMediumStaysAsItIs() throws IOException {
        var bytes = new byte[40 * 2048];
        System.arraycopy("\1CD001".getBytes(StandardCharsets.US_ASCII), 0, bytes, 0x8000, 6);
        var file = Files.write(dir.resolve("debian.iso"), bytes);

        assertThat(add(file)).contains("\"done\":true");

        assertThat(cluster.getFirst().medium()).isTrue();
        assertThat(fileOf(cluster.getFirst())).hasBinaryContent(bytes);
    }

    /** As a download that broke off leaves it. QEMU would read zeros, and say nothing. */
    @ParameterizedTest
    @ValueSource(strings = {"qcow2", "vmdk", "vdi", "vhdx", "vpc"})
    void halfAFileBecomesNoImage(String format) throws IOException {
        var file = convert(format);
        try (var open = new RandomAccessFile(file.toFile(), "rw")) {
            open.setLength(open.length() / 2);
        }

        assertThat(failure(file)).contains("truncated");
        assertThat(names()).isEmpty();
    }

    @ParameterizedTest
    @CsvSource({
        "overlay.qcow2, depends on another file",
        "packed.gz, gunzip",
        "empty.raw, is empty",
        "missing.raw, does not exist",
    })
    void whatCannotBecomeOneIsRefusedWithARemedy(String name, String why) throws IOException {
        var base = convert("raw").toString();
        img(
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

        assertThat(failure(dir.resolve(name))).contains(why, name);
        assertThat(names()).isEmpty();
    }

    @ParameterizedTest
    @CsvSource({
        "ddb.logicalSectorSize=4096, 4096 bytes",
        "RW 8 ZERO, RW ZERO",
        "'', but QEMU reads"
    })
    void aVmdkThatQemuWouldMisreadIsRefused(String line, String why) throws IOException {
        var file = dir.resolve("disk.vmdk");
        img("create", "-f", "vmdk", "-o", "subformat=monolithicFlat", file.toString(), "1M");
        Files.writeString(file, Files.readString(file).replace("\nRW", "\n" + line + "\nRW"));

        assertThat(failure(file)).contains(why);
    }

    @Test
    void aTruncatedPartOfASplitVmdkIsRefused() throws IOException {
        var file = dir.resolve("disk.vmdk");
        img("create", "-f", "vmdk", "-o", "subformat=twoGbMaxExtentFlat", file.toString(), "2049M");
        Files.write(dir.resolve("disk-f002.vmdk"), new byte[512]);

        assertThat(failure(file)).contains("is truncated");
    }

    @Test
    void nothingIsLeftOfAnImageThatTheClusterDoesNotTake() throws IOException {
        var line = begin(convert("raw"), _ -> Optional.of("there are too many"));

        assertThat(end(line)).contains("there are too many");
        assertThat(names()).isEmpty();
    }

    /** Here qemu-img never comes to an end. */
    @Test
    void nothingIsLeftOfAnImageThatNobodyWaitsForAnyMore() throws IOException {
        var file = convert("raw");
        var programs = Files.createDirectory(dir.resolve("programs"));
        TestProgram.write(
                programs.resolve(settings.img().getFileName()),
                "#!/bin/sh\n[ \"$1\" != convert ] || { printf '(5.00/100%%%%)\\r'; exec sleep 1000; }\nexec '%s' \"$@\"\n"
                        .formatted(settings.img()));
        images = new ServerImages(settings.withProgramsIn(programs), new BulkQueue());
        var line = begin(file, _ -> Optional.empty());
        assertThat(line.read()).isNotEmpty();
        Awaitility.await().atMost(PATIENCE).until(() -> !names().isEmpty());

        line.close();

        Awaitility.await().atMost(PATIENCE).until(() -> names().isEmpty());
    }

    @Test
    void anotherServerGetsTheSameBytesOrNone() throws IOException {
        add(convert("raw"));
        var image = cluster.getFirst();
        var bytes = all(images.read(image).toCompletableFuture().join());
        var folder = Files.createDirectory(dir.resolve("bravo"));
        var other =
                new ServerImages(QemuLab.settings(folder, "bravo", "BELAY_QEMU"), new BulkQueue());
        assertThat(other.keep(cluster, Set::of)).containsExactly(image);
        assertThat(other.lacking()).containsEntry(image.reference(), "not transferred yet");

        assertThatThrownBy(() ->
                        other.take(
                                image,
                                new ByteArrayInputStream(Arrays.copyOf(bytes, bytes.length / 2))))
                .hasMessageContaining("does not match");
        var wrong = bytes.clone();
        wrong[wrong.length / 2]++;
        assertThatThrownBy(() -> other.take(image, new ByteArrayInputStream(wrong)))
                .hasMessageContaining("does not match");
        assertThat(other.keep(cluster, Set::of)).containsExactly(image);
        assertThat(dir.resolve("bravo/data/images")).isEmptyDirectory();

        other.take(image, new ByteArrayInputStream(bytes));

        assertThat(other.keep(cluster, Set::of)).isEmpty();
        assertThat(dir.resolve("bravo/data/images").resolve(image.reference()))
                .hasBinaryContent(bytes);
    }

    /** A process that was killed leaves half a file, and somebody may cut off a whole one. */
    @Test
    void aTruncatedImageIsSetAsideAndFetchedAgain() throws IOException {
        add(convert("raw"));
        var image = cluster.getFirst();
        Files.write(dir.resolve("data/images/" + UUID.randomUUID() + ".unfinished"), new byte[5]);
        var admins = Files.write(dir.resolve("data/images/notes.txt"), new byte[5]);
        try (var open = new RandomAccessFile(fileOf(image).toFile(), "rw")) {
            open.setLength(open.length() / 2);
        }

        assertThat(new ServerImages(settings, new BulkQueue()).keep(cluster, Set::of))
                .containsExactly(image);

        assertThat(names())
                .containsExactlyInAnyOrder(
                        admins.getFileName().toString(), image.reference() + ".damaged");
    }

    private String add(Path file) throws IOException {
        return end(
                begin(
                        file,
                        image -> {
                            cluster.add(image);
                            return Optional.empty();
                        }));
    }

    private GuestLine begin(Path file, Admission admission) {
        return new ProgressLines(
                images.add("debian", file.toString(), admission).toCompletableFuture().join());
    }

    /** Why it fails, before it begins or later. */
    private String failure(Path file) throws IOException {
        try {
            return add(file);
        } catch (CompletionException e) {
            if (e.getCause() instanceof HypervisorException why) {
                return String.valueOf(why.getMessage());
            }
            throw e;
        }
    }

    /** The last thing that a line tells. When that has come, all files are as they stay. */
    private static String end(GuestLine line) throws IOException {
        return new String(all(line), StandardCharsets.UTF_8).lines().toList().getLast();
    }

    private static byte[] all(GuestLine line) throws IOException {
        try (line) {
            var all = new ByteArrayOutputStream();
            for (var some = line.read(); some.length > 0; some = line.read()) {
                all.write(some);
            }
            return all.toByteArray();
        }
    }

    private Path fileOf(ClusterImage image) {
        return images.paths().file(image);
    }

    private List<String> names() throws IOException {
        var folder = images.paths().root();
        if (!Files.isDirectory(folder)) {
            return List.of();
        }
        try (var files = Files.list(folder)) {
            return files.map(file -> file.getFileName().toString()).toList();
        }
    }

    private Path convert(String format) throws IOException {
        var bytes = new byte[DATA];
        new Random(DATA).nextBytes(bytes);
        var data = Files.write(dir.resolve("data.raw"), bytes);
        var file = dir.resolve("disk." + format);
        img("convert", "-f", "raw", "-O", format, data.toString(), file.toString());
        return file;
    }

    private void img(String... words) {
        var command = new ArrayList<>(List.of(settings.img().toString()));
        command.addAll(List.of(words));
        var result = Tool.run(Duration.ofSeconds(60), command);
        assertThat(result.ok()).describedAs(result.complaint()).isTrue();
    }
}

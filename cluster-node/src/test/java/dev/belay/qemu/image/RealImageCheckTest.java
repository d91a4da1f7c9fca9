package dev.belay.qemu.image;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import dev.belay.os.Tool;
import dev.belay.qemu.QemuLab;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.image.ImageCheck.Format;
import dev.belay.qemu.image.ImageCheck.Unusable;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Checks typical user-supplied images with the real qemu-img. */
@Tag("guests")
class RealImageCheckTest {
    private static final int DATA_BYTES = 2 << 20;

    @TempDir
    @SuppressWarnings("NullAway.Init")
    private Path dir;

    @SuppressWarnings("NullAway.Init")
    private QemuSettings settings;

    @SuppressWarnings("NullAway.Init")
    private ImageCheck imageCheck;

    @BeforeEach
    void setUp() {
        settings = QemuLab.settings(dir, "images", "BELAY_QEMU");
        imageCheck = new ImageCheck(settings);
    }

    @Test
    void rejectsTruncatedOrInvalidIso() throws IOException {
        var iso = ByteBuffer.allocate(DATA_BYTES).order(ByteOrder.LITTLE_ENDIAN);
        iso.put(0x8000, "\1CD001".getBytes(StandardCharsets.ISO_8859_1));
        iso.putInt(0x8000 + 80, DATA_BYTES / 2048).putShort(0x8000 + 128, (short) 2048);

        assertThat(isoProblem(iso.array())).isEmpty();
        assertThat(isoProblem(Arrays.copyOf(iso.array(), DATA_BYTES / 2)))
                .contains("'cd'", "truncated");
        assertThat(isoProblem(new byte[0])).contains("is empty");
        assertThat(isoProblem(new byte[] {0x1f, (byte) 0x8b, 8})).contains("gunzip");
        assertThat(isoProblem("<html>404".getBytes(StandardCharsets.UTF_8))).contains("a web page");
    }

    private String isoProblem(byte[] content) throws IOException {
        var file = Files.write(dir.resolve("setup.iso"), content);
        return imageCheck.isoProblem("cd", file.toString()).orElse("");
    }

    @ParameterizedTest
    @CsvSource({
        "qcow2, cloud.img,   EPHEMERAL, qcow2",
        "qcow2, cloud,       MIRRORED,  qcow2",
        "qcow2, cloud.qcow2, SHARED,    qcow2",
        "raw,   disk.img,    SHARED,    raw",
        "raw,   disk.dat,    LOCAL,     raw",
        "qcow2, disk.img,    SHARED,    looks like a qcow2",
        "qcow2, disk.raw,    MIRRORED,  looks like a qcow2",
        "raw,   disk.qcow2,  MIRRORED,  not a qcow2 image",
        "vmdk,  disk.vmdk,   MIRRORED,  qemu-img convert -f vmdk",
        "vhdx,  disk.img,    MIRRORED,  qemu-img convert -f vhdx",
        "vdi,   disk.raw,    EPHEMERAL, qemu-img convert -f vdi",
    })
    void detectsFormatWhenUnspecified(
            String actualFormat, String name, DiskKind kind, String expectedFormatOrError) {
        var file = createImage(name, "-f", actualFormat);

        switch (imageCheck.detectFormat(disk(kind, file, "", 0), file)) {
            case Format(var format) -> assertThat(format).isEqualTo(expectedFormatOrError);
            case Unusable(var reason) -> assertThat(reason).contains(expectedFormatOrError, file);
        }
    }

    /**
     * A guest could write a qcow2 header into its raw disk. If Belay trusted that header, the guest
     * could read any file on the server by naming it as the backing file.
     */
    @Test
    void requiresExplicitFormatForImageWithBackingFile() {
        var base = createImage("base.raw", "-f", "raw");
        var overlay = createImage("child.img", "-f", "qcow2", "-b", base, "-F", "raw");

        assertThat(imageCheck.detectFormat(disk(DiskKind.MIRRORED, overlay, "", 0), overlay))
                .isInstanceOf(Unusable.class);
    }

    @Test
    void reportsMissingBackingFile() throws IOException {
        var base = createImage("base.qcow2", "-f", "qcow2");
        var middle = createImage("middle.qcow2", "-f", "qcow2", "-b", "base.qcow2", "-F", "qcow2");
        var top = createImage("top.qcow2", "-f", "qcow2", "-b", middle, "-F", "qcow2");
        var disk = disk(DiskKind.EPHEMERAL, top, "qcow2", 0);
        assertThat(imageCheck.problems(disk, top)).isEmpty();

        Files.delete(Path.of(base));

        assertThat(imageCheck.problems(disk, top))
                .singleElement()
                .asString()
                .contains("backing file " + base + ", which does not exist");
    }

    @Test
    void rejectsDiskSmallerThanItsImage() {
        var image = createImage("small.img", "-f", "qcow2");

        assertThat(imageCheck.problems(disk(DiskKind.MIRRORED, image, "qcow2", 5), image))
                .isEmpty();
        assertThat(imageCheck.problems(disk(DiskKind.MIRRORED, image, "qcow2", 1), image))
                .singleElement()
                .asString()
                .contains("2 MiB, but sizeMiB is 1");
    }

    /** Simulates an interrupted download, or a copy that is still in progress. */
    @ParameterizedTest
    @ValueSource(strings = {"", "-c", "-o compat=0.10", "-o cluster_size=512,refcount_bits=64"})
    void detectsTruncatedImage(String options) throws IOException {
        var image = createImageWithData(options);
        var disk = disk(DiskKind.MIRRORED, image, "qcow2", 0);
        assertThat(imageCheck.problemForNewDisk(disk, image)).isEmpty();
        var overlay = createImage("child.qcow2", "-f", "qcow2", "-b", image, "-F", "qcow2");
        long fullLength = Files.size(Path.of(image));

        for (long length : new long[] {fullLength - DATA_BYTES / 10, fullLength / 2, 200}) {
            truncate(image, length);
            assertThat(imageCheck.problemForNewDisk(disk, image))
                    .hasValueSatisfying(reason -> assertThat(reason).contains(image, "truncated"));
        }
        assertThat(
                        imageCheck.problemForNewDisk(
                                disk(DiskKind.EPHEMERAL, overlay, "qcow2", 0), overlay))
                .hasValueSatisfying(reason ->
                        assertThat(reason).contains("backing file " + image, "truncated"));
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "-o preallocation=metadata",
                "-o preallocation=full",
                "-o extended_l2=on,refcount_bits=1",
                "-o cluster_size=2M",
                "-o compression_type=zstd -c"
            })
    void acceptsCompleteImageWithAnyCreationOptions(String options) throws IOException {
        var image = createImageWithData(options);

        assertThat(imageCheck.problemForNewDisk(disk(DiskKind.MIRRORED, image, "qcow2", 0), image))
                .isEmpty();
    }

    /**
     * A copy would be inconsistent, because it would contain only some of the concurrent writes.
     */
    @Test
    void refusesToCopyImageThatIsBeingWritten() throws IOException {
        var image = createImage("busy.qcow2", "-f", "qcow2");
        try (var file = FileChannel.open(Path.of(image), StandardOpenOption.READ);
                // QEMU locks this byte to signal that it has the file open for writing.
                var _ = file.lock(101, 1, true)) {
            assertThat(
                            imageCheck.problemForNewDisk(
                                    disk(DiskKind.MIRRORED, image, "qcow2", 0), image))
                    .hasValueSatisfying(reason -> assertThat(reason).contains("is in use"));
            assertThat(
                            imageCheck.problemForNewDisk(
                                    disk(DiskKind.SHARED, image, "qcow2", 0), image))
                    .isEmpty();
        }
    }

    private String createImageWithData(String options) throws IOException {
        var bytes = new byte[DATA_BYTES];
        new Random(DATA_BYTES).nextBytes(bytes);
        var data = Files.write(dir.resolve("data.raw"), bytes).toString();
        var image = dir.resolve("copy.qcow2").toString();
        var args = new ArrayList<>(List.of("convert", "-O", "qcow2"));
        args.addAll(List.of(options.split(" ")));
        args.removeIf(String::isEmpty);
        args.addAll(List.of(data, image));
        runQemuImg(args);
        return image;
    }

    private static void truncate(String file, long length) throws IOException {
        try (var image = new RandomAccessFile(file, "rw")) {
            image.setLength(length);
        }
    }

    private static DiskSpec disk(DiskKind kind, String file, String format, int sizeMiB) {
        return new DiskSpec("root", kind, Optional.of(file), format, sizeMiB);
    }

    private String createImage(String name, String... args) {
        var file = dir.resolve(name).toString();
        var command = new ArrayList<>(List.of("create", "-q"));
        command.addAll(List.of(args));
        command.addAll(List.of(file, "2M"));
        runQemuImg(command);
        return file;
    }

    private void runQemuImg(List<String> args) {
        var command = new ArrayList<>(List.of(settings.qemuImg().toString()));
        command.addAll(args);
        var result = Tool.run(Duration.ofSeconds(20), command);
        assertThat(result.isSuccess()).describedAs(result.errorMessage()).isTrue();
    }
}

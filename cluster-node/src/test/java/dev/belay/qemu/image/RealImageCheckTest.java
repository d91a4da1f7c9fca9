package dev.belay.qemu.image;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.model.DiskKind;
import dev.belay.model.DiskSpec;
import dev.belay.os.Tool;
import dev.belay.qemu.QemuLab;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.image.ImageCheck.Format;
import dev.belay.qemu.image.ImageCheck.Unfit;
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

/** Images as people have them, with the real qemu-img. */
@Tag("guests")
class RealImageCheckTest {
    private static final int DATA = 2 << 20;

    @TempDir
    @SuppressWarnings("NullAway.Init")
    private Path dir;

    @SuppressWarnings("NullAway.Init")
    private QemuSettings settings;

    @SuppressWarnings("NullAway.Init")
    private ImageCheck images;

    @BeforeEach
    void open() {
        settings = QemuLab.settings(dir, "images", "BELAY_QEMU");
        images = new ImageCheck(settings);
    }

    @Test
    void aMediumThatIsCutOffOrNoneIsRefused() throws IOException {
        var medium = ByteBuffer.allocate(DATA).order(ByteOrder.LITTLE_ENDIAN);
        medium.put(0x8000, "\1CD001".getBytes(StandardCharsets.ISO_8859_1));
        medium.putInt(0x8000 + 80, DATA / 2048).putShort(0x8000 + 128, (short) 2048);

        assertThat(inDrive(medium.array())).isEmpty();
        assertThat(inDrive(Arrays.copyOf(medium.array(), DATA / 2))).contains("'cd'", "truncated");
        assertThat(inDrive(new byte[0])).contains("is empty");
        assertThat(inDrive(new byte[] {0x1f, (byte) 0x8b, 8})).contains("gunzip");
        assertThat(inDrive("<html>404".getBytes(StandardCharsets.UTF_8))).contains("a web page");
    }

    private String inDrive(byte[] content) throws IOException {
        var file = Files.write(dir.resolve("setup.iso"), content);
        return images.unfitMedium("cd", file.toString()).orElse("");
    }

    /** What becomes of an image when nobody gives its format. */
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
    void itIsReadAsWhatItIs(String content, String name, DiskKind kind, String found) {
        var file = create(name, "-f", content);

        switch (images.format(disk(kind, file, "", 0), file)) {
            case Format(var format) -> assertThat(format).isEqualTo(found);
            case Unfit(var why) -> assertThat(why).contains(found, file);
        }
    }

    /** It could be any file of the server, named by a guest in a disk that became an image. */
    @Test
    void whatIsBuiltOnAnotherFileIsNoQcow2UnlessItIsSaid() {
        var base = create("base.raw", "-f", "raw");
        var child = create("child.img", "-f", "qcow2", "-b", base, "-F", "raw");

        assertThat(images.format(disk(DiskKind.MIRRORED, child, "", 0), child))
                .isInstanceOf(Unfit.class);
    }

    @Test
    void theMissingFileOfAChainIsNamed() throws IOException {
        var base = create("base.qcow2", "-f", "qcow2");
        var middle = create("middle.qcow2", "-f", "qcow2", "-b", "base.qcow2", "-F", "qcow2");
        var top = create("top.qcow2", "-f", "qcow2", "-b", middle, "-F", "qcow2");
        var disk = disk(DiskKind.EPHEMERAL, top, "qcow2", 0);
        assertThat(images.problems(disk, top)).isEmpty();

        Files.delete(Path.of(base));

        assertThat(images.problems(disk, top))
                .singleElement()
                .asString()
                .contains("backing file " + base + ", which does not exist");
    }

    @Test
    void aDiskMayBeginLargerThanItsImageAndNotSmaller() {
        var image = create("small.img", "-f", "qcow2");

        assertThat(images.problems(disk(DiskKind.MIRRORED, image, "qcow2", 5), image)).isEmpty();
        assertThat(images.problems(disk(DiskKind.MIRRORED, image, "qcow2", 1), image))
                .singleElement()
                .asString()
                .contains("2 MiB, but sizeMiB is 1");
    }

    /** As a download that broke off leaves it, or a copy that is under way. */
    @ParameterizedTest
    @ValueSource(strings = {"", "-c", "-o compat=0.10", "-o cluster_size=512,refcount_bits=64"})
    void anImageThatEndsEarlyIsNoticed(String options) throws IOException {
        var image = copyOfData(options);
        var disk = disk(DiskKind.MIRRORED, image, "qcow2", 0);
        assertThat(images.unready(disk, image)).isEmpty();
        var child = create("child.qcow2", "-f", "qcow2", "-b", image, "-F", "qcow2");
        long whole = Files.size(Path.of(image));

        for (long length : new long[] {whole - DATA / 10, whole / 2, 200}) {
            cut(image, length);
            assertThat(images.unready(disk, image))
                    .hasValueSatisfying(why -> assertThat(why).contains(image, "truncated"));
        }
        assertThat(images.unready(disk(DiskKind.EPHEMERAL, child, "qcow2", 0), child))
                .hasValueSatisfying(
                        why -> assertThat(why).contains("backing file " + image, "truncated"));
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
    void aWholeImageIsTakenHoweverItWasMade(String options) throws IOException {
        var image = copyOfData(options);

        assertThat(images.unready(disk(DiskKind.MIRRORED, image, "qcow2", 0), image)).isEmpty();
    }

    /** Of what is written meanwhile, a part would be in the new disk. */
    @Test
    void anImageThatIsWrittenToIsNoBeginning() throws IOException {
        var image = create("busy.qcow2", "-f", "qcow2");
        try (var file = FileChannel.open(Path.of(image), StandardOpenOption.READ);
                // By this byte QEMU tells others that it writes to a file.
                var _ = file.lock(101, 1, true)) {
            assertThat(images.unready(disk(DiskKind.MIRRORED, image, "qcow2", 0), image))
                    .hasValueSatisfying(why -> assertThat(why).contains("is in use"));
            assertThat(images.unready(disk(DiskKind.SHARED, image, "qcow2", 0), image)).isEmpty();
        }
    }

    private String copyOfData(String options) throws IOException {
        var bytes = new byte[DATA];
        new Random(DATA).nextBytes(bytes);
        var data = Files.write(dir.resolve("data.raw"), bytes).toString();
        var image = dir.resolve("copy.qcow2").toString();
        var words = new ArrayList<>(List.of("convert", "-O", "qcow2"));
        words.addAll(List.of(options.split(" ")));
        words.removeIf(String::isEmpty);
        words.addAll(List.of(data, image));
        img(words);
        return image;
    }

    private static void cut(String file, long length) throws IOException {
        try (var open = new RandomAccessFile(file, "rw")) {
            open.setLength(length);
        }
    }

    private static DiskSpec disk(DiskKind kind, String file, String format, int sizeMiB) {
        return new DiskSpec("root", kind, Optional.of(file), format, sizeMiB);
    }

    /** One of 2 MiB. */
    private String create(String name, String... words) {
        var file = dir.resolve(name).toString();
        var command = new ArrayList<>(List.of("create", "-q"));
        command.addAll(List.of(words));
        command.addAll(List.of(file, "2M"));
        img(command);
        return file;
    }

    private void img(List<String> words) {
        var command = new ArrayList<>(List.of(settings.img().toString()));
        command.addAll(words);
        var result = Tool.run(Duration.ofSeconds(20), command);
        assertThat(result.ok()).describedAs(result.complaint()).isTrue();
    }
}

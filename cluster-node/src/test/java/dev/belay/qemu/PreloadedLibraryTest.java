package dev.belay.qemu;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.ObjectMapper;
import dev.belay.os.Tool;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import java.util.function.IntSupplier;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs QEMU's block layer with and without belay-seek.so. */
@Tag("disks")
class PreloadedLibraryTest {
    private static final Duration PATIENCE = Duration.ofMinutes(1);
    private static final int BLOCK = 4096;
    private static final int SIZE = 8 << 20;

    private final String library =
            Path.of(System.getenv("BELAY_LEASH")).resolveSibling("belay-seek.so").toString();

    @TempDir private Path directory;

    @Test
    void smallHolesAreHiddenAndLargeOnesAreKept() throws IOException {
        var image = image("image", () -> 1);

        assertThat(holes("", image)).hasSize(SIZE / 4 / BLOCK);
        assertThat(holes(library, image)).containsExactly(SIZE / 2L + BLOCK);
    }

    @Test
    void noLayoutOfHolesLosesData() throws IOException {
        var random = new Random(1);
        var copy = directory.resolve("copy");
        for (int longest = 2; longest < 200; longest += 13) {
            int bound = longest;
            var image = image("image" + bound, () -> random.nextInt(bound));

            assertThat(qemuImg(library, "convert", image, copy).output()).isEmpty();
            assertThat(Files.mismatch(image, copy)).as("holes below %d blocks", bound).isNegative();
        }
    }

    @Test
    void zerosAreWrittenWhereZfsRefusesToPunchAHole() throws IOException {
        var zfs = likeZfs();
        var zeros = Files.write(directory.resolve("zeros"), new byte[SIZE]);
        var image = image("image", () -> 0);

        assertThat(qemuImg(zfs, "convert", "-n", zeros, image).output())
                .contains("Permission denied");
        assertThat(qemuImg(zfs + " " + library, "convert", "-n", zeros, image).output()).isEmpty();
        assertThat(Files.mismatch(image, zeros)).isNegative();
    }

    @Test
    void onZfsOnlyAnIdleFileIsSearchedForHoles() throws IOException {
        var preloaded = likeZfs() + " " + library;
        var image = image("image", () -> 0);

        Files.setLastModifiedTime(
                image, FileTime.fromMillis(System.currentTimeMillis() + PATIENCE.toMillis()));
        assertThat(holes(preloaded, image)).isEmpty();

        Files.setLastModifiedTime(image, FileTime.fromMillis(0));
        assertThat(holes(preloaded, image)).containsExactly(SIZE / 2L);
    }

    /** The first half has a hole of so many blocks after each block, and the second is empty. */
    private Path image(String name, IntSupplier holeBlocks) throws IOException {
        var data = new byte[BLOCK];
        new Random(2).nextBytes(data);
        try (var file = new RandomAccessFile(directory.resolve(name).toFile(), "rw")) {
            file.setLength(SIZE);
            for (int at = 0; at < SIZE / 2; at += BLOCK * (1 + holeBlocks.getAsInt())) {
                file.seek(at);
                file.write(data);
            }
            file.getFD().sync();
        }
        return directory.resolve(name);
    }

    private String likeZfs() {
        var built = directory.resolve("like-zfs.so").toString();
        var command =
                List.of("gcc", "-shared", "-fPIC", "-o", built, "src/test/resources/like-zfs.c");
        assertThat(Tool.run(PATIENCE, command).output()).isEmpty();
        return built;
    }

    private static List<Long> holes(String preloaded, Path image) throws IOException {
        return new ObjectMapper()
                .readTree(qemuImg(preloaded, "map", "--output=json", image).output())
                .valueStream()
                .filter(range -> !range.path("data").asBoolean())
                .map(range -> range.path("length").asLong())
                .toList();
    }

    private static Tool.Result qemuImg(String preloaded, Object... arguments) {
        var program = Stream.of("env", "LD_PRELOAD=" + preloaded, System.getenv("BELAY_QEMU_IMG"));
        return Tool.run(
                PATIENCE,
                Stream.concat(program, Stream.of(arguments).map(Object::toString)).toList());
    }
}

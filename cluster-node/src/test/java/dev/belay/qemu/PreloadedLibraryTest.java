package dev.belay.qemu;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.input.Mappers;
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

/**
 * Runs QEMU's block layer with and without {@code belay-seek.so}, a preloaded library that hides
 * small holes in sparse files and works around ZFS limitations.
 */
@Tag("disks")
class PreloadedLibraryTest {
    private static final Duration TIMEOUT = Duration.ofMinutes(1);
    private static final int BLOCK_BYTES = 4096;
    private static final int IMAGE_BYTES = 8 << 20;

    /** The library is next to the watchdog program, whose path is in {@code BELAY_LEASH}. */
    private final String seekLibrary =
            Path.of(System.getenv("BELAY_LEASH")).resolveSibling("belay-seek.so").toString();

    @TempDir private Path directory;

    @Test
    void hidesSmallHolesAndKeepsLargeHoles() throws IOException {
        var image = createSparseImage("image", () -> 1);

        assertThat(holeLengths("", image)).hasSize(IMAGE_BYTES / 4 / BLOCK_BYTES);
        assertThat(holeLengths(seekLibrary, image)).containsExactly(IMAGE_BYTES / 2L + BLOCK_BYTES);
    }

    @Test
    void preservesDataWithRandomHoleLayouts() throws IOException {
        var random = new Random(1);
        var copy = directory.resolve("copy");
        for (int maxHoleBlocks = 2; maxHoleBlocks < 200; maxHoleBlocks += 13) {
            int bound = maxHoleBlocks;
            var image = createSparseImage("image" + bound, () -> random.nextInt(bound));

            assertThat(runQemuImg(seekLibrary, "convert", image, copy).output()).isEmpty();
            assertThat(Files.mismatch(image, copy)).as("holes below %d blocks", bound).isNegative();
        }
    }

    @Test
    void writesZerosWhenZfsRefusesToPunchHole() throws IOException {
        var fakeZfsLibrary = buildFakeZfsLibrary();
        var zeros = Files.write(directory.resolve("zeros"), new byte[IMAGE_BYTES]);
        var image = createSparseImage("image", () -> 0);

        assertThat(runQemuImg(fakeZfsLibrary, "convert", "-n", zeros, image).output())
                .contains("Permission denied");
        assertThat(
                        runQemuImg(
                                        fakeZfsLibrary + " " + seekLibrary,
                                        "convert",
                                        "-n",
                                        zeros,
                                        image)
                                .output())
                .isEmpty();
        assertThat(Files.mismatch(image, zeros)).isNegative();
    }

    @Test
    void reportsNoHolesInRecentlyModifiedFileOnZfs() throws IOException {
        var preloadedLibraries = buildFakeZfsLibrary() + " " + seekLibrary;
        var image = createSparseImage("image", () -> 0);

        Files.setLastModifiedTime(
                image, FileTime.fromMillis(System.currentTimeMillis() + TIMEOUT.toMillis()));
        assertThat(holeLengths(preloadedLibraries, image)).isEmpty();

        Files.setLastModifiedTime(image, FileTime.fromMillis(0));
        assertThat(holeLengths(preloadedLibraries, image)).containsExactly(IMAGE_BYTES / 2L);
    }

    /**
     * Creates an image whose first half alternates between a data block and a hole of the supplied
     * size. The second half is empty.
     */
    private Path createSparseImage(String name, IntSupplier holeBlocks) throws IOException {
        var data = new byte[BLOCK_BYTES];
        new Random(2).nextBytes(data);
        try (var file = new RandomAccessFile(directory.resolve(name).toFile(), "rw")) {
            file.setLength(IMAGE_BYTES);
            for (int offset = 0;
                    offset < IMAGE_BYTES / 2;
                    offset += BLOCK_BYTES * (1 + holeBlocks.getAsInt())) {
                file.seek(offset);
                file.write(data);
            }
            file.getFD().sync();
        }
        return directory.resolve(name);
    }

    private String buildFakeZfsLibrary() {
        var output = directory.resolve("like-zfs.so").toString();
        var command =
                List.of("gcc", "-shared", "-fPIC", "-o", output, "src/test/resources/like-zfs.c");
        assertThat(Tool.run(TIMEOUT, command).output()).isEmpty();
        return output;
    }

    private static List<Long> holeLengths(String preloadedLibraries, Path image)
            throws IOException {
        return Mappers.PLAIN
                .readTree(runQemuImg(preloadedLibraries, "map", "--output=json", image).output())
                .valueStream()
                .filter(range -> !range.path("data").asBoolean())
                .map(range -> range.path("length").asLong())
                .toList();
    }

    private static Tool.Result runQemuImg(String preloadedLibraries, Object... arguments) {
        var program =
                Stream.of(
                        "env", "LD_PRELOAD=" + preloadedLibraries, System.getenv("BELAY_QEMU_IMG"));
        return Tool.run(
                TIMEOUT,
                Stream.concat(program, Stream.of(arguments).map(Object::toString)).toList());
    }
}

package dev.belay.qemu;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.model.VmName;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.VmSpec;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class SpecCheckCacheTest {
    @TempDir private Path directory;

    private final AtomicInteger missCount = new AtomicInteger();
    private final AtomicLong clock = new AtomicLong();
    private volatile List<String> problems = List.of();
    private final SpecCheckCache cache =
            new SpecCheckCache(
                    _ -> {
                        missCount.incrementAndGet();
                        return problems;
                    },
                    clock::get);

    private Path image;
    private VmSpec spec;

    @BeforeEach
    void createImageAndSpec() throws IOException {
        image = Files.writeString(directory.resolve("web.raw"), "content");
        spec =
                VmSpec.of(new VmName("web"), 128)
                        .withDisks(
                                List.of(
                                        new DiskSpec(
                                                "root",
                                                DiskKind.SHARED,
                                                Optional.of(image.toString()),
                                                "raw",
                                                0)))
                        .withPriority(0);
    }

    /**
     * Advances the clock, queries the cache, and returns the total number of cache misses so far.
     */
    private int missCountAfterQuery(Duration elapsed) {
        clock.addAndGet(elapsed.toNanos());
        assertThat(cache.problems(spec)).isEqualTo(problems);
        return missCount.get();
    }

    @Test
    void writeToFileDoesNotInvalidateEntry() throws IOException {
        assertThat(missCountAfterQuery(Duration.ZERO)).isEqualTo(1);
        Files.writeString(image, "other content");
        assertThat(missCountAfterQuery(Duration.ofSeconds(10))).isEqualTo(1);
    }

    @Test
    void deletedOrReplacedFileInvalidatesEntry() throws IOException {
        missCountAfterQuery(Duration.ZERO);
        Files.delete(image);
        problems = List.of("The image is missing.");
        assertThat(missCountAfterQuery(Duration.ofSeconds(1))).isEqualTo(2);
        Files.move(
                Files.writeString(directory.resolve("new"), "new"),
                image,
                StandardCopyOption.REPLACE_EXISTING);
        problems = List.of();
        assertThat(missCountAfterQuery(Duration.ofSeconds(1))).isEqualTo(3);
    }

    @Test
    void cachedFailureExpiresSoonerThanCachedSuccess() {
        missCountAfterQuery(Duration.ZERO);
        assertThat(missCountAfterQuery(Duration.ofMinutes(4))).isEqualTo(1);
        problems = List.of("The backing image is missing.");
        assertThat(missCountAfterQuery(Duration.ofMinutes(1))).isEqualTo(2);
        assertThat(missCountAfterQuery(Duration.ofSeconds(30))).isEqualTo(3);
    }
}

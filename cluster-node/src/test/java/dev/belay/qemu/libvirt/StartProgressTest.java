package dev.belay.qemu.libvirt;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.os.Tool;
import dev.belay.os.Waiting;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class StartProgressTest {
    @Test
    void aStartOutlastsItsLimitOnlyWhileMemoryGrows() {
        var polls = new AtomicLong();

        var result =
                StartProgress.await(
                        () -> {
                            Waiting.until(Duration.ofSeconds(30), () -> false);
                            return new Tool.Result(-1, "interrupted: " + Thread.interrupted());
                        },
                        () -> Math.min(polls.incrementAndGet(), 2),
                        Duration.ZERO);

        assertThat(result.output()).isEqualTo("interrupted: true");
        assertThat(polls).hasValueGreaterThan(2);
    }

    @Test
    void measuresTheProcessInAPidFile(@TempDir Path directory) throws IOException {
        var file = directory.resolve("web.pid");
        assertThat(StartProgress.allocatedKiB(file)).isZero();

        Files.writeString(file, String.valueOf(ProcessHandle.current().pid()));
        assertThat(StartProgress.allocatedKiB(file)).isGreaterThan(1024);
    }
}

package dev.belay.qemu.libvirt;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.os.Await;
import dev.belay.os.Tool;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class LibvirtStartWaiterTest {
    @Test
    void extendsStartTimeoutOnlyWhileProcessMemoryGrows() {
        var pollCount = new AtomicLong();

        var result =
                LibvirtStartWaiter.await(
                        () -> {
                            Await.until(Duration.ofSeconds(30), () -> false);
                            return new Tool.Result(-1, "interrupted: " + Thread.interrupted());
                        },
                        () -> Math.min(pollCount.incrementAndGet(), 2),
                        Duration.ZERO);

        assertThat(result.output()).isEqualTo("interrupted: true");
        assertThat(pollCount).hasValueGreaterThan(2);
    }

    @Test
    void readsPidFileAndMeasuresProcessMemory(@TempDir Path directory) throws IOException {
        var pidFile = directory.resolve("web.pid");
        assertThat(LibvirtStartWaiter.allocatedKiB(pidFile)).isZero();

        Files.writeString(pidFile, String.valueOf(ProcessHandle.current().pid()));
        assertThat(LibvirtStartWaiter.allocatedKiB(pidFile)).isGreaterThan(1024);
    }
}

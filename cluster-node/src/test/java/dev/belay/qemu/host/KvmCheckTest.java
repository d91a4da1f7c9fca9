package dev.belay.qemu.host;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.qemu.TestProgram;
import dev.belay.qemu.replica.Remains;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** A script stands in for QEMU. The topic {@code kvm} uses the real one. */
@Timeout(120)
class KvmCheckTest {
    @TempDir
    @SuppressWarnings("NullAway.Init")
    private Path dir;

    private Optional<String> failure(String script) {
        return new KvmCheck(
                        TestProgram.write(dir.resolve("qemu"), "#!/bin/sh\n" + script), dir, dir)
                .failure();
    }

    @Test
    void aGuestThatBootsPassesAndIsStopped() throws IOException {
        var pid = dir.resolve("pid");
        assertThat(
                        failure(
                                "echo $$ >%s; echo BELAY-GUEST READY guest; exec sleep 600"
                                        .formatted(pid)))
                .isEmpty();
        var commandLine = Path.of("/proc", Files.readString(pid).strip());
        await().atMost(Duration.ofSeconds(30))
                .until(() -> !Remains.arguments(commandLine).contains("600"));
    }

    @Test
    void eachKindOfFailureIsReported() {
        assertThat(failure("echo failed to set MSR; exit 1").orElseThrow())
                .contains("exited: failed to set MSR")
                .matches(why -> !KvmCheck.isConclusive(why));
        assertThat(failure("echo KVM internal error. Suberror: 1; exec sleep 600").orElseThrow())
                .contains("Suberror: 1");
        assertThat(failure("while :; do :; done").orElseThrow())
                .contains("no progress")
                .matches(KvmCheck::isConclusive);
    }
}

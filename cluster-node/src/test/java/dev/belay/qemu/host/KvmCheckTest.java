package dev.belay.qemu.host;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.qemu.TestProgram;
import dev.belay.qemu.replica.ReplicaCleaner;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Uses a script as a fake QEMU. Other test classes, tagged {@code kvm}, use the real QEMU. */
@Timeout(120)
class KvmCheckTest {
    @TempDir
    @SuppressWarnings("NullAway.Init")
    private Path dir;

    private Optional<KvmCheck.Failure> bootAndFindFailure(String fakeQemuScript) {
        return new KvmCheck(
                        TestProgram.writeScript(
                                dir.resolve("qemu"), "#!/bin/sh\n" + fakeQemuScript),
                        dir,
                        dir)
                .bootAndFindFailure();
    }

    @Test
    void succeedsAndKillsQemuAfterGuestBoots() throws IOException {
        var pidFile = dir.resolve("pid");
        assertThat(
                        bootAndFindFailure(
                                "echo $$ >%s; echo BELAY-GUEST READY guest; exec sleep 600"
                                        .formatted(pidFile)))
                .isEmpty();
        var procDirectory = Path.of("/proc", Files.readString(pidFile).strip());
        await().atMost(Duration.ofSeconds(30))
                .until(() -> !ReplicaCleaner.readCommandLine(procDirectory).contains("600"));
    }

    @Test
    void reportsFailureIfQemuExitsOrHangsOrHitsKvmError() {
        assertFailure("echo failed to set MSR; exit 1", "exited: failed to set MSR", false);
        assertFailure("echo KVM internal error. Suberror: 1; exec sleep 600", "Suberror: 1", true);
        assertFailure("while :; do :; done", "no progress", true);
    }

    private void assertFailure(String fakeQemuScript, String reason, boolean provesKvmIsBroken) {
        var failure = bootAndFindFailure(fakeQemuScript).orElseThrow();
        assertThat(failure.reason()).contains(reason);
        assertThat(failure.provesKvmIsBroken()).as(reason).isEqualTo(provesKvmIsBroken);
    }
}

package dev.belay.qemu;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.decision.CpuIdentity;
import dev.belay.qemu.host.QemuBuild;
import dev.belay.qemu.replica.GuestCpu;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests how {@link LockstepSelfTest} caches its result. The self-test runs a trial VM to check that
 * a server's QEMU supports lockstep. These tests replace the trial with a fake.
 */
class LockstepSelfTestResultTest {
    @TempDir
    @SuppressWarnings("NullAway.Init")
    private Path dir;

    private final AtomicInteger trialCount = new AtomicInteger();
    private final AtomicInteger closeCount = new AtomicInteger();

    private final class TrialWithFailingCleanup implements LockstepSelfTest.Trial {
        @Override
        public void run(Duration timeout) {
            trialCount.incrementAndGet();
        }

        @Override
        public void close() throws IOException {
            closeCount.incrementAndGet();
            throw new IOException("cleanup failed");
        }
    }

    @BeforeEach
    void installFakeQemu() throws IOException {
        Files.createFile(dir.resolve("qemu"));
    }

    private LockstepSelfTest newSelfTest(Optional<Path> markerDirectory) {
        return newSelfTest(markerDirectory, "6.12.1", 2_400_000);
    }

    private LockstepSelfTest newSelfTest(
            Optional<Path> markerDirectory, String kernelVersion, long tscKhz) {
        var settings = SettingsWithoutQemu.create(dir, markerDirectory);
        return new LockstepSelfTest(
                settings,
                QemuBuild.of(settings.qemuBinary()).orElseThrow(),
                "11.1.3",
                "pc-i440fx-11.1",
                new GuestCpu("kvm", new CpuIdentity("default", "GenuineIntel", List.of(), tscKhz)),
                kernelVersion,
                TrialWithFailingCleanup::new,
                Duration.ofMillis(50));
    }

    @Test
    void cachesSuccessEvenIfCleanupFails() {
        var markerDirectory = Optional.of(dir.resolve("results"));
        var selfTest = newSelfTest(markerDirectory);
        selfTest.start();
        await().atMost(Duration.ofSeconds(60)).until(() -> selfTest.problem().isEmpty());
        assertThat(trialCount).hasValue(1);
        var afterRestart = newSelfTest(markerDirectory);
        afterRestart.start();
        assertThat(afterRestart.problem()).isEmpty();
        assertThat(trialCount).hasValue(1);
    }

    @Test
    void reportsLockOwnerWhileWaitingForLock() throws IOException {
        var lockFile = Files.createDirectories(dir.resolve("results")).resolve("lock");
        var selfTest = newSelfTest(Optional.of(dir.resolve("results")));
        try (var channel =
                FileChannel.open(lockFile, StandardOpenOption.CREATE, StandardOpenOption.WRITE)) {
            channel.lock();
            channel.write(ByteBuffer.wrap("bravo (process 7)".getBytes(StandardCharsets.UTF_8)));
            selfTest.start();
            await().atMost(Duration.ofSeconds(60))
                    .until(() ->
                            selfTest.problem()
                                    .filter(problem -> problem.contains("bravo (process 7)"))
                                    .isPresent());
            assertThat(trialCount).hasValue(0);
        }
        await().atMost(Duration.ofSeconds(60)).until(() -> selfTest.problem().isEmpty());
        assertThat(trialCount).hasValue(1);
    }

    @Test
    void failedCleanupOfEarlierTrialDoesNotDisableLockstep() throws IOException {
        Files.createDirectories(dir.resolve("data/trial"));
        var selfTest = newSelfTest(Optional.empty());
        selfTest.start();
        await().atMost(Duration.ofSeconds(60)).until(() -> closeCount.get() == 1);
        await().atMost(Duration.ofSeconds(60))
                .during(Duration.ofMillis(200))
                .until(() -> selfTest.problem().isEmpty());
        assertThat(trialCount).hasValue(0);
    }

    @Test
    void cachedSuccessSurvivesTscJitterButNotKernelChange() {
        var markerDirectory = Optional.of(dir.resolve("results"));
        var selfTest = newSelfTest(markerDirectory, "6.12.1", 2_400_000);
        selfTest.start();
        await().atMost(Duration.ofSeconds(60)).until(selfTest::hasPassed);

        assertThat(newSelfTest(markerDirectory, "6.12.1", 2_400_017).hasPassed()).isTrue();
        var afterKernelUpdate = newSelfTest(markerDirectory, "6.12.2", 2_400_000);
        assertThat(afterKernelUpdate.hasPassed()).isFalse();
        afterKernelUpdate.start();
        await().atMost(Duration.ofSeconds(60)).until(() -> afterKernelUpdate.problem().isEmpty());
        assertThat(trialCount).hasValue(2);
    }
}

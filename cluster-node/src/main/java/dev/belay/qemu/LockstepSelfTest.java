package dev.belay.qemu;

import dev.belay.os.DurableFile;
import dev.belay.os.Sha256;
import dev.belay.os.TimeMark;
import dev.belay.os.Await;
import dev.belay.qemu.host.HostBoot;
import dev.belay.qemu.host.QemuBuild;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.replica.GuestCpu;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.channels.OverlappingFileLockException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.time.Instant;
import java.util.Optional;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Whether this build of QEMU was seen to run a VM in lockstep on this server, as a machine of one
 * type. What was seen is kept in a folder, which several nodes on one machine may share; one of
 * them looks, and the others take its word.
 */
final class LockstepSelfTest {
    private static final Logger log = LoggerFactory.getLogger(LockstepSelfTest.class);

    /** A loaded server with an emulated guest takes a while. */
    static final Duration TIMEOUT = Duration.ofSeconds(60);

    private static final Duration RETRY_INTERVAL = Duration.ofMinutes(5);
    private static final long POLL_MILLIS = 100;

    /** Two threads of one process cannot wait for one lock of a file. */
    private static final ReentrantLock IN_PROCESS_LOCK = new ReentrantLock();

    private interface LockAttempt {
        boolean tryLock() throws IOException;
    }

    /** A try, of which nothing is left once it is closed. */
    interface Trial extends AutoCloseable {
        /** Fails when it did not work. */
        void run(Duration timeout);

        @Override
        void close() throws IOException;
    }

    private final QemuSettings settings;
    private final Supplier<Trial> trialFactory;
    private final QemuBuild build;
    private final String qemuVersion;
    private final String machineType;
    private final GuestCpu cpu;
    private final String kernelVersion;

    /** How long it waits for another node before it says so. */
    private final Duration lockWarningDelay;

    private volatile Optional<String> problem;

    LockstepSelfTest(
            QemuSettings settings, QemuBuild build, String qemuVersion, String machineType, GuestCpu cpu) {
        this(
                settings,
                build,
                qemuVersion,
                machineType,
                cpu,
                HostBoot.kernelVersion(),
                () -> new LockstepTrial(settings.withAccel(cpu.accelerator()), settings.machine()),
                TIMEOUT);
    }

    LockstepSelfTest(
            QemuSettings settings,
            QemuBuild build,
            String qemuVersion,
            String machineType,
            GuestCpu cpu,
            String kernelVersion,
            Supplier<Trial> trialFactory,
            Duration lockWarningDelay) {
        this.settings = settings;
        this.trialFactory = trialFactory;
        this.build = build;
        this.qemuVersion = qemuVersion;
        this.machineType = machineType;
        this.cpu = cpu;
        this.kernelVersion = kernelVersion;
        this.lockWarningDelay = lockWarningDelay;
        this.problem = Optional.of(runningMessage());
    }

    private String runningMessage() {
        return "the lockstep self-test is running on %s (QEMU %s) and takes a few seconds"
                .formatted(settings.serverName(), qemuVersion);
    }

    /** Why no VM may run in lockstep here, in a clause. */
    Optional<String> problem() {
        return problem;
    }

    /** Looks whether it is proven already; if not, proves it in the background. */
    void start() {
        var directory = settings.pairs().selfTestResultsDir();
        if (hasPassed(directory)) {
            problem = Optional.empty();
            if (!LockstepTrial.hasLeftovers(settings)) {
                return;
            }
        }
        // It waits for a lock of a file, which would hold up a virtual thread's carrier.
        Thread.ofPlatform().daemon().name("lockstep-proof").start(() -> runUntilPassed(directory));
    }

    boolean hasPassed() {
        return hasPassed(settings.pairs().selfTestResultsDir());
    }

    /** Or believed unseen, when there is no folder. */
    private boolean hasPassed(Optional<Path> directory) {
        return directory.isEmpty() || Files.exists(markerFile(directory.get()));
    }

    private void runUntilPassed(Optional<Path> directory) {
        do {
            try {
                if (directory.isEmpty()) {
                    cleanUpLeftovers();
                } else {
                    runExclusively(directory.get());
                }
                problem = Optional.empty();
                return;
            } catch (IOException | RuntimeException e) {
                onFailure(
                        hasPassed(directory),
                        e instanceof HypervisorException hypervisorError
                                ? String.valueOf(hypervisorError.getMessage())
                                : e.toString());
            }
        } while (Await.sleepMillis(RETRY_INTERVAL.toMillis()) && isBuildStillInstalled());
    }

    /** What was seen stays so, also when the trial cannot be cleared away. */
    private void onFailure(boolean hasPassed, String reason) {
        if (hasPassed) {
            log.warn(
                    "Lockstep self-test cleanup failed; retrying in {} min: {}",
                    RETRY_INTERVAL.toMinutes(),
                    reason);
            problem = Optional.empty();
            return;
        }
        log.error(
                "Lockstep self-test failed on QEMU {} with machine type {}. VMs of this type at level SYSTEM cannot run in lockstep on this server; retrying in {} min: {}",
                qemuVersion,
                machineType,
                RETRY_INTERVAL.toMinutes(),
                reason);
        problem =
                Optional.of(
                        "the lockstep self-test failed on %s (QEMU %s) and is retried every %d min: %s"
                                .formatted(
                                        settings.serverName(),
                                        qemuVersion,
                                        RETRY_INTERVAL.toMinutes(),
                                        // It goes on in a sentence, as the clause that it is.
                                        reason.replaceAll("[.]+$", "")));
    }

    /** Another one, of a build that was installed since, looks from then on. */
    private boolean isBuildStillInstalled() {
        return QemuBuild.of(settings.qemuBinary()).equals(Optional.of(build));
    }

    private void runExclusively(Path directory) throws IOException {
        Files.createDirectories(directory);
        awaitLock(IN_PROCESS_LOCK::tryLock, () -> "another node in this process");
        try (var channel =
                FileChannel.open(
                        directory.resolve("lock"),
                        StandardOpenOption.CREATE,
                        StandardOpenOption.READ,
                        StandardOpenOption.WRITE)) {
            // Closing the channel lets go of it.
            awaitLock(() -> tryLockFile(channel), () -> describeLockOwner(channel, directory.resolve("lock")));
            problem = Optional.of(runningMessage());
            if (Files.exists(markerFile(directory))) {
                problem = Optional.empty();
                cleanUpLeftovers();
                return;
            }
            var startTime = TimeMark.now();
            try (var trial = trialFactory.get()) {
                trial.run(TIMEOUT);
                log.info(
                        "Lockstep self-test passed on QEMU {} in {} ms, including failover to the secondary",
                        qemuVersion,
                        startTime.elapsed().toMillis());
                // Before it is cleared away, which proves nothing.
                DurableFile.write(markerFile(directory), Instant.now() + "\n" + describeEnvironment());
            }
        } finally {
            IN_PROCESS_LOCK.unlock();
        }
    }

    /**
     * Until it is its turn. A node that was stopped in the middle would be waited for without a
     * word otherwise; nobody waits for a QEMU that was replaced.
     */
    private void awaitLock(LockAttempt attempt, Supplier<String> lockOwner) throws IOException {
        var warningDeadline = TimeMark.after(lockWarningDelay);
        for (var warned = false; !attempt.tryLock(); ) {
            if (!warned && warningDeadline.hasPassed()) {
                warned = true;
                problem =
                        Optional.of(
                                "the lockstep self-test has not run yet on %s (QEMU %s): waiting for %s"
                                        .formatted(settings.serverName(), qemuVersion, lockOwner.get()));
                log.warn("Lockstep is unavailable on this server: {}", problem.orElseThrow());
            }
            if (!Await.sleepMillis(POLL_MILLIS) || !isBuildStillInstalled()) {
                throw new HypervisorException("canceled while waiting for " + lockOwner.get(), false);
            }
        }
    }

    private boolean tryLockFile(FileChannel channel) throws IOException {
        try {
            if (channel.tryLock() == null) {
                return false;
            }
        } catch (OverlappingFileLockException e) {
            return false;
        }
        var ownerName = settings.serverName() + " (process " + ProcessHandle.current().pid() + ")";
        channel.truncate(0).write(ByteBuffer.wrap(ownerName.getBytes(StandardCharsets.UTF_8)), 0);
        return true;
    }

    /** Read from the same channel: closing another one would let go of this process's lock. */
    private static String describeLockOwner(FileChannel channel, Path lock) {
        var ownerName = ByteBuffer.allocate(200);
        try {
            channel.read(ownerName, 0);
        } catch (IOException e) {
            log.debug("Cannot read {}", lock, e);
        }
        var owner = StandardCharsets.UTF_8.decode(ownerName.flip()).toString();
        return "%s, which holds %s".formatted(owner.isEmpty() ? "another node" : owner, lock);
    }

    /** What a process of the node that was killed in the middle has left. */
    private void cleanUpLeftovers() throws IOException {
        if (LockstepTrial.hasLeftovers(settings)) {
            trialFactory.get().close();
        }
    }

    private Path markerFile(Path directory) {
        return directory.resolve("lockstep-" + qemuVersion + "-" + hash(describeEnvironment()));
    }

    /** Whatever the proof depends on. */
    private String describeEnvironment() {
        return String.join(
                "\n",
                "QEMU " + qemuVersion,
                build.toString(),
                QemuBuild.of(settings.storageDaemon()).toString(),
                "machine " + machineType,
                "accel " + cpu.accelerator(),
                "cpu %s, %s, missing %s"
                        .formatted(
                                cpu.identity().model(),
                                cpu.identity().vendor(),
                                cpu.identity().missingFeatures()),
                // With KVM, the kernel is half of the hypervisor.
                "kernel " + kernelVersion,
                "confined " + settings.confinement().enabled(),
                "");
    }

    private static String hash(String text) {
        return Sha256.hex(text).substring(0, 12);
    }
}

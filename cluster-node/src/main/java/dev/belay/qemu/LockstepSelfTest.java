package dev.belay.qemu;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.belay.os.Await;
import dev.belay.os.DurableFile;
import dev.belay.os.Sha256;
import dev.belay.os.Threads;
import dev.belay.os.TimeMark;
import dev.belay.qemu.host.HostBoot;
import dev.belay.qemu.host.QemuBuild;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.replica.GuestCpu;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.channels.OverlappingFileLockException;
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
 * Tests on this server whether a QEMU build and machine type support lockstep (QEMU COLO). A marker
 * file records that the test has passed. Nodes on the same host may share the marker directory, in
 * which case one node runs the test and the others use its result.
 */
final class LockstepSelfTest {
    private static final Logger log = LoggerFactory.getLogger(LockstepSelfTest.class);

    /** Long enough for an emulated guest on a busy server. */
    static final Duration TIMEOUT = Duration.ofSeconds(60);

    private static final Duration RETRY_INTERVAL = Duration.ofMinutes(5);
    private static final long POLL_MILLIS = 100;

    /**
     * Taken before the file lock, because threads of the same process cannot wait for each other's
     * file lock.
     */
    private static final ReentrantLock IN_PROCESS_LOCK = new ReentrantLock();

    private interface LockAttempt {
        boolean tryLock() throws IOException;
    }

    /** A single test run. Closing it removes everything that it created. */
    interface Trial extends AutoCloseable {
        /** Runs the test and throws if it fails. */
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

    private final Duration lockWarningDelay;

    private volatile Optional<String> problem;

    LockstepSelfTest(
            QemuSettings settings,
            QemuBuild build,
            String qemuVersion,
            String machineType,
            GuestCpu cpu) {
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

    /**
     * Returns why lockstep is unavailable on this server, or empty once the test has passed. The
     * text is meant to be embedded in a longer sentence.
     */
    Optional<String> problem() {
        return problem;
    }

    /** Starts the self-test in the background, unless it has already passed. */
    void start() {
        var markerDirectory = settings.pairs().selfTestResultsDir();
        if (hasPassed(markerDirectory)) {
            problem = Optional.empty();
            if (!LockstepTrial.hasLeftovers(settings)) {
                return;
            }
        }
        // Use a platform thread, because waiting for a file lock would block a virtual thread's
        // carrier.
        Threads.daemon("lockstep-proof").start(() -> runUntilPassed(markerDirectory));
    }

    boolean hasPassed() {
        return hasPassed(settings.pairs().selfTestResultsDir());
    }

    /** Without a marker directory, the test is skipped and counts as passed. */
    private boolean hasPassed(Optional<Path> markerDirectory) {
        return markerDirectory.isEmpty() || Files.exists(markerFile(markerDirectory.get()));
    }

    private void runUntilPassed(Optional<Path> markerDirectory) {
        do {
            try {
                if (markerDirectory.isEmpty()) {
                    cleanUpLeftovers();
                } else {
                    runExclusively(markerDirectory.get());
                }
                problem = Optional.empty();
                return;
            } catch (IOException | RuntimeException e) {
                onFailure(
                        hasPassed(markerDirectory),
                        e instanceof HypervisorException hypervisorError
                                ? String.valueOf(hypervisorError.getMessage())
                                : e.toString());
            }
        } while (Await.sleepMillis(RETRY_INTERVAL.toMillis()) && isBuildStillInstalled());
    }

    private void onFailure(boolean onlyCleanupFailed, String reason) {
        if (onlyCleanupFailed) {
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
                                        // Drop the final period, because this text is embedded in
                                        // another sentence.
                                        reason.replaceAll("[.]+$", "")));
    }

    /** Returns false once QEMU has been replaced. The new build gets its own self-test. */
    private boolean isBuildStillInstalled() {
        return QemuBuild.of(settings.qemuBinary()).equals(Optional.of(build));
    }

    private void runExclusively(Path markerDirectory) throws IOException {
        Files.createDirectories(markerDirectory);
        awaitLock(IN_PROCESS_LOCK::tryLock, () -> "another node in this process");
        try (var channel =
                FileChannel.open(
                        markerDirectory.resolve("lock"),
                        StandardOpenOption.CREATE,
                        StandardOpenOption.READ,
                        StandardOpenOption.WRITE)) {
            // Closing the channel releases the lock.
            awaitLock(
                    () -> tryLockFile(channel),
                    () -> describeLockOwner(channel, markerDirectory.resolve("lock")));
            problem = Optional.of(runningMessage());
            if (Files.exists(markerFile(markerDirectory))) {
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
                // Write the marker before the trial is closed, so that a cleanup failure cannot
                // affect the result.
                DurableFile.write(
                        markerFile(markerDirectory), Instant.now() + "\n" + describeEnvironment());
            }
        } finally {
            IN_PROCESS_LOCK.unlock();
        }
    }

    /**
     * Waits for a lock, and gives up if the QEMU binary is replaced during the wait. A long wait is
     * logged as a warning, because a suspended lock owner can block this node indefinitely.
     */
    private void awaitLock(LockAttempt attempt, Supplier<String> lockOwner) throws IOException {
        var warningDeadline = TimeMark.after(lockWarningDelay);
        for (var warned = false; !attempt.tryLock(); ) {
            if (!warned && warningDeadline.hasPassed()) {
                warned = true;
                problem =
                        Optional.of(
                                "the lockstep self-test has not run yet on %s (QEMU %s): waiting for %s"
                                        .formatted(
                                                settings.serverName(),
                                                qemuVersion,
                                                lockOwner.get()));
                log.warn("Lockstep is unavailable on this server: {}", problem.orElseThrow());
            }
            if (!Await.sleepMillis(POLL_MILLIS) || !isBuildStillInstalled()) {
                throw new HypervisorException(
                        "canceled while waiting for " + lockOwner.get(), false);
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
        channel.truncate(0).write(ByteBuffer.wrap(ownerName.getBytes(UTF_8)), 0);
        return true;
    }

    /**
     * Reads the owner's name through the existing channel, because closing a second channel would
     * release this process's lock.
     */
    private static String describeLockOwner(FileChannel channel, Path lockFile) {
        var ownerName = ByteBuffer.allocate(200);
        try {
            channel.read(ownerName, 0);
        } catch (IOException e) {
            log.debug("Cannot read {}", lockFile, e);
        }
        var owner = UTF_8.decode(ownerName.flip()).toString();
        return "%s, which holds %s".formatted(owner.isEmpty() ? "another node" : owner, lockFile);
    }

    /** Cleans up after an earlier test whose node process was killed. */
    private void cleanUpLeftovers() throws IOException {
        if (LockstepTrial.hasLeftovers(settings)) {
            trialFactory.get().close();
        }
    }

    private Path markerFile(Path markerDirectory) {
        return markerDirectory.resolve(
                "lockstep-" + qemuVersion + "-" + hash(describeEnvironment()));
    }

    /** Describes everything that the test result depends on. */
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
                // With KVM, the kernel is part of the hypervisor.
                "kernel " + kernelVersion,
                "with relay",
                "confined " + settings.confinement().enabled(),
                "");
    }

    private static String hash(String text) {
        return Sha256.hex(text).substring(0, 12);
    }
}

package dev.belay.qemu;

import dev.belay.os.DurableFile;
import dev.belay.os.Sha256;
import dev.belay.os.TimeMark;
import dev.belay.os.Waiting;
import dev.belay.qemu.host.Boot;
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
final class LockstepProof {
    private static final Logger log = LoggerFactory.getLogger(LockstepProof.class);

    /** A loaded server with an emulated guest takes a while. */
    static final Duration LIMIT = Duration.ofSeconds(60);

    private static final Duration AGAIN = Duration.ofMinutes(5);
    private static final long POLL_MILLIS = 100;

    /** Two threads of one process cannot wait for one lock of a file. */
    private static final ReentrantLock IN_PROCESS = new ReentrantLock();

    private interface Take {
        boolean taken() throws IOException;
    }

    /** A try, of which nothing is left once it is closed. */
    interface Trial extends AutoCloseable {
        /** Fails when it did not work. */
        void run(Duration limit);

        @Override
        void close() throws IOException;
    }

    private final QemuSettings settings;
    private final Supplier<Trial> trials;
    private final QemuBuild build;
    private final String version;
    private final String machine;
    private final GuestCpu cpu;
    private final String kernel;

    /** How long it waits for another node before it says so. */
    private final Duration patience;

    private volatile Optional<String> unproven;

    LockstepProof(
            QemuSettings settings, QemuBuild build, String version, String machine, GuestCpu cpu) {
        this(
                settings,
                build,
                version,
                machine,
                cpu,
                Boot.kernel(),
                () -> new TrialPair(settings.withAccel(cpu.accelerator()), settings.machine()),
                LIMIT);
    }

    LockstepProof(
            QemuSettings settings,
            QemuBuild build,
            String version,
            String machine,
            GuestCpu cpu,
            String kernel,
            Supplier<Trial> trials,
            Duration patience) {
        this.settings = settings;
        this.trials = trials;
        this.build = build;
        this.version = version;
        this.machine = machine;
        this.cpu = cpu;
        this.kernel = kernel;
        this.patience = patience;
        this.unproven = Optional.of(tried());
    }

    private String tried() {
        return "the lockstep self-test is running on %s (QEMU %s) and takes a few seconds"
                .formatted(settings.serverName(), version);
    }

    /** Why no VM may run in lockstep here, in a clause. */
    Optional<String> unproven() {
        return unproven;
    }

    /** Looks whether it is proven already; if not, proves it in the background. */
    void seek() {
        var folder = settings.pairs().proofs();
        if (isProven(folder)) {
            unproven = Optional.empty();
            if (!TrialPair.hasLeft(settings)) {
                return;
            }
        }
        // It waits for a lock of a file, which would hold up a virtual thread's carrier.
        Thread.ofPlatform().daemon().name("lockstep-proof").start(() -> prove(folder));
    }

    boolean isProven() {
        return isProven(settings.pairs().proofs());
    }

    /** Or believed unseen, when there is no folder. */
    private boolean isProven(Optional<Path> folder) {
        return folder.isEmpty() || Files.exists(file(folder.get()));
    }

    private void prove(Optional<Path> folder) {
        do {
            try {
                if (folder.isEmpty()) {
                    clearAway();
                } else {
                    proveAlone(folder.get());
                }
                unproven = Optional.empty();
                return;
            } catch (IOException | RuntimeException e) {
                failed(
                        isProven(folder),
                        e instanceof HypervisorException expected
                                ? String.valueOf(expected.getMessage())
                                : e.toString());
            }
        } while (Waiting.millis(AGAIN.toMillis()) && isInstalled());
    }

    /** What was seen stays so, also when the trial cannot be cleared away. */
    private void failed(boolean proven, String why) {
        if (proven) {
            log.warn(
                    "Lockstep self-test cleanup failed; retrying in {} min: {}",
                    AGAIN.toMinutes(),
                    why);
            unproven = Optional.empty();
            return;
        }
        log.error(
                "Lockstep self-test failed on QEMU {} with machine type {}. VMs of this type at level SYSTEM cannot run in lockstep on this server; retrying in {} min: {}",
                version,
                machine,
                AGAIN.toMinutes(),
                why);
        unproven =
                Optional.of(
                        "the lockstep self-test failed on %s (QEMU %s) and is retried every %d min: %s"
                                .formatted(
                                        settings.serverName(),
                                        version,
                                        AGAIN.toMinutes(),
                                        // It goes on in a sentence, as the clause that it is.
                                        why.replaceAll("[.]+$", "")));
    }

    /** Another one, of a build that was installed since, looks from then on. */
    private boolean isInstalled() {
        return QemuBuild.of(settings.system()).equals(Optional.of(build));
    }

    private void proveAlone(Path folder) throws IOException {
        Files.createDirectories(folder);
        await(IN_PROCESS::tryLock, () -> "another node in this process");
        try (var channel =
                FileChannel.open(
                        folder.resolve("lock"),
                        StandardOpenOption.CREATE,
                        StandardOpenOption.READ,
                        StandardOpenOption.WRITE)) {
            // Closing the channel lets go of it.
            await(() -> isLocked(channel), () -> holder(channel, folder.resolve("lock")));
            unproven = Optional.of(tried());
            if (Files.exists(file(folder))) {
                unproven = Optional.empty();
                clearAway();
                return;
            }
            var begun = TimeMark.now();
            try (var trial = trials.get()) {
                trial.run(LIMIT);
                log.info(
                        "Lockstep self-test passed on QEMU {} in {} ms, including failover to the secondary",
                        version,
                        begun.elapsed().toMillis());
                // Before it is cleared away, which proves nothing.
                DurableFile.write(file(folder), Instant.now() + "\n" + what());
            }
        } finally {
            IN_PROCESS.unlock();
        }
    }

    /**
     * Until it is its turn. A node that was stopped in the middle would be waited for without a
     * word otherwise; nobody waits for a QEMU that was replaced.
     */
    private void await(Take turn, Supplier<String> holder) throws IOException {
        var end = TimeMark.after(patience);
        for (var said = false; !turn.taken(); ) {
            if (!said && end.hasPassed()) {
                said = true;
                unproven =
                        Optional.of(
                                "the lockstep self-test has not run yet on %s (QEMU %s): waiting for %s"
                                        .formatted(settings.serverName(), version, holder.get()));
                log.warn("Lockstep is unavailable on this server: {}", unproven.orElseThrow());
            }
            if (!Waiting.millis(POLL_MILLIS) || !isInstalled()) {
                throw new HypervisorException("canceled while waiting for " + holder.get(), false);
            }
        }
    }

    private boolean isLocked(FileChannel channel) throws IOException {
        try {
            if (channel.tryLock() == null) {
                return false;
            }
        } catch (OverlappingFileLockException e) {
            return false;
        }
        var name = settings.serverName() + " (process " + ProcessHandle.current().pid() + ")";
        channel.truncate(0).write(ByteBuffer.wrap(name.getBytes(StandardCharsets.UTF_8)), 0);
        return true;
    }

    /** Read from the same channel: closing another one would let go of this process's lock. */
    private static String holder(FileChannel channel, Path lock) {
        var name = ByteBuffer.allocate(200);
        try {
            channel.read(name, 0);
        } catch (IOException e) {
            log.debug("Cannot read {}", lock, e);
        }
        var told = StandardCharsets.UTF_8.decode(name.flip()).toString();
        return "%s, which holds %s".formatted(told.isEmpty() ? "another node" : told, lock);
    }

    /** What a process of the node that was killed in the middle has left. */
    private void clearAway() throws IOException {
        if (TrialPair.hasLeft(settings)) {
            trials.get().close();
        }
    }

    private Path file(Path folder) {
        return folder.resolve("lockstep-" + version + "-" + hash(what()));
    }

    /** Whatever the proof depends on. */
    private String what() {
        return String.join(
                "\n",
                "QEMU " + version,
                build.toString(),
                QemuBuild.of(settings.storageDaemon()).toString(),
                "machine " + machine,
                "accel " + cpu.accelerator(),
                "cpu %s, %s, missing %s"
                        .formatted(
                                cpu.identity().model(),
                                cpu.identity().vendor(),
                                cpu.identity().missing()),
                // With KVM, the kernel is half of the hypervisor.
                "kernel " + kernel,
                "confined " + settings.confinement().enabled(),
                "");
    }

    private static String hash(String text) {
        return Sha256.hex(text).substring(0, 12);
    }
}

package dev.belay.qemu.isolated;

import dev.belay.backup.BackupDirectory;
import dev.belay.model.VmName;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.KernelBoot;
import dev.belay.model.spec.Slots;
import dev.belay.model.spec.VmSpec;
import dev.belay.os.Await;
import dev.belay.os.FutureFailures;
import dev.belay.os.Threads;
import dev.belay.os.TimeMark;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.replica.RemovalGuard;
import java.io.IOException;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.Channels;
import java.nio.channels.SocketChannel;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * A small Linux that mounts the file systems of one backup, so that the server never has to. It
 * starts in the background, and ends when it is idle or stops answering. This class is thread-safe.
 */
final class RescueGuest {
    static final int MEMORY_MIB = 512;

    /** It may have to replay the journals of large file systems. */
    private static final Duration BOOT_LIMIT = Duration.ofMinutes(5);

    private static final Duration MAX_SILENCE = Duration.ofSeconds(60);
    private static final Duration IDLE_LIMIT = Duration.ofMinutes(10);
    private static final long CHECK_INTERVAL_MILLIS = 500;

    private final IsolatedBoot boot;
    private final CompletableFuture<GuestFiles> files = new CompletableFuture<>();
    private final AtomicInteger userCount = new AtomicInteger();
    private volatile TimeMark usedAt = TimeMark.now();

    /** Where the rescue guest's kernel is, and how this server runs QEMU and pins backups. */
    record Machine(
            QemuSettings settings, String machineType, Path guestDirectory, RemovalGuard guard) {}

    RescueGuest(Machine machine, BackupDirectory backup) {
        boot = new IsolatedBoot(machine.settings());
        Threads.daemon("rescue " + backup.name()).start(() -> run(machine, backup));
    }

    private static VmSpec specFor(Machine machine, BackupDirectory backup) throws IOException {
        var firmwareStorage = Set.of(DiskSpec.UEFI_VARIABLES.name(), DiskSpec.TPM_STATE.name());
        var names =
                backup.imageNames().stream()
                        .map(image -> image.replaceFirst("\\.qcow2$", ""))
                        .filter(name ->
                                name.matches("[A-Za-z0-9-]{1,60}")
                                        && !firmwareStorage.contains(name))
                        .limit(Slots.Bus.VIRTIO.slotCount())
                        .toList();
        if (names.isEmpty()) {
            throw new IOException("The backup has no disks");
        }
        return VmSpec.of(new VmName("rescue"), MEMORY_MIB)
                .withGuestAgent(true)
                .withScreen(Optional.of(false))
                .withDisks(
                        names.stream()
                                .map(name ->
                                        new DiskSpec(
                                                name,
                                                DiskKind.MIRRORED,
                                                Optional.empty(),
                                                "qcow2",
                                                0))
                                .toList())
                .withKernelBoot(
                        Optional.of(
                                new KernelBoot(
                                        machine.guestDirectory().resolve("vmlinuz").toString(),
                                        machine.guestDirectory().resolve("initrd").toString(),
                                        "console=ttyS0 quiet panic=0 no_timer_check cryptomgr.notests mitigations=off belay_disks="
                                                + String.join(",", names))));
    }

    private void run(Machine machine, BackupDirectory backup) {
        try (var _ = machine.guard().pin(backup.path().toString());
                boot) {
            boot.start(specFor(machine, backup), machine.machineType(), SavedDisks.of(backup));
            try (var channel = SocketChannel.open(UnixDomainSocketAddress.of(boot.agentSocket()))) {
                var connection =
                        new GuestFiles(
                                Channels.newInputStream(channel),
                                Channels.newOutputStream(channel));
                boot.resume();
                Threads.daemon("rescue-greeting").start(() -> awaitGreeting(connection));
                supervise(connection);
            }
        } catch (IOException | RuntimeException e) {
            files.completeExceptionally(
                    new IOException("Cannot open the backup's file systems: " + e.getMessage(), e));
            boot.end("it could not start");
        }
    }

    private void awaitGreeting(GuestFiles connection) {
        try {
            connection.awaitGreeting();
            files.complete(connection);
        } catch (IOException e) {
            boot.end(String.valueOf(e.getMessage()));
        }
    }

    /** Throws or returns when the guest is to end. */
    private void supervise(GuestFiles connection) throws IOException {
        var bootDeadline = TimeMark.after(BOOT_LIMIT);
        while (Await.sleepMillis(CHECK_INTERVAL_MILLIS)
                && !(isIdle() && usedAt.isOlderThan(IDLE_LIMIT))) {
            if (!boot.runState().equals("running")
                    || connection.isBroken(MAX_SILENCE)
                    || (!files.isDone() && bootDeadline.hasPassed())) {
                throw new IOException(
                        "the rescue guest crashed or hangs. A file system may be damaged, or the backup's storage may have failed");
            }
        }
    }

    /** Returns empty if the guest is still starting after the timeout. */
    Optional<GuestFiles> awaitFiles(Duration timeout) throws IOException {
        try {
            return Optional.of(files.get(timeout.toMillis(), TimeUnit.MILLISECONDS));
        } catch (ExecutionException e) {
            throw new IOException(FutureFailures.unwrap(e).getMessage(), e);
        } catch (TimeoutException _) {
            return Optional.empty();
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
            return Optional.empty();
        }
    }

    void acquire() {
        userCount.incrementAndGet();
    }

    void release() {
        usedAt = TimeMark.now();
        userCount.decrementAndGet();
    }

    boolean isIdle() {
        return userCount.get() == 0;
    }

    Duration idleTime() {
        return usedAt.elapsed();
    }

    boolean hasEnded() {
        return boot.hasEnded();
    }

    boolean hasFailedToStart() {
        return files.isCompletedExceptionally();
    }

    void end() {
        boot.end("it was stopped to open another backup");
    }
}

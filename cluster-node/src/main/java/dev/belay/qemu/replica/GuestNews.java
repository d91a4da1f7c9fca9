package dev.belay.qemu.replica;

import com.fasterxml.jackson.databind.JsonNode;
import dev.belay.replica.ReplicaEvent;
import java.nio.file.Path;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.IntFunction;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** What a replica's QEMU says of its guest and its disks: each failure is told once. */
final class GuestNews {
    private static final Logger log = LoggerFactory.getLogger(GuestNews.class);

    private static final String PAUSED = "QEMU paused the guest after an I/O error";

    private final Manifest manifest;
    private final Consumer<ReplicaEvent> observer;
    private final AtomicBoolean panicked = new AtomicBoolean();
    private final Set<String> failedDisks = ConcurrentHashMap.newKeySet();
    private volatile boolean continued;
    private volatile boolean off;

    /** Who hears first what may concern a pair; none: it is alone. */
    private final Supplier<@Nullable PairListener> pair;

    private final DiskTries tries;
    private final DiskRoom room;
    private final GuestTrouble trouble;
    private final Runnable goOn;
    private final Runnable quit;

    /**
     * @param goOn lets a guest go on that stands still for a disk, if nothing speaks against it
     * @param quit ends QEMU, whose guest is off
     * @param fileOf a disk's file, by its number; empty: it is another server's
     * @param isThere whether it may go on some day
     * @param stands whether it stands for a disk
     */
    GuestNews(
            Manifest manifest,
            GuestTrouble trouble,
            Supplier<@Nullable PairListener> pair,
            Runnable goOn,
            Runnable quit,
            IntFunction<Optional<Path>> fileOf,
            BooleanSupplier isThere,
            BooleanSupplier stands,
            Consumer<ReplicaEvent> observer) {
        this.pair = pair;
        this.tries = new DiskTries(goOn);
        this.room = new DiskRoom(fileOf, isThere, stands, goOn, this::waitsForRoom);
        this.goOn = goOn;
        this.quit = quit;
        this.manifest = manifest;
        this.trouble = trouble;
        this.observer = observer;
        this.continued = manifest.phase() == Manifest.Phase.RUNNING;
    }

    /** From here on the guest may run, and so have failures worth telling. */
    void continuing() {
        continued = true;
    }

    void markOff() {
        off = true;
    }

    /** Whether it switched itself off. */
    boolean isOff() {
        return off;
    }

    /**
     * Its QEMU stands now. Two in lockstep end together, by the word of whoever decides about them:
     * the second one may be ahead of the first, and does what that did with the next checkpoint.
     */
    void switchedOff() {
        var listener = pair.get();
        if (listener != null && listener.isInLockstep()) {
            if (listener.isHeard()) {
                observer.accept(new ReplicaEvent.SwitchedOff(manifest.right()));
            }
        } else {
            off = true;
            quit.run();
        }
    }

    void onEvent(String name, JsonNode data) {
        var listener = pair.get();
        if (listener != null) {
            listener.onEvent(name, data);
        }
        switch (name) {
            case "GUEST_PANICKED" -> panicked();
            case "RESET" -> {
                // libvirt reboots a guest by shutting it down and resetting it.
                off = false;
                if (data.path("guest").asBoolean()) {
                    trouble.reset();
                }
            }
            case "RESUME" -> {
                if (listener != null && listener.isInLockstep() && !listener.isHeard()) {
                    trouble.forget();
                }
            }
            case "SHUTDOWN" -> {
                if (data.path("reason").asText().equals("guest-shutdown")) {
                    switchedOff();
                }
            }
            case "BLOCK_IO_ERROR" -> ioError(data);
            case "QUORUM_REPORT_BAD" -> readFailed(data.path("type"));
            case "BLOCK_JOB_ERROR" -> readFailed(data.path("operation"));
            default -> log.debug("{} {} {}", manifest.right(), name, data);
        }
    }

    private void readFailed(JsonNode operation) {
        if (operation.asText().equals("read")) {
            tries.readFailed();
        }
    }

    /** Told by the guest's device: while a disk is copied, the node is one of the copy's. */
    private void ioError(JsonNode data) {
        var disk =
                data.has("qom-path")
                        ? QemuCommand.diskAt(data.path("qom-path").asText())
                        : QemuCommand.diskOn(data.path("node-name").asText());
        if (disk.isEmpty()) {
            return;
        }
        var reason = data.path("reason").asText();
        if (data.path("action").asText().equals("stop")) {
            paused(disk.getAsInt(), reason, data.path("nospace").asBoolean());
        } else {
            passedOn(disk.getAsInt(), reason);
        }
    }

    /** The guest was told that a sector cannot be read, and goes on. */
    private void passedOn(int k, String reason) {
        tries.readFailed();
        log.warn(
                "{}: read error on disk {}, and no other copy is available: {}",
                manifest.right(),
                k,
                reason);
        var listener = pair.get();
        if (listener != null && listener.isInLockstep()) {
            // The other one, which runs the same guest, was not.
            diskFailed(k, reason);
        }
    }

    void panicked() {
        if (panicked.compareAndSet(false, true)) {
            observer.accept(new ReplicaEvent.Panicked(manifest.right()));
        }
    }

    private void paused(int k, String reason, boolean isFull) {
        var listener = pair.get();
        // What borrows has no other disk: whether that one is lost is told otherwise.
        boolean isTheirs = isFull && listener != null && listener.isBorrowing();
        if (!isTheirs && listener != null && listener.takesIoError()) {
            return;
        }
        if (listener != null && listener.isInLockstep()) {
            // The other one goes on at once.
            diskFailed(k, reason);
        } else if (isFull) {
            room.isFull(k, nameOf(k));
        } else {
            tries.failed(() -> diskFailed(k, reason));
        }
    }

    /** Another server's copy may have room. */
    private void waitsForRoom(String what) {
        var listener = pair.get();
        if (listener != null && !listener.isBorrowing()) {
            observer.accept(new ReplicaEvent.DiskSilent(manifest.right(), what));
        }
    }

    /** What is wrong with the guest although it runs; for people. */
    Optional<String> trouble() {
        return room.awaited().or(trouble::now);
    }

    private String nameOf(int k) {
        var disks = manifest.spec().disks();
        return k < disks.size() ? disks.get(k).name() : QemuCommand.vd(k);
    }

    private void diskFailed(int k, String reason) {
        var name = nameOf(k);
        if (continued && failedDisks.add(name)) {
            observer.accept(new ReplicaEvent.DiskFailed(manifest.right(), name, reason));
        }
    }

    /**
     * The guest still stands for a disk. While a pair ends its I/O errors are the pair's, and one
     * that comes after it has let the guest go on was told to nobody.
     *
     * @return false: a pair may yet let it go on
     */
    boolean standsForDisk() {
        if (room.awaited().isPresent()) {
            return true;
        }
        if (pair.get() != null) {
            return false;
        }
        if (failedDisks.isEmpty()) {
            diskFailed(0, PAUSED);
        }
        return true;
    }

    /**
     * QEMU had paused the guest for an I/O error before this process watched. Which disk it was,
     * and whether it is only full, is told when the guest tries again.
     */
    void foundPaused() {
        var listener = pair.get();
        if (listener == null && failedDisks.isEmpty()) {
            goOn.run();
        } else if (listener == null || !listener.takesFoundIoError()) {
            diskFailed(0, PAUSED);
        }
    }

    void allDisksFailed(String reason) {
        for (var k = 0; k < manifest.spec().disks().size(); k++) {
            diskFailed(k, reason);
        }
    }
}

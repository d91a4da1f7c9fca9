package dev.belay.qemu.replica;

import dev.belay.os.Waiting;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.IntFunction;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A full file system is no broken disk: the guest stands where it was, has heard of nothing, and
 * goes on with the same write as soon as there is room.
 */
final class DiskRoom {
    private static final Logger log = LoggerFactory.getLogger(DiskRoom.class);
    private static final Duration LOOK = Duration.ofSeconds(1);

    /** Less is used up at once. */
    private static final long SOME = 1024 * 1024;

    /** What limits it may be something else than the file system's size, a quota say. */
    private static final int BLIND_TRY = 15;

    private final IntFunction<Optional<Path>> fileOf;
    private final BooleanSupplier isThere;
    private final BooleanSupplier stands;
    private final Runnable goOn;
    private final Consumer<String> waits;

    /** What it waits for, for people. */
    private volatile Optional<String> awaited = Optional.empty();

    /**
     * @param fileOf a disk's file, by its number; empty: it is another server's
     * @param isThere whether it may go on some day
     * @param stands whether it still does, for a disk; asked after each try
     * @param goOn lets the guest try again, if nothing speaks against it
     * @param waits told again and again while it does
     */
    DiskRoom(
            IntFunction<Optional<Path>> fileOf,
            BooleanSupplier isThere,
            BooleanSupplier stands,
            Runnable goOn,
            Consumer<String> waits) {
        this.fileOf = fileOf;
        this.isThere = isThere;
        this.stands = stands;
        this.goOn = goOn;
        this.waits = waits;
    }

    Optional<String> awaited() {
        return awaited;
    }

    /** The guest stands as this disk of it has no room. Returns at once. */
    synchronized void isFull(int disk, String name) {
        if (awaited.isEmpty()) {
            awaited = Optional.of("its disk '%s' is out of space".formatted(name));
            Thread.ofVirtual().name("room-" + name).start(() -> await(disk, name));
        }
    }

    private void await(int disk, String name) {
        var folder = fileOf.apply(disk).map(Path::getParent);
        var what =
                "its disk '%s' is out of space: %s is full"
                        .formatted(
                                name,
                                folder.map(Path::toString)
                                        .orElse("the disk directory on the other server"));
        awaited = Optional.of(what);
        log.warn("Guest is paused: {}", what);
        for (var look = 1; isThere.getAsBoolean() && Waiting.millis(LOOK.toMillis()); look++) {
            if ((look % BLIND_TRY == 0 || folder.filter(DiskRoom::hasRoom).isPresent())
                    && goesOn()) {
                break;
            }
            waits.accept(what);
        }
        awaited = Optional.empty();
        log.info(
                "Guest is no longer waiting for space on disk '{}': space was freed or the VM has stopped",
                name);
    }

    private boolean goesOn() {
        goOn.run();
        return Waiting.millis(LOOK.toMillis()) && !stands.getAsBoolean();
    }

    private static boolean hasRoom(Path folder) {
        try {
            return Files.getFileStore(folder).getUnallocatedSpace() >= SOME;
        } catch (IOException e) {
            log.debug("Could not determine the free space in {}", folder, e);
            return false;
        }
    }
}

package dev.belay.explore;

import dev.belay.decision.DiskHistory;
import dev.belay.model.Epoch;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Models each server's copy of each VM's mirrored disk. A copy holds no data. It records only
 * whether it lacks an acknowledged write, and which unacknowledged writes it has. Copies persist
 * until their VM is deleted.
 *
 * <p>A lockstep secondary has two files. The base file receives the primary's writes, and the
 * overlay receives the writes of the secondary's guest. After a takeover, the overlay is merged
 * into the base file.
 */
final class DiskCopyModel {
    /** Indicates why a copy's base file cannot be used alone. */
    enum Marker {
        NONE,
        INCOMPLETE,
        UNMERGED_OVERLAY
    }

    /**
     * The writes that a disk contains.
     *
     * @param stale whether the disk lacks a write that was acknowledged to a client
     * @param unacknowledgedWrites a bit mask with one bit per write
     */
    record Contents(boolean stale, int unacknowledgedWrites) {
        boolean lacksAny(int writes) {
            return (writes & ~unacknowledgedWrites) != 0;
        }

        Contents withWrites(int writes) {
            return new Contents(stale, unacknowledgedWrites | writes);
        }

        Contents acknowledge(int acknowledged) {
            return new Contents(
                    stale || lacksAny(acknowledged), unacknowledgedWrites & ~acknowledged);
        }
    }

    /**
     * One server's copy of a disk.
     *
     * @param guestView the contents that the guest sees
     * @param base the contents without the overlay. During lockstep, a secondary's {@code base}
     *     receives writes before its {@code guestView}. After a takeover, only {@code guestView}
     *     receives them until the overlay is merged.
     */
    record DiskCopy(Contents guestView, Contents base, Marker marker) {}

    /**
     * What matters about a copy once it is outdated.
     *
     * @param firstEpoch the epoch in which the copy was created
     * @param listedAsIntact whether the server regards the copy as untouched by the prepared sync
     * @param written whether that sync has begun to write
     * @param mustBeKept whether the operator has chosen another copy
     */
    private record Directory(
            Epoch firstEpoch, boolean listedAsIntact, boolean written, boolean mustBeKept) {}

    private record Location(int server, int vm) {}

    private final Map<Location, Directory> directories = new HashMap<>();
    private final @Nullable DiskCopy[][] copies;

    /** For each copy, the epoch of its last completed sync. */
    private final @Nullable Epoch[][] syncedEpochs;

    private final boolean[] hasAcknowledgedWrites;

    DiskCopyModel(int serverCount, int vmCount) {
        copies = new DiskCopy[serverCount][vmCount];
        syncedEpochs = new Epoch[serverCount][vmCount];
        hasAcknowledgedWrites = new boolean[vmCount];
    }

    DiskCopyModel(DiskCopyModel other) {
        directories.putAll(other.directories);
        copies = new DiskCopy[other.copies.length][];
        for (int i = 0; i < copies.length; i++) {
            copies[i] = other.copies[i].clone();
        }
        syncedEpochs = new Epoch[copies.length][];
        for (int i = 0; i < copies.length; i++) {
            syncedEpochs[i] = other.syncedEpochs[i].clone();
        }
        hasAcknowledgedWrites = other.hasAcknowledgedWrites.clone();
    }

    /** Returns the contents on a server that never had the VM. */
    private Contents emptyContents(int vm) {
        return new Contents(hasAcknowledgedWrites[vm], 0);
    }

    private DiskCopy copyOn(int server, int vm) {
        var copy = copies[server][vm];
        return copy != null
                ? copy
                : new DiskCopy(emptyContents(vm), emptyContents(vm), Marker.NONE);
    }

    // Server operations

    /** Sets a copy aside unless the VM owns it, and records the epoch of a new copy. */
    void claimDirectory(int server, int vm, Epoch epoch, Predicate<Epoch> isOwned) {
        var location = new Location(server, vm);
        var directory = directories.get(location);
        if (directory != null && directory.mustBeKept()) {
            if (isOwned.test(directory.firstEpoch())) {
                throw new InvariantViolationException(
                        "a disk copy that must be kept is overwritten");
            }
            copies[server][vm] = null;
            directories.remove(location);
        }
        directories.putIfAbsent(location, new Directory(epoch, false, false, false));
    }

    boolean isDisowned(int server, int vm) {
        var directory = directories.get(new Location(server, vm));
        return directory != null && directory.mustBeKept();
    }

    Optional<Epoch> firstEpochIfComplete(int server, int vm) {
        return Optional.ofNullable(directories.get(new Location(server, vm)))
                .filter(_ -> copies[server][vm] != null)
                .filter(directory -> !isIncomplete(server, vm) || directory.listedAsIntact())
                .map(Directory::firstEpoch);
    }

    void beginSyncWrites(int server, int vm, boolean marksIncomplete) {
        directories.computeIfPresent(
                new Location(server, vm),
                (_, old) ->
                        new Directory(
                                old.firstEpoch(),
                                old.listedAsIntact() && !marksIncomplete,
                                true,
                                old.mustBeKept()));
    }

    /**
     * Makes this copy the reference, because the operator has given up the writes that it lacks.
     */
    void acceptLoss(int server, int vm) {
        if (isIncomplete(server, vm)
                && Objects.requireNonNull(directories.get(new Location(server, vm))).written()) {
            throw new InvariantViolationException("a half-synced disk copy was chosen");
        }
        for (int other = 0; other < copies.length; other++) {
            boolean isAbandoned = other != server;
            if (copies[other][vm] != null) {
                var contents = new Contents(isAbandoned, 0);
                copies[other][vm] = new DiskCopy(contents, contents, Marker.NONE);
            }
            directories.computeIfPresent(
                    new Location(other, vm),
                    (_, old) -> new Directory(old.firstEpoch(), false, false, isAbandoned));
        }
    }

    /** Prepares a copy for booting, and returns false if it is incomplete or missing. */
    boolean tryPrepareBoot(int server, int vm, DiskHistory history, boolean mergeOverlays) {
        if (history.hasVmRun() && copies[server][vm] == null) {
            return false;
        }
        var copy = copyOn(server, vm);
        if (copy.marker() == Marker.INCOMPLETE) {
            return false;
        }
        var contents =
                copy.marker() == Marker.UNMERGED_OVERLAY && mergeOverlays
                        ? copy.guestView()
                        : copy.base();
        copies[server][vm] = new DiskCopy(contents, contents, Marker.NONE);
        return true;
    }

    /**
     * Empties a copy for a new sync. Refuses and returns false if the copy was already synced at
     * this or a later epoch.
     */
    boolean tryResetForSync(int server, int vm, Epoch epoch) {
        var syncedEpoch = syncedEpochs[server][vm];
        if (syncedEpoch != null && !epoch.isAfter(syncedEpoch)) {
            return false;
        }
        boolean isIntact = firstEpochIfComplete(server, vm).isPresent();
        directories.computeIfPresent(
                new Location(server, vm),
                (_, old) ->
                        new Directory(
                                old.firstEpoch(),
                                isIntact,
                                old.written() && isIncomplete(server, vm),
                                false));
        copies[server][vm] = new DiskCopy(emptyContents(vm), emptyContents(vm), Marker.INCOMPLETE);
        return true;
    }

    void sync(int from, int to, int vm) {
        var contents = copyOn(from, vm).guestView();
        copies[to][vm] = new DiskCopy(contents, contents, Marker.INCOMPLETE);
    }

    void markSynced(int server, int vm, Epoch epoch) {
        var copy = copyOn(server, vm);
        if (copy.marker() == Marker.INCOMPLETE) {
            syncedEpochs[server][vm] = epoch;
            copies[server][vm] = new DiskCopy(copy.guestView(), copy.base(), Marker.NONE);
        }
    }

    void takeOver(int server, int vm) {
        var copy = copyOn(server, vm);
        copies[server][vm] = new DiskCopy(copy.guestView(), copy.base(), Marker.UNMERGED_OVERLAY);
    }

    void mergeOverlay(int server, int vm) {
        var copy = copyOn(server, vm);
        copies[server][vm] = new DiskCopy(copy.guestView(), copy.guestView(), Marker.NONE);
    }

    void delete(int vm) {
        for (int server = 0; server < copies.length; server++) {
            copies[server][vm] = null;
            syncedEpochs[server][vm] = null;
            directories.remove(new Location(server, vm));
        }
        hasAcknowledgedWrites[vm] = false;
    }

    // Guest operations

    /**
     * Simulates a guest write. The model skips it if the copy already has an unacknowledged write.
     */
    void write(int server, int vm) {
        var copy = copyOn(server, vm);
        int usedBits = 0;
        for (var serverCopies : copies) {
            if (serverCopies[vm] != null) {
                usedBits |=
                        serverCopies[vm].guestView().unacknowledgedWrites()
                                | serverCopies[vm].base().unacknowledgedWrites();
            }
        }
        if (copy.guestView().unacknowledgedWrites() == 0 && usedBits != -1) {
            int bit = Integer.lowestOneBit(~usedBits);
            var guestView = copy.guestView().withWrites(bit);
            boolean hasOverlay = copy.marker() == Marker.UNMERGED_OVERLAY;
            copies[server][vm] =
                    new DiskCopy(guestView, hasOverlay ? copy.base() : guestView, copy.marker());
        }
    }

    /** Applies the primary's writes to the secondary's base file. */
    void writeThrough(int primary, int secondary, int vm) {
        var copy = copyOn(secondary, vm);
        copies[secondary][vm] =
                new DiskCopy(
                        copy.guestView(),
                        copy.base()
                                .withWrites(copyOn(primary, vm).guestView().unacknowledgedWrites()),
                        copy.marker());
    }

    /** Lets the secondary's guest make the same writes as the primary's. */
    void replayOnSecondary(int primary, int secondary, int vm) {
        var copy = copyOn(secondary, vm);
        int writes = copyOn(primary, vm).guestView().unacknowledgedWrites();
        copies[secondary][vm] =
                new DiskCopy(
                        copy.guestView().withWrites(writes),
                        copy.base().withWrites(writes),
                        copy.marker());
    }

    /**
     * Acknowledges all writes on this server. Every copy that lacks any of these writes becomes
     * stale.
     */
    void acknowledgeWrites(int server, int vm) {
        int acknowledged = copyOn(server, vm).guestView().unacknowledgedWrites();
        if (acknowledged == 0) {
            return;
        }
        hasAcknowledgedWrites[vm] = true;
        for (var serverCopies : copies) {
            var copy = serverCopies[vm];
            if (copy != null) {
                serverCopies[vm] =
                        new DiskCopy(
                                copy.guestView().acknowledge(acknowledged),
                                copy.base().acknowledge(acknowledged),
                                copy.marker());
            }
        }
    }

    boolean hasUnacknowledgedWrites(int server, int vm) {
        return copyOn(server, vm).guestView().unacknowledgedWrites() != 0;
    }

    boolean isIncomplete(int server, int vm) {
        return copyOn(server, vm).marker() == Marker.INCOMPLETE;
    }

    boolean isStale(int server, int vm) {
        return copyOn(server, vm).guestView().stale();
    }

    boolean hasUpToDateCopy(int vm) {
        for (int server = 0; server < copies.length; server++) {
            var copy = copyOn(server, vm);
            if (copy.marker() != Marker.INCOMPLETE
                    && (!copy.guestView().stale() || !copy.base().stale())) {
                return true;
            }
        }
        return false;
    }

    /** Returns a key for comparing states of this model. */
    List<Object> stateKey() {
        var parts = new ArrayList<Object>();
        for (var entriesOfServer : copies) {
            parts.addAll(Arrays.asList(entriesOfServer));
        }
        for (var entriesOfServer : syncedEpochs) {
            parts.addAll(Arrays.asList(entriesOfServer));
        }
        for (boolean acknowledged : hasAcknowledgedWrites) {
            parts.add(acknowledged);
        }
        parts.add(Map.copyOf(directories));
        return parts;
    }
}

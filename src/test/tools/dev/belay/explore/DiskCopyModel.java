package dev.belay.explore;

import dev.belay.decision.DiskHistory;
import dev.belay.model.Epoch;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * What the servers' copies of the VMs' mirrored disks hold, and what of it the outside world knows.
 * A copy is not its bytes but what it lacks: whether it lacks a write that the outside world knows
 * of, and which of the others it has. They survive everything but the VM.
 */
final class DiskCopyModel {
    /** Why a copy alone is not the disk. */
    enum Marker {
        NONE,
        /** It is half a copy. */
        INCOMPLETE,
        /** The newest bytes lie above it. */
        UNMERGED_OVERLAY
    }

    /**
     * @param stale lacks a write that the outside world knows of
     * @param unacknowledgedWrites those that it does not know of yet
     */
    record Contents(boolean stale, int unacknowledgedWrites) {
        boolean missesAny(int required) {
            return (required & ~unacknowledgedWrites) != 0;
        }

        Contents with(int added) {
            return new Contents(stale, unacknowledgedWrites | added);
        }

        Contents acknowledge(int acknowledged) {
            return new Contents(stale || missesAny(acknowledged), unacknowledgedWrites & ~acknowledged);
        }
    }

    /**
     * @param guestView as its guest sees it
     * @param base without what lies above it: a secondary's guest sees less than that in lockstep,
     *     and more once it took over
     */
    record DiskCopy(Contents guestView, Contents base, Marker marker) {}

    private final @Nullable DiskCopy[][] copies;

    /** Whose copies were whole last; outlasts all marks. */
    private final @Nullable Epoch[][] syncedEpochs;

    /** Whether the outside world knows of any write of the VM. */
    private final boolean[] hasAcknowledgedWrites;

    DiskCopyModel(int serverCount, int vmCount) {
        copies = new DiskCopy[serverCount][vmCount];
        syncedEpochs = new Epoch[serverCount][vmCount];
        hasAcknowledgedWrites = new boolean[vmCount];
    }

    DiskCopyModel(DiskCopyModel other) {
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

    /** What a server has that never had the VM. */
    private Contents emptyContents(int vm) {
        return new Contents(hasAcknowledgedWrites[vm], 0);
    }

    private DiskCopy copyOn(int server, int vm) {
        var copy = copies[server][vm];
        return copy != null ? copy : new DiskCopy(emptyContents(vm), emptyContents(vm), Marker.NONE);
    }

    // ---- what servers do with them

    /**
     * Makes it the whole disk for a guest that starts; false: it is half a copy, or gone.
     *
     * @param mergeOverlays whether what lies above it is known to be part of it
     */
    boolean prepareBoot(int server, int vm, DiskHistory history, boolean mergeOverlays) {
        if (history.hasRun() && copies[server][vm] == null) {
            return false;
        }
        var copy = copyOn(server, vm);
        if (copy.marker() == Marker.INCOMPLETE) {
            return false;
        }
        var contents = copy.marker() == Marker.UNMERGED_OVERLAY && mergeOverlays ? copy.guestView() : copy.base();
        copies[server][vm] = new DiskCopy(contents, contents, Marker.NONE);
        return true;
    }

    /** False: it was whole for that epoch already, so the order comes too late. */
    boolean recreate(int server, int vm, Epoch epoch) {
        var syncedEpoch = syncedEpochs[server][vm];
        if (syncedEpoch != null && !epoch.isAfter(syncedEpoch)) {
            return false;
        }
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
        }
        hasAcknowledgedWrites[vm] = false;
    }

    // ---- what guests do with them

    /** One that the outside world does not know of, if there is none yet. */
    void write(int server, int vm) {
        var copy = copyOn(server, vm);
        int usedBits = 0;
        for (var serverCopies : copies) {
            if (serverCopies[vm] != null) {
                usedBits |= serverCopies[vm].guestView().unacknowledgedWrites() | serverCopies[vm].base().unacknowledgedWrites();
            }
        }
        if (copy.guestView().unacknowledgedWrites() == 0 && usedBits != -1) {
            int bit = Integer.lowestOneBit(~usedBits);
            var guestView = copy.guestView().with(bit);
            boolean hasOverlay = copy.marker() == Marker.UNMERGED_OVERLAY;
            copies[server][vm] = new DiskCopy(guestView, hasOverlay ? copy.base() : guestView, copy.marker());
        }
    }

    /** What the primary wrote is below its second one's overlays at once. */
    void writeThrough(int primary, int secondary, int vm) {
        var copy = copyOn(secondary, vm);
        copies[secondary][vm] =
                new DiskCopy(copy.guestView(), copy.base().with(copyOn(primary, vm).guestView().unacknowledgedWrites()), copy.marker());
    }

    /** The second one's guest did the same. */
    void replayOnSecondary(int primary, int secondary, int vm) {
        var copy = copyOn(secondary, vm);
        int writes = copyOn(primary, vm).guestView().unacknowledgedWrites();
        copies[secondary][vm] = new DiskCopy(copy.guestView().with(writes), copy.base().with(writes), copy.marker());
    }

    /** The outside world knows all that was written there. */
    void acknowledgeWrites(int server, int vm) {
        int acknowledged = copyOn(server, vm).guestView().unacknowledgedWrites();
        if (acknowledged == 0) {
            return;
        }
        hasAcknowledgedWrites[vm] = true;
        for (var serverCopies : copies) {
            var copy = serverCopies[vm];
            if (copy != null) {
                serverCopies[vm] = new DiskCopy(copy.guestView().acknowledge(acknowledged), copy.base().acknowledge(acknowledged), copy.marker());
            }
        }
    }

    /** Whether a guest on it has written what the outside world does not know of. */
    boolean hasUnacknowledgedWrites(int server, int vm) {
        return copyOn(server, vm).guestView().unacknowledgedWrites() != 0;
    }

    boolean isIncomplete(int server, int vm) {
        return copyOn(server, vm).marker() == Marker.INCOMPLETE;
    }

    boolean isStale(int server, int vm) {
        return copyOn(server, vm).guestView().stale();
    }

    /** Whether what the outside world knows of is still somewhere. */
    boolean hasUpToDateCopy(int vm) {
        for (int server = 0; server < copies.length; server++) {
            var copy = copyOn(server, vm);
            if (copy.marker() != Marker.INCOMPLETE && (!copy.guestView().stale() || !copy.base().stale())) {
                return true;
            }
        }
        return false;
    }

    List<Object> stateKey() {
        var parts = new ArrayList<Object>();
        for (var row : copies) {
            parts.addAll(Arrays.asList(row));
        }
        for (var row : syncedEpochs) {
            parts.addAll(Arrays.asList(row));
        }
        for (boolean flag : hasAcknowledgedWrites) {
            parts.add(flag);
        }
        return parts;
    }
}

package dev.belay.qemu.pair;

import dev.belay.model.WireName;
import dev.belay.model.PairAddress;
import dev.belay.model.RunRight;
import dev.belay.os.DurableFile;
import dev.belay.qemu.host.StoredJson;
import dev.belay.qemu.replica.ReplicaFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.util.Optional;

/**
 * What a replica is to its pair, kept beside its manifest so that a later process of the node knows
 * it. No such file: it is alone.
 *
 * @param address where the secondary waits
 * @param lockstepCommitted the journal says that the two are in lockstep (safety.md 14)
 * @param keepAliveDeadline when an earlier process ended to start anew, it left this one alive until then,
 *     in nanoseconds of CLOCK_BOOTTIME; the other one's node may have done the same
 */
public record PairState(
        Stage stage, @WireName("partner") RunRight peer, @WireName("at") PairAddress address, @WireName("stored") boolean lockstepCommitted, @WireName("keptUntil") long keepAliveDeadline) {

    /** Before lockstep. */
    public PairState(Stage stage, RunRight peer, PairAddress address) {
        this(stage, peer, address, false, 0);
    }

    public enum Stage {
        /** The primary is on its way into lockstep, or to a mirror; its guest runs as before. */
        RAISING(false),
        /** The secondary waits for its primary, or is being filled; it is worth nothing yet. */
        PREPARED(true),
        /** The primary runs the guest in lockstep with its secondary. */
        LEADING(false),
        /** The secondary follows; it can take over. */
        FOLLOWING(true),
        /** The primary runs the guest, whose every write has reached the mirror, too. */
        MIRRORED(false),
        /**
         * The primary's own disks are outdated, and its guest runs over the mirror's. It never gets
         * them back.
         */
        BORROWING(false),
        /** The other server has all of the guest, which is paused on both. */
        MOVED(false),
        /** The mirror, whether it is being filled or is whole: of no use to a guest by itself. */
        MIRRORING(true);

        private final boolean secondary;

        Stage(boolean secondary) {
            this.secondary = secondary;
        }
    }

    public boolean isSecondary() {
        return stage.secondary;
    }

    public boolean isLockstep() {
        return stage == Stage.LEADING || stage == Stage.FOLLOWING;
    }

    /** Whether the loss of the other one is of any concern. */
    public boolean isJoined() {
        return isLockstep()
                || stage == Stage.MIRRORED
                || stage == Stage.BORROWING
                || stage == Stage.MOVED;
    }

    PairState withStage(Stage newStage) {
        return new PairState(newStage, peer, address, lockstepCommitted, keepAliveDeadline);
    }

    PairState withLockstepCommitted() {
        return new PairState(stage, peer, address, true, keepAliveDeadline);
    }

    PairState withKeepAliveDeadline(long deadline) {
        return new PairState(stage, peer, address, lockstepCommitted, deadline);
    }

    /** On the disk when this returns. */
    public void write(ReplicaFiles files) throws IOException {
        DurableFile.write(files.pairState(), StoredJson.MAPPER.writeValueAsString(this));
    }

    public static Optional<PairState> read(ReplicaFiles files) throws IOException {
        return Files.exists(files.pairState())
                ? Optional.of(StoredJson.MAPPER.readValue(files.pairState().toFile(), PairState.class))
                : Optional.empty();
    }

    static void delete(ReplicaFiles files) throws IOException {
        Files.deleteIfExists(files.pairState());
    }
}

package dev.belay.qemu.replication;

import dev.belay.input.CheckedJson;
import dev.belay.model.PairAddress;
import dev.belay.model.ReplicaId;
import dev.belay.model.Since;
import dev.belay.model.WireName;
import dev.belay.os.DurableFile;
import dev.belay.qemu.host.StoredJson;
import dev.belay.qemu.runtime.ReplicaFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.util.Optional;

/**
 * A replica's role in a pair, which consists of two replicas (processes of one VM) on different
 * servers. The state is stored in a file, so that it survives a node restart. A standalone replica
 * has no such file.
 *
 * @param secondaryAddress the address on which the secondary listens
 * @param lockstepCommitted whether the cluster has committed that the pair is in lockstep (safety
 *     rule 14)
 * @param keepAliveDeadline the end of the grace period that lets this replica keep running during a
 *     node restart, in CLOCK_BOOTTIME nanoseconds. The peer may have a grace period too.
 * @param conversion on a primary, the conversion that it has begun and neither undone nor
 *     committed. On a secondary, the one that gave it its role.
 */
public record PairState(
        Stage stage,
        @WireName("partner") ReplicaId peer,
        @WireName("at") PairAddress secondaryAddress,
        @WireName("stored") boolean lockstepCommitted,
        @WireName("keptUntil") long keepAliveDeadline,
        @Since(5) Optional<Conversion> conversion) {

    /** The peer differs from the pair's while a mirror is being replaced. */
    public record Conversion(ReplicaId peer, PairAddress address) {}

    public PairState(Stage stage, ReplicaId peer, PairAddress address) {
        this(stage, peer, address, false, 0, Optional.empty());
    }

    /** Returns the state in which a conversion leaves a replica. */
    public static PairState converted(Stage stage, ReplicaId peer, PairAddress address) {
        return new PairState(stage, peer, address)
                .withConversion(Optional.of(new Conversion(peer, address)));
    }

    public PairState withConversion(Optional<Conversion> newConversion) {
        return new PairState(
                stage, peer, secondaryAddress, lockstepCommitted, keepAliveDeadline, newConversion);
    }

    /** Returns whether a mirrored guest may be paused for a conversion, or may have left. */
    public boolean isConverting() {
        return stage == Stage.MIRRORED && conversion.isPresent();
    }

    /** Returns whether the peer, current or future, is the given replica. */
    public boolean involves(ReplicaId replica) {
        return peer.equals(replica)
                || conversion.filter(current -> current.peer().equals(replica)).isPresent();
    }

    /**
     * The replica's role and how far the pairing has progressed. Do not rename the constants,
     * because their names are stored in the state file.
     */
    public enum Stage {
        /** The primary is syncing to a secondary or mirror, while its guest keeps running. */
        @WireName("RAISING")
        SYNCING(false),
        /**
         * The secondary is waiting for its primary or is being synced, and cannot take over yet.
         */
        PREPARED(true),
        /** The primary runs the guest in lockstep with its secondary. */
        @WireName("LEADING")
        LOCKSTEP_PRIMARY(false),
        /** The secondary is in lockstep and can take over. */
        @WireName("FOLLOWING")
        LOCKSTEP_SECONDARY(true),
        /** The primary runs the guest, and every write also reaches the mirror. */
        MIRRORED(false),
        /**
         * The primary's local disks are outdated, and its guest runs on the mirror's disks. The
         * replica never switches back.
         */
        BORROWING(false),
        /**
         * The guest's state has been fully migrated to the peer, and the guest is paused on both
         * servers.
         */
        @WireName("MOVED")
        MIGRATED(false),
        /**
         * The replica is a mirror, either syncing or complete. It holds disks, and may have a QEMU
         * that waits for the guest.
         */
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
        return stage == Stage.LOCKSTEP_PRIMARY || stage == Stage.LOCKSTEP_SECONDARY;
    }

    /**
     * Returns whether the sync has completed. From then on, a loss of the peer must be handled. The
     * result is always false on a mirror, whose stage does not change when the sync completes.
     */
    public boolean hasCompletedSync() {
        return isLockstep()
                || stage == Stage.MIRRORED
                || stage == Stage.BORROWING
                || stage == Stage.MIGRATED;
    }

    public PairState withStage(Stage newStage) {
        return new PairState(
                newStage, peer, secondaryAddress, lockstepCommitted, keepAliveDeadline, conversion);
    }

    public PairState withLockstepCommitted() {
        return new PairState(stage, peer, secondaryAddress, true, keepAliveDeadline, conversion);
    }

    public PairState withKeepAliveDeadline(long deadline) {
        return new PairState(
                stage, peer, secondaryAddress, lockstepCommitted, deadline, conversion);
    }

    /** Writes the state durably. */
    public void write(ReplicaFiles files) throws IOException {
        DurableFile.write(files.pairStateFile(), StoredJson.MAPPER.writeValueAsString(this));
    }

    public static Optional<PairState> read(ReplicaFiles files) throws IOException {
        return Files.exists(files.pairStateFile())
                ? Optional.of(
                        CheckedJson.read(() ->
                                StoredJson.MAPPER.readValue(
                                        files.pairStateFile().toFile(), PairState.class)))
                : Optional.empty();
    }

    public static void delete(ReplicaFiles files) throws IOException {
        Files.deleteIfExists(files.pairStateFile());
        Files.deleteIfExists(files.copyingMarker());
    }
}

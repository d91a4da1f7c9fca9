package dev.belay.explore;

import dev.belay.decision.VmInput;
import dev.belay.decision.replica.CopyStamp;
import dev.belay.decision.replica.CopyStamp.FileIdentity;
import dev.belay.model.Epoch;
import dev.belay.model.ReplicaId;
import java.math.BigInteger;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.UnaryOperator;

/**
 * The files of one server's copy of a VM's disk, and the server's records about them. {@link
 * DiskCopyModel} tracks which writes a copy has received. This class tracks which it has kept.
 */
final class ServerCopy {
    static final String DISK_NAME = "root";
    static final long FULL_SIZE = 64;

    /** What has really happened to a file, from best to worst. Only the invariants use it. */
    enum Condition {
        INTACT,
        EDITED,
        /** Only the other copy's change map shows the rollback. */
        SILENTLY_ROLLED_BACK,
        DAMAGED
    }

    /** Only a clean close seals a file, so that a later edit shows. */
    enum Seal {
        NONE,
        UNBROKEN,
        BROKEN
    }

    /**
     * A disk's file.
     *
     * @param writes has one bit for each acknowledged write that the file holds
     */
    record DiskFile(long inode, long size, BigInteger writes, Seal seal, Condition condition) {
        FileIdentity identity() {
            return new FileIdentity(inode, size);
        }

        DiskFile withInode(long value) {
            return new DiskFile(value, size, writes, seal, condition);
        }

        DiskFile withSize(long value) {
            return new DiskFile(inode, value, writes, seal, condition);
        }

        DiskFile withWrites(BigInteger value) {
            return new DiskFile(inode, size, value, seal, condition);
        }

        DiskFile withSeal(Seal value) {
            return new DiskFile(inode, size, writes, value, condition);
        }

        DiskFile withCondition(Condition value) {
            return new DiskFile(inode, size, writes, seal, value);
        }
    }

    /**
     * Everything that a rollback of the copy's directory puts back.
     *
     * @param stampEpoch the epoch of the replica that wrote the stamp
     * @param syncPoints for each other server, the number of the last common sync point
     */
    record Directory(
            Optional<DiskFile> file,
            Optional<CopyStamp> stamp,
            Epoch stampEpoch,
            Map<Integer, Integer> syncPoints) {
        static final Directory EMPTY =
                new Directory(Optional.empty(), Optional.empty(), Epoch.NONE, Map.of());

        long counter() {
            return stamp.orElse(CopyStamp.NONE).counter();
        }

        int syncPointWith(int server) {
            return syncPoints.getOrDefault(server, 0);
        }

        Directory withFile(Optional<DiskFile> value) {
            return new Directory(value, stamp, stampEpoch, syncPoints);
        }

        Directory withStamp(Optional<CopyStamp> value, Epoch epoch) {
            return new Directory(file, value, epoch, syncPoints);
        }

        Directory withSyncPoint(int server, int number) {
            var updated = new HashMap<>(syncPoints);
            updated.put(server, number);
            return new Directory(file, stamp, stampEpoch, Map.copyOf(updated));
        }
    }

    record Backup(Directory directory, long localCounter) {}

    Directory directory = Directory.EMPTY;
    long localCounter;
    Optional<Backup> backup = Optional.empty();

    /** The replica that has the copy open. */
    Optional<ReplicaId> user = Optional.empty();

    /** The epoch of the last replica that has opened the copy. */
    Epoch lastEpoch = Epoch.NONE;

    /** The stamp as the server last wrote it. */
    CopyStamp written = CopyStamp.NONE;

    /** The stamp that a power cut would leave, if it is not the one in the directory. */
    Optional<CopyStamp> flushedStamp = Optional.empty();

    /** The open file, if it was deleted or replaced. */
    Optional<DiskFile> unlinkedFile = Optional.empty();

    /** The number of the first write after the copy became suspect. */
    int firstWriteUnderSuspicion;

    Optional<VmInput.CopyChecked> lastReport = Optional.empty();
    int remainingRepeats;

    ServerCopy() {}

    ServerCopy(ServerCopy other) {
        directory = other.directory;
        localCounter = other.localCounter;
        backup = other.backup;
        user = other.user;
        lastEpoch = other.lastEpoch;
        written = other.written;
        flushedStamp = other.flushedStamp;
        unlinkedFile = other.unlinkedFile;
        firstWriteUnderSuspicion = other.firstWriteUnderSuspicion;
        lastReport = other.lastReport;
        remainingRepeats = other.remainingRepeats;
    }

    /** Returns the file that reads and writes reach. */
    Optional<DiskFile> file() {
        return unlinkedFile.or(directory::file);
    }

    void updateFile(UnaryOperator<DiskFile> change) {
        if (unlinkedFile.isPresent()) {
            unlinkedFile = unlinkedFile.map(change);
        } else {
            directory = directory.withFile(directory.file().map(change));
        }
    }

    BigInteger writes() {
        return file().map(DiskFile::writes).orElse(BigInteger.ZERO);
    }

    Condition condition() {
        return file().map(DiskFile::condition).orElse(Condition.DAMAGED);
    }

    List<Object> stateKey() {
        return List.of(
                directory,
                localCounter,
                backup,
                user,
                lastEpoch,
                written,
                flushedStamp,
                unlinkedFile,
                firstWriteUnderSuspicion,
                lastReport,
                remainingRepeats);
    }
}

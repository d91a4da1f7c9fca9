package dev.belay.qemu.pair;

import dev.belay.model.spec.DiskKind;
import dev.belay.os.Await;
import dev.belay.qemu.disk.ChangeMap;
import dev.belay.qemu.disk.ChangeMapFormat;
import dev.belay.qemu.disk.SyncPoint;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.mirror.PeerChangeMaps;
import dev.belay.qemu.replica.ChangeTracker;
import dev.belay.qemu.storage.DiskStorage;
import java.io.IOException;
import java.io.SyncFailedException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Regularly stores a {@link SyncPoint} on both servers of a pair, which limits what the next resync
 * has to compare (safety rule 40).
 */
final class SyncPointRecorder {
    private static final Logger log = LoggerFactory.getLogger(SyncPointRecorder.class);

    /**
     * Just after a sync, both servers raise their generations. These rounds follow that quickly.
     */
    private static final int FAST_ROUNDS = 20;

    private final QemuSettings settings;
    private final PairMember member;
    private final Map<Integer, SyncPoint> recorded = new HashMap<>();

    private record Candidate(int diskIndex, ChangeMap map, SyncPoint point) {}

    SyncPointRecorder(QemuSettings settings, PairMember member) {
        this.settings = settings;
        this.member = member;
    }

    /** Runs until the pair ends. Use a platform thread, because the local disk may hang. */
    void run() {
        long intervalMillis = settings.pairs().peerFlushInterval().toMillis();
        long round = 0;
        while (Await.sleepMillis(
                        round < FAST_ROUNDS ? intervalMillis / FAST_ROUNDS : intervalMillis)
                && member.replica().isConsideredRunning()
                && !member.replica().isDetached()
                && !member.peerLossHandler().isLeavingPair()
                && !member.isBorrowingMirrorDisks()) {
            if (areCopiesEqual()) {
                tryRecord(round++ < FAST_ROUNDS);
            }
        }
    }

    private boolean areCopiesEqual() {
        return member.writesToBothCopies() && !UnrecordedDifferences.exist(member);
    }

    private void tryRecord(boolean isFastRound) {
        var peerMaps =
                new PeerChangeMaps(
                        settings, member.replica().spec(), member.state().secondaryAddress());
        var candidates = new ArrayList<Candidate>();
        ChangeTracker.mapsOf(settings, member.replica().spec())
                .forEach((diskIndex, map) ->
                        readCandidate(peerMaps, diskIndex, map, isFastRound)
                                .ifPresent(candidates::add));
        try {
            if (!candidates.isEmpty() && tryMakeEarlierWritesDurable(candidates)) {
                for (var candidate : candidates) {
                    var _ =
                            peerMaps.accessPeerMap(
                                    candidate.diskIndex,
                                    file -> store(file, candidate.point.reversed()));
                    recorded.put(
                            candidate.diskIndex,
                            candidate.map.access(file -> store(file, candidate.point)));
                }
            }
        } catch (IOException | RuntimeException e) {
            // The previous sync point stays valid. A lost peer or disk is detected elsewhere.
            log.debug(
                    "{} could not record a sync point: {}",
                    member.replica().replicaId(),
                    e.toString());
        }
    }

    /**
     * Returns empty if the disk's sync point is current, or if either server lacks a usable map.
     */
    private Optional<Candidate> readCandidate(
            PeerChangeMaps peerMaps, int diskIndex, ChangeMap map, boolean isFastRound) {
        try {
            var previous = recorded.get(diskIndex);
            var local = map.access(ChangeMapFormat::readHeader).current();
            if (!isFastRound && previous != null && previous.local().equals(local)) {
                return Optional.empty();
            }
            var point =
                    new SyncPoint(
                            local,
                            peerMaps.accessPeerMap(diskIndex, ChangeMapFormat::readHeader)
                                    .current());
            return point.equals(previous)
                    ? Optional.empty()
                    : Optional.of(new Candidate(diskIndex, map, point));
        } catch (IOException _) {
            return Optional.empty();
        }
    }

    private static SyncPoint store(ChangeMapFormat file, SyncPoint point) throws IOException {
        file.writeSyncPoint(point);
        return point;
    }

    /** Returns whether every write that began before this call is durable on both servers. */
    private boolean tryMakeEarlierWritesDurable(List<Candidate> candidates) throws IOException {
        // Draining blocks QEMU's main loop, so all of the VM's storage must have just responded.
        awaitOtherStorage();
        if (!tryFlushBothCopies(candidates)) {
            return false;
        }
        member.qmp().drain();
        return tryFlushBothCopies(candidates);
    }

    /** Asks for the free space, because NFS never answers that from its cache. */
    private void awaitOtherStorage() throws IOException {
        var spec = member.replica().spec();
        Stream.concat(
                        spec.cdroms().stream().flatMap(drive -> drive.image().stream()),
                        spec.disks().stream()
                                .filter(disk ->
                                        disk.kind() != DiskKind.MIRRORED && !disk.isOnCephOrLun())
                                .flatMap(disk -> disk.path().stream()))
                .forEach(path -> {
                    long _ = Path.of(path).toFile().getFreeSpace();
                });
        // These ask the storage itself, and throw if it does not respond in time.
        for (var disk : spec.disks()) {
            if (disk.isOnCephOrLun()) {
                var _ = DiskStorage.of(settings, disk).writerStamp();
            }
        }
    }

    private boolean tryFlushBothCopies(List<Candidate> candidates) throws IOException {
        for (var candidate : candidates) {
            try {
                candidate.map.flushDisk();
            } catch (SyncFailedException e) {
                member.replica().changes().markSuspect("a flush of its disks failed");
                throw e;
            }
            if (!RollingBitmaps.tryFlushPeerDisk(member, candidate.diskIndex)) {
                return false;
            }
        }
        return areCopiesEqual();
    }
}

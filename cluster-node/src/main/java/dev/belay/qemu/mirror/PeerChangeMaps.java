package dev.belay.qemu.mirror;

import dev.belay.model.PairAddress;
import dev.belay.model.spec.VmSpec;
import dev.belay.qemu.disk.ChangeMap;
import dev.belay.qemu.disk.ChangeMapFormat;
import dev.belay.qemu.disk.ChunkSet;
import dev.belay.qemu.disk.NbdClient;
import dev.belay.qemu.disk.QemuImg;
import dev.belay.qemu.disk.SyncPoint;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.replica.ChangeTracker;
import dev.belay.qemu.replication.PairQemuArguments;
import dev.belay.qemu.replication.PairQmp;
import java.io.IOException;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Combines the {@link ChangeMap}s of a VM's local disks with those on its peer server (safety rule
 * 40). All methods block.
 */
public record PeerChangeMaps(QemuSettings settings, VmSpec spec, PairAddress peerAddress) {
    /** Lets the primary read this server's maps and store sync points in them. */
    public static void export(QemuSettings settings, VmSpec spec, PairQmp exporterQmp) {
        ChangeTracker.mapsOf(settings, spec)
                .forEach((diskIndex, map) -> {
                    if (map.exists()) {
                        exporterQmp.exportFile(
                                PairQemuArguments.changeMapExportName(diskIndex), map.file());
                    }
                });
    }

    public <T> T accessPeerMap(int diskIndex, ChangeMap.Operation<T> operation) throws IOException {
        try (var export =
                NbdClient.open(
                        peerAddress.host(),
                        peerAddress.nbdPort(),
                        PairQemuArguments.changeMapExportName(diskIndex))) {
            return operation.apply(new ChangeMapFormat(export));
        } catch (NbdClient.UnknownExportException e) {
            throw new IOException("the other server has no change map", e);
        }
    }

    /**
     * The chunks to compare, by disk index.
     *
     * @param sourceChanges those of them that this server has written
     * @param doubt why any disk must be compared in full
     * @param isSourceRolledBack whether the peer has seen a later state of this server's copy
     */
    record Selection(
            Map<Integer, ChunkSet> chunks,
            Map<Integer, ChunkSet> sourceChanges,
            Optional<String> doubt,
            boolean isSourceRolledBack) {
        static Selection everything(Optional<String> doubt) {
            return new Selection(Map.of(), Map.of(), doubt, false);
        }

        String summarize(long copiedBytes) {
            var scope =
                    doubt.isPresent()
                            ? "the disks"
                            : "%d MiB of recent changes"
                                    .formatted(
                                            Math.ceilDiv(
                                                    chunks.values().stream()
                                                            .mapToLong(ChunkSet::bytes)
                                                            .sum(),
                                                    QemuImg.MIB));
            return "compared %s and copied the %d KiB that differed%s"
                    .formatted(scope, copiedBytes / 1024, doubt.map("; %s"::formatted).orElse(""));
        }
    }

    /**
     * Returns the chunks in which the copies may differ. A disk is omitted if its maps cannot tell.
     */
    Selection select() {
        var chunks = new HashMap<Integer, ChunkSet>();
        var sourceChanges = new HashMap<Integer, ChunkSet>();
        var doubt = Optional.<String>empty();
        boolean isSourceRolledBack = false;
        for (var entry : ChangeTracker.mapsOf(settings, spec).entrySet()) {
            try {
                var changes = accessPeerMap(entry.getKey(), peer -> select(entry.getValue(), peer));
                chunks.put(entry.getKey(), changes.local().union(changes.peer().toBitSet()));
                sourceChanges.put(entry.getKey(), changes.local());
            } catch (IOException e) {
                isSourceRolledBack |= e instanceof SourceRolledBackException;
                doubt =
                        Optional.of(
                                "disk '%s' was read in full, because %s"
                                        .formatted(
                                                spec.disks().get(entry.getKey()).name(),
                                                e.getMessage()));
            }
        }
        return new Selection(chunks, sourceChanges, doubt, isSourceRolledBack);
    }

    private record Changes(ChunkSet local, ChunkSet peer) {}

    private static final class SourceRolledBackException extends IOException {
        private static final long serialVersionUID = 1;

        private SourceRolledBackException() {
            super("one of its copies was rolled back");
        }
    }

    private static Changes select(ChangeMap local, ChangeMapFormat peer) throws IOException {
        var localHeader = local.access(ChangeMapFormat::readHeader);
        var peerHeader = peer.readHeader();
        // Either sync point may concern a third server.
        var points =
                Stream.concat(
                                local.access(ChangeMapFormat::readSyncPoint).stream(),
                                peer.readSyncPoint().map(SyncPoint::reversed).stream())
                        .filter(point ->
                                localHeader.hasTimelineOf(point.local())
                                        && peerHeader.hasTimelineOf(point.peer()))
                        .toList();
        if (points.isEmpty()) {
            throw new IOException("the change maps have no record of an earlier sync");
        }
        if (!points.stream().allMatch(point -> localHeader.contains(point.local()))) {
            throw new SourceRolledBackException();
        }
        if (!points.stream().allMatch(point -> peerHeader.contains(point.peer()))) {
            throw new IOException("one of its copies was rolled back");
        }
        var point = points.getFirst();
        return new Changes(
                local.access(map -> map.changesSince(point.local())),
                peer.changesSince(point.peer()));
    }
}

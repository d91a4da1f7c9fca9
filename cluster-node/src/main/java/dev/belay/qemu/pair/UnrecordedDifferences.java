package dev.belay.qemu.pair;

import dev.belay.decision.DiskRange;
import dev.belay.qemu.disk.ChunkSet;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.mirror.DiskComparison;
import dev.belay.qemu.replica.ChangeTracker;
import dev.belay.qemu.replication.PairQemuArguments;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/**
 * Remembers differences between two copies while the cluster version lets the log record none
 * ({@code ClusterFeature.COPY_CHECKS}). The record lasts only as long as the pair. A pair from that
 * time keeps it until its next comparison.
 */
public final class UnrecordedDifferences {
    private UnrecordedDifferences() {}

    /** Makes the next resync or live migration copy the ranges. Must run on the VM's work queue. */
    public static void record(QemuSettings settings, PairMember member, List<DiskRange> ranges)
            throws IOException {
        var manifest = member.replica().manifest();
        var peerEpoch = member.state().peer().epoch();
        var diskIndexes = manifest.spec().mirroredDiskIndexes();
        var comparison =
                new DiskComparison(
                        settings,
                        manifest,
                        member.qmp(),
                        peerEpoch,
                        diskIndexes,
                        diskIndex -> PairQemuArguments.quorumNodeName(diskIndex, peerEpoch));
        for (int diskIndex : diskIndexes) {
            var disk = manifest.spec().disks().get(diskIndex).name();
            var quorumNode = PairQemuArguments.quorumNodeName(diskIndex, peerEpoch);
            member.qmp().addBitmap(quorumNode, PairQemuArguments.diffBitmapName(peerEpoch));
            comparison.markDirty(
                    diskIndex,
                    quorumNode,
                    ChunkSet.covering(
                            member.qmp().sizeInBytes(quorumNode),
                            ranges.stream().filter(range -> range.disk().equals(disk)).toList()),
                    () -> {});
        }
        Files.writeString(marker(member), "");
        // The sync points wrongly say that the copies are equal. The marker prevents new ones.
        for (var map : ChangeTracker.mapsOf(settings, manifest.spec()).values()) {
            map.reset();
        }
    }

    /** Reports the peer as lost, so that its copy is outdated and resynced (safety rule 2). */
    public static void resync(PairMember member) {
        member.peerLossHandler().onPeerLost("verification found that its disk copy differs");
    }

    public static void forget(PairMember member) throws IOException {
        Files.deleteIfExists(marker(member));
    }

    public static boolean exist(PairMember member) {
        return member.writesToBothCopies() && Files.exists(marker(member));
    }

    private static Path marker(PairMember member) {
        return member.replica().files().differencesMarker(member.state().peer().epoch());
    }
}

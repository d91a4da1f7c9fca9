package dev.belay.qemu.disk;

import dev.belay.decision.DiskHistory;
import dev.belay.decision.replica.CopyJudge;
import dev.belay.model.Epoch;
import dev.belay.model.VmName;
import dev.belay.qemu.disk.DiskCopyMarkers.Marker;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.replica.DiskCopyStatus;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.Optional;

/** Checks whether a VM could start from this server's copy of its disks, and changes nothing. */
public final class DiskCopyInspection {
    private DiskCopyInspection() {}

    /** Inspects the directory that a start would use. This method blocks. */
    public static DiskCopyStatus inspect(QemuSettings settings, VmName vm, DiskHistory history) {
        var paths = new DiskCopyPaths(settings);
        var stamps = new CopyStamps(settings);
        try {
            var location = CopyLocation.find(paths, vm, history);
            if (location.isPresent()) {
                return statusOf(
                        stamps,
                        location.get().directory(),
                        Optional.of(location.get().firstEpoch()),
                        vm,
                        history);
            }
            // An operator may have put back only the disks, without their records.
            return stamps.counters().isEnabled()
                            && history.hasVmRun()
                            && DiskCopyMarkers.firstEpoch(paths.directory(vm)).isEmpty()
                    ? statusOf(stamps, paths.directory(vm), Optional.empty(), vm, history)
                    : DiskCopyStatus.MISSING;
        } catch (IOException | UncheckedIOException e) {
            return DiskCopyStatus.unusable(
                    Optional.empty(), "its files cannot be read (%s)".formatted(e.getMessage()));
        }
    }

    private static DiskCopyStatus statusOf(
            CopyStamps stamps,
            Path directory,
            Optional<Epoch> firstEpoch,
            VmName vm,
            DiskHistory history)
            throws IOException {
        var marker = DiskCopyMarkers.readMarker(directory);
        var existing = DiskCopyPaths.diskNames(directory);
        if (existing.isEmpty() || DiskCopyMarkers.isUnused(marker)) {
            return DiskCopyStatus.MISSING;
        }
        // Disks with unmerged overlays count as complete, because starting the VM merges them.
        var complete =
                marker.filter(current -> current.kind() == Marker.Kind.UNMERGED_OVERLAY).isPresent()
                        ? existing
                        : IntactDisks.in(directory);
        if (complete.isEmpty()) {
            return DiskCopyStatus.unusable(
                    firstEpoch, "it is incomplete, because a sync to it was interrupted");
        }
        var attached =
                complete.stream().filter(disk -> !history.newDiskNames().contains(disk)).toList();
        var evidence = stamps.evidence(directory, vm, attached, history);
        var check =
                CopyJudge.worst(CopyJudge.findings(evidence, history.expectedCopy())).toCheck(0);
        var problem =
                Optional.of("it is damaged: " + check.reason())
                        .filter(_ -> check.verdict().isLost());
        if (stamps.isTracked(directory)) {
            return new DiskCopyStatus(firstEpoch, complete, problem, Optional.of(check));
        }
        var remedy =
                evidence.wasServerRolledBack()
                        ? ". To accept that, delete "
                                + directory.resolve(DiskCopyPaths.ROLLBACK_FILE)
                        : "";
        return problem.map(reason -> DiskCopyStatus.unusable(firstEpoch, reason + remedy))
                .orElseGet(() -> new DiskCopyStatus(firstEpoch, complete, Optional.empty()));
    }
}

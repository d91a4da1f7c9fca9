package dev.belay.qemu.disk;

import dev.belay.decision.CopyVerdict;
import dev.belay.decision.DiskHistory;
import dev.belay.decision.replica.CopyJudge;
import dev.belay.decision.replica.CopyJudge.Finding;
import dev.belay.decision.replica.CopyStamp;
import dev.belay.model.Epoch;
import dev.belay.model.VmName;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Judges this server's closed copy of a VM's disks for one use, and stamps it for that use (safety
 * rules 46 and 47). All methods block.
 */
final class CopyAdmission {
    private final DiskCopyPaths paths;
    private final CopyStamps stamps;
    private final VmName vm;
    private final Path directory;
    private final DiskHistory history;
    private final CopyJudge.Evidence evidence;
    private final List<Finding> findings;
    private Optional<String> suspicion = Optional.empty();
    private Optional<String> incident = Optional.empty();

    private CopyAdmission(
            DiskCopyPaths paths,
            CopyStamps stamps,
            VmName vm,
            DiskHistory history,
            CopyJudge.Evidence evidence,
            List<Finding> findings) {
        this.paths = paths;
        this.stamps = stamps;
        this.vm = vm;
        this.directory = paths.directory(vm);
        this.history = history;
        this.evidence = evidence;
        this.findings = findings;
    }

    /** Judges a copy in which these disks must hold data. Without any, nothing can be lost. */
    static CopyAdmission judge(
            DiskCopyPaths paths,
            CopyStamps stamps,
            VmName vm,
            List<String> disks,
            DiskHistory history)
            throws IOException {
        var directory = paths.directory(vm);
        var evidence = stamps.evidence(directory, vm, disks, history);
        // Without the cluster log, nothing could end a suspicion.
        var findings =
                CopyJudge.findings(evidence, history.expectedCopy()).stream()
                        .filter(_ -> !disks.isEmpty())
                        .filter(finding ->
                                finding.verdict().isLost() || stamps.isTracked(directory))
                        .toList();
        return new CopyAdmission(paths, stamps, vm, history, evidence, findings);
    }

    /** Judges the target of a sync, which need not have had each disk before. */
    static CopyAdmission judgeTarget(
            DiskCopyPaths paths,
            CopyStamps stamps,
            VmName vm,
            List<String> disks,
            DiskHistory history)
            throws IOException {
        var directory = paths.directory(vm);
        var stamp = CopyStamps.read(directory);
        boolean isUnused = DiskCopyMarkers.isUnused(DiskCopyMarkers.readMarker(directory));
        boolean isGone = stamp.isEmpty() && history.expectedCopy().counter() > 0;
        var earlierDisks =
                disks.stream()
                        .filter(disk ->
                                isGone
                                        || Files.exists(paths.diskFile(vm, disk))
                                        || CopyStamps.lastKnown(directory, stamp, disk).isPresent())
                        .toList();
        return judge(paths, stamps, vm, isUnused ? List.of() : earlierDisks, history);
    }

    /** Throws unless a VM may start from the copy. */
    void admitForStart(CopyListener listener) throws IOException {
        var worst = CopyJudge.worst(findings);
        if (!CopyJudge.mayStart(worst.verdict(), history.expectedCopy())) {
            if (stamps.isTracked(directory)) {
                listener.onRefused(worst.toCheck(0));
            }
            throw new HypervisorException(
                    "%s, so the VM was not started there. %s"
                            .formatted(describe(worst), remedy(worst)),
                    true);
        }
        if (history.expectedCopy().isChosen()) {
            // The maps cannot know what has happened to a copy that had to be chosen.
            deleteMaps(paths.diskNames(vm));
            Files.deleteIfExists(paths.rollbackFile(vm));
        }
        keepSuspicion();
    }

    /** Throws if the copy is damaged. The reader has already preferred any better one. */
    void admitForReading() throws IOException {
        var worst = CopyJudge.worst(findings);
        if (worst.verdict().isLost()) {
            throw new HypervisorException(
                    "%s. See: belay vm disks %s".formatted(describe(worst), vm), true);
        }
        keepSuspicion();
    }

    private String describe(Finding finding) {
        return "The copy of the disks of %s in %s is %s: %s"
                .formatted(
                        vm,
                        directory,
                        finding.verdict().isLost() ? "damaged" : "suspect",
                        finding.reason());
    }

    private String remedy(Finding finding) {
        if (!finding.verdict().isLost()) {
            return "It starts from a sound copy if one is available, and otherwise from this one.";
        }
        var lastResort =
                stamps.isTracked(directory) && history.hasVmRun()
                        ? "To accept this copy as it is: belay vm start %s --copy-on <server>."
                                .formatted(vm)
                        : evidence.wasServerRolledBack()
                                ? "To accept the older data, delete %s."
                                        .formatted(paths.rollbackFile(vm))
                                : "To accept a shortened file, extend it to its former size.";
        return "It starts from another up-to-date copy if there is one. Otherwise, check that the file system is mounted. Another server may have an older copy: belay vm start %s --from-outdated-copy. %s If there is no usable copy, restore a backup."
                .formatted(vm, lastResort);
    }

    /**
     * Stamps a suspicion before its evidence is erased. The maps start over, so that their marks
     * show which later differences the guest has caused.
     */
    private void keepSuspicion() throws IOException {
        var suspect = findingsWith(CopyVerdict.SUSPECT);
        suspicion = suspect.stream().findFirst().map(Finding::reason);
        var stamp = evidence.stamp().orElse(CopyStamp.NONE);
        var changedDisks = suspect.stream().flatMap(finding -> finding.disk().stream()).toList();
        if (suspect.isEmpty() || (changedDisks.isEmpty() && stamp.suspicion().isPresent())) {
            return;
        }
        var judgedDisks = evidence.disks().stream().map(CopyJudge.Disk::name).toList();
        // The counter and any damage stay, so that a crash cannot make the copy look better.
        boolean _ =
                stamps.tryWrite(
                        directory,
                        CopyStamps.withCurrentFiles(stamp, directory, changedDisks)
                                .withSuspicion(suspicion));
        deleteMaps(changedDisks.isEmpty() ? judgedDisks : changedDisks);
    }

    private List<Finding> findingsWith(CopyVerdict verdict) {
        return findings.stream().filter(finding -> finding.verdict() == verdict).toList();
    }

    /**
     * Moves out of a sync's way what it must not overwrite.
     *
     * @param holdsData false if an earlier sync has left the copy half written
     * @return whether the primary has to save what it overwrites in the remaining disks
     */
    boolean clearForSync(Epoch epoch, List<String> disks, boolean holdsData, KeptCopies keptCopies)
            throws IOException {
        var expected = history.expectedCopy();
        // Belay 0.4.0 compares a rolled-back copy in place, and could not list the files.
        var damage =
                findingsWith(CopyVerdict.DAMAGED).stream()
                        .filter(finding ->
                                finding.disk().isPresent() || stamps.isTracked(directory))
                        .toList();
        var cause =
                damage.stream()
                        .findFirst()
                        .map(finding -> "was damaged: " + finding.reason())
                        .or(() ->
                                Optional.of("may be better than the one in use")
                                        .filter(_ -> expected.mustBeKept()));
        var affected =
                Stream.concat(
                                damagedDisks(damage, disks).stream(),
                                disks.stream().filter(_ -> expected.mustBeKept()))
                        .distinct()
                        .toList();
        var existing =
                affected.stream().filter(disk -> Files.exists(paths.diskFile(vm, disk))).toList();
        boolean wasDamagedInUse = evidence.stamp().flatMap(CopyStamp::damage).isPresent();
        if (holdsData && !existing.isEmpty()) {
            var kept = keptCopies.setAside(vm, epoch, existing, cause.orElseThrow());
            incident =
                    Optional.of(
                            "The copy %s. It was set aside in %s, and is rebuilt."
                                    .formatted(cause.orElseThrow(), kept));
        } else if (!damage.isEmpty() && existing.isEmpty()) {
            incident = Optional.of("The copy %s. It is rebuilt.".formatted(cause.orElseThrow()));
        }
        if (!damage.isEmpty()) {
            deleteMaps(wasDamagedInUse ? disks : affected);
        }
        boolean hasRemainingDisks =
                disks.stream().anyMatch(disk -> Files.exists(paths.diskFile(vm, disk)));
        if (hasRemainingDisks) {
            keepSuspicion();
        }
        if (evidence.stamp().flatMap(CopyStamp::suspicion).isPresent()) {
            // A pair that went on despite the suspicion has recorded sync points since.
            deleteMaps(disks);
        }
        return holdsData
                && hasRemainingDisks
                && (suspicion.isPresent() || wasDamagedInUse || !expected.disputed().isEmpty());
    }

    /** A rollback also affects the detached disks in the directory. */
    private List<String> damagedDisks(List<Finding> damage, List<String> attached)
            throws IOException {
        var inUse = evidence.stamp().flatMap(CopyStamp::damage);
        if (damage.stream()
                .anyMatch(finding ->
                        finding.disk().isEmpty() && !inUse.equals(Optional.of(finding.reason())))) {
            return paths.diskNames(vm);
        }
        var disks =
                (inUse.isPresent() ? findings : damage)
                        .stream().flatMap(finding -> finding.disk().stream()).toList();
        return disks.isEmpty() && inUse.isPresent() ? attached : disks;
    }

    /** Describes what {@link #clearForSync} has found and done. */
    Optional<String> incident() {
        return incident;
    }

    /** Returns whether the copy may differ from what its records say. */
    boolean hasFindings() {
        return !findings.isEmpty();
    }

    private void deleteMaps(List<String> disks) throws IOException {
        for (var disk : disks) {
            ChangeMap.of(paths.diskFile(vm, disk)).delete();
        }
    }

    /** Call this when the files are ready, and before a writer opens them. */
    OpenCopy open(List<String> disks) throws IOException {
        var stamp =
                CopyStamps.withCurrentFiles(
                                evidence.stamp().orElse(CopyStamp.NONE), directory, disks)
                        .withCounter(CopyJudge.nextCounter(evidence, history.expectedCopy()))
                        .withSuspicion(suspicion)
                        .withDamage(Optional.empty());
        return OpenCopy.open(stamps, directory, vm, disks, stamp);
    }
}

package dev.belay.decision.replica;

import dev.belay.decision.CopyCheck;
import dev.belay.decision.CopyVerdict;
import dev.belay.decision.ExpectedCopy;
import dev.belay.decision.replica.CopyStamp.FileIdentity;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Judges whether a server's copy of a VM's disks still holds what Belay wrote to it (safety rule
 * 46). The cluster log knows only which copies received every write.
 */
public final class CopyJudge {
    private static final String ROLLED_BACK = "it was put back to an older state";

    private CopyJudge() {}

    /**
     * The evidence about one disk.
     *
     * @param found empty if the file is missing
     * @param known the file as Belay last saw it; empty if there is no record
     * @param wasEdited whether the file has changed since Belay closed it
     */
    public record Disk(
            String name,
            Optional<FileIdentity> found,
            Optional<FileIdentity> known,
            boolean wasEdited) {}

    /**
     * The evidence about a copy that no process has open.
     *
     * @param stamp empty if it is lost, or if the copy was never stamped
     * @param localCounter the counter that the server keeps apart from the copy
     * @param wasServerRolledBack whether the node found its own data restored from a backup
     * @param disks those that must hold data
     */
    public record Evidence(
            Optional<CopyStamp> stamp,
            long localCounter,
            boolean wasServerRolledBack,
            List<Disk> disks) {}

    /**
     * A verdict and its cause.
     *
     * @param disk the only disk that the finding concerns; empty for the whole copy
     */
    public record Finding(CopyVerdict verdict, String reason, Optional<String> disk) {
        public static final Finding NONE = new Finding(CopyVerdict.SOUND, "", Optional.empty());

        public CopyCheck toCheck(long counter) {
            return new CopyCheck(counter, verdict, reason);
        }
    }

    /** Returns everything that speaks against a closed copy. */
    public static List<Finding> findings(Evidence evidence, ExpectedCopy expected) {
        if (expected.isChosen()) {
            return evidence.disks().stream()
                    .filter(disk -> disk.found().isEmpty())
                    .flatMap(disk -> closedDisk(disk).stream())
                    .toList();
        }
        var stamp = evidence.stamp().orElse(CopyStamp.NONE);
        var suspicion = stamp.suspicion().or(expected::suspicion);
        return Stream.of(
                        evidence.disks().stream().flatMap(disk -> closedDisk(disk).stream()),
                        wholeCopy(CopyVerdict.DAMAGED, rollback(evidence, expected)),
                        wholeCopy(CopyVerdict.DAMAGED, stamp.damage()),
                        wholeCopy(CopyVerdict.SUSPECT, suspicion))
                .flatMap(findings -> findings)
                .toList();
    }

    private static Optional<String> rollback(Evidence evidence, ExpectedCopy expected) {
        if (evidence.wasServerRolledBack()) {
            return Optional.of("its server was rolled back to a backup or snapshot");
        }
        long required = Math.max(expected.counter(), evidence.localCounter());
        if (evidence.stamp().orElse(CopyStamp.NONE).counter() >= required) {
            return Optional.empty();
        }
        return Optional.of(
                evidence.stamp().isPresent()
                        ? ROLLED_BACK
                        : "its stamp is lost, so it may have been put back to an older state");
    }

    private static Optional<Finding> closedDisk(Disk disk) {
        if (disk.found().isEmpty()) {
            return about(disk, CopyVerdict.DAMAGED, "is missing");
        }
        if (isShortened(disk)) {
            return shortened(disk);
        }
        if (isReplaced(disk)) {
            return about(disk, CopyVerdict.SUSPECT, "was replaced by another file");
        }
        return disk.wasEdited()
                ? about(disk, CopyVerdict.SUSPECT, "was changed by another program")
                : Optional.empty();
    }

    /**
     * Judges a copy that is in use.
     *
     * @param written the stamp as this server last wrote it
     * @param found the stamp that is now beside the disks
     */
    public static Finding judgeOpen(
            CopyStamp written, Optional<CopyStamp> found, List<Disk> disks) {
        boolean areFilesInPlace =
                disks.stream().allMatch(disk -> disk.found().isPresent() && !isReplaced(disk));
        // If the files were replaced too, the open ones still have the data.
        var rollback =
                found.filter(stamp -> areFilesInPlace && stamp.counter() < written.counter())
                        .map(_ -> ROLLED_BACK);
        return worst(
                Stream.of(
                                wholeCopy(CopyVerdict.DAMAGED, written.damage().or(() -> rollback)),
                                disks.stream().flatMap(disk -> openDisk(disk).stream()),
                                wholeCopy(CopyVerdict.SUSPECT, written.suspicion()))
                        .flatMap(findings -> findings)
                        .toList());
    }

    private static Optional<Finding> openDisk(Disk disk) {
        if (disk.found().isEmpty()) {
            return about(disk, CopyVerdict.UNLINKED, "was deleted while it was in use");
        }
        if (isReplaced(disk)) {
            return about(disk, CopyVerdict.UNLINKED, "was replaced while it was in use");
        }
        return isShortened(disk) ? shortened(disk) : Optional.empty();
    }

    private static boolean isReplaced(Disk disk) {
        return disk.known().isPresent()
                && disk.known().get().inode() != disk.found().orElseThrow().inode();
    }

    /** No disk is empty, even if its size is not on record. */
    private static boolean isShortened(Disk disk) {
        return disk.found().orElseThrow().size() < disk.known().map(FileIdentity::size).orElse(1L);
    }

    private static Optional<Finding> shortened(Disk disk) {
        long size = disk.found().orElseThrow().size();
        return about(
                disk,
                CopyVerdict.DAMAGED,
                size == 0
                        ? "was emptied"
                        : "was shortened from %d to %d bytes"
                                .formatted(disk.known().orElseThrow().size(), size));
    }

    private static Optional<Finding> about(Disk disk, CopyVerdict verdict, String predicate) {
        return Optional.of(
                new Finding(
                        verdict,
                        "disk '%s' %s".formatted(disk.name(), predicate),
                        Optional.of(disk.name())));
    }

    private static Stream<Finding> wholeCopy(CopyVerdict verdict, Optional<String> reason) {
        return reason.map(text -> new Finding(verdict, text, Optional.empty())).stream();
    }

    /** Returns the first of the findings with the worst verdict. */
    public static Finding worst(List<Finding> findings) {
        return findings.stream().max(Comparator.comparing(Finding::verdict)).orElse(Finding.NONE);
    }

    /**
     * Returns whether a VM may start from the copy. A suspect copy is refused once, so that the
     * coordinator can prefer a sound one.
     */
    public static boolean mayStart(CopyVerdict verdict, ExpectedCopy expected) {
        return verdict == CopyVerdict.SOUND
                || (verdict == CopyVerdict.SUSPECT && expected.suspicion().isPresent());
    }

    /** Returns the counter of the stamp that a copy gets when it is opened. */
    public static long nextCounter(Evidence evidence, ExpectedCopy expected) {
        long stamped = evidence.stamp().orElse(CopyStamp.NONE).counter();
        return Math.max(stamped, Math.max(expected.counter(), evidence.localCounter())) + 1;
    }
}

package dev.belay.decision.replica;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.CopyCheck;
import dev.belay.decision.CopyVerdict;
import dev.belay.decision.ExpectedCopy;
import dev.belay.decision.replica.CopyStamp.FileIdentity;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests the verdicts of safety rule 46. The disk was stamped as inode 1 with 100 bytes. */
class CopyJudgeTest {
    private static final FileIdentity KNOWN = new FileIdentity(1, 100);
    private static final CopyJudge.Disk INTACT = disk(1, 100, false);
    private static final CopyJudge.Disk MISSING =
            new CopyJudge.Disk("root", Optional.empty(), Optional.of(KNOWN), false);
    private static final CopyStamp STAMP = CopyStamp.NONE.withCounter(5);
    private static final ExpectedCopy SUSPECTED =
            new ExpectedCopy(0, Optional.of("a flush failed"), false, false, false, List.of());

    private static CopyJudge.Disk disk(long inode, long size, boolean wasEdited) {
        return new CopyJudge.Disk(
                "root", Optional.of(new FileIdentity(inode, size)), Optional.of(KNOWN), wasEdited);
    }

    private static ExpectedCopy expecting(long counter) {
        return new ExpectedCopy(counter, Optional.empty(), false, false, false, List.of());
    }

    private static CopyJudge.Evidence evidence(CopyStamp stamp, CopyJudge.Disk... disks) {
        return new CopyJudge.Evidence(Optional.of(stamp), 5, false, List.of(disks));
    }

    private static CopyJudge.Finding judge(CopyJudge.Evidence evidence, ExpectedCopy expected) {
        return CopyJudge.worst(CopyJudge.findings(evidence, expected));
    }

    @ParameterizedTest
    @CsvSource({
        "1, 100, false, SOUND, '', SOUND",
        "1, 200, false, SOUND, '', SOUND",
        "1, 100, true, SUSPECT, another program, SOUND",
        "2, 100, false, SUSPECT, replaced, UNLINKED",
        "1, 99, true, DAMAGED, from 100 to 99 bytes, DAMAGED",
        "2, 0, false, DAMAGED, emptied, UNLINKED"
    })
    void judgesFileByInodeSizeAndSeal(
            long inode,
            long size,
            boolean wasEdited,
            CopyVerdict closed,
            String reason,
            CopyVerdict open) {
        var disk = disk(inode, size, wasEdited);
        var finding = judge(evidence(STAMP, disk), expecting(5));

        assertThat(finding.verdict()).isEqualTo(closed);
        assertThat(finding.reason()).contains(reason);
        assertThat(CopyJudge.judgeOpen(STAMP, Optional.of(STAMP), List.of(disk)).verdict())
                .isEqualTo(open);
    }

    @Test
    void missingFileIsDamagedUnlessItIsOpen() {
        assertThat(judge(evidence(STAMP, MISSING), expecting(5)))
                .isEqualTo(
                        new CopyJudge.Finding(
                                CopyVerdict.DAMAGED,
                                "disk 'root' is missing",
                                Optional.of("root")));
        assertThat(CopyJudge.judgeOpen(STAMP, Optional.empty(), List.of(MISSING)).verdict())
                .isEqualTo(CopyVerdict.UNLINKED);
    }

    @ParameterizedTest
    @CsvSource({"5, 5, SOUND, 6", "4, 0, SOUND, 6", "6, 5, DAMAGED, 7", "0, 7, DAMAGED, 8"})
    void higherCounterIsExpected(long local, long logged, CopyVerdict verdict, long next) {
        var evidence = new CopyJudge.Evidence(Optional.of(STAMP), local, false, List.of(INTACT));

        assertThat(judge(evidence, expecting(logged)).verdict()).isEqualTo(verdict);
        assertThat(CopyJudge.nextCounter(evidence, expecting(logged))).isEqualTo(next);
    }

    @ParameterizedTest
    @CsvSource({"0, 0, 1, SOUND", "1, 0, 1, DAMAGED", "0, 1, 1, DAMAGED", "0, 0, 0, DAMAGED"})
    void unstampedCopyPassesOnlyIfNoStampIsExpected(
            long local, long logged, long size, CopyVerdict verdict) {
        var disk =
                new CopyJudge.Disk(
                        "root", Optional.of(new FileIdentity(9, size)), Optional.empty(), false);
        var evidence = new CopyJudge.Evidence(Optional.empty(), local, false, List.of(disk));

        assertThat(judge(evidence, expecting(logged)).verdict()).isEqualTo(verdict);
    }

    @Test
    void copyOnRolledBackServerIsDamaged() {
        var evidence = new CopyJudge.Evidence(Optional.of(STAMP), 5, true, List.of(INTACT));

        assertThat(judge(evidence, expecting(5)).verdict()).isEqualTo(CopyVerdict.DAMAGED);
    }

    @Test
    void recordedFindingsOutlastTheirEvidence() {
        var suspect = STAMP.withSuspicion(Optional.of("edited"));
        var damaged = suspect.withDamage(Optional.of("shortened"));

        assertThat(judge(evidence(STAMP, INTACT), SUSPECTED).verdict())
                .isEqualTo(CopyVerdict.SUSPECT);
        for (var stamp : List.of(suspect, damaged)) {
            var check =
                    stamp.equals(suspect)
                            ? new CopyCheck(5, CopyVerdict.SUSPECT, "edited")
                            : new CopyCheck(5, CopyVerdict.DAMAGED, "shortened");
            assertThat(judge(evidence(stamp, INTACT), expecting(5)).toCheck(5)).isEqualTo(check);
            assertThat(CopyJudge.judgeOpen(stamp, Optional.of(stamp), List.of(INTACT)).toCheck(5))
                    .isEqualTo(check);
        }
    }

    @Test
    void openCopyIsRolledBackOnlyIfItsFilesAreInPlace() {
        var older = Optional.of(STAMP.withCounter(4));

        assertThat(CopyJudge.judgeOpen(STAMP, older, List.of(INTACT)).verdict())
                .isEqualTo(CopyVerdict.DAMAGED);
        assertThat(CopyJudge.judgeOpen(STAMP, older, List.of(disk(2, 100, false))).verdict())
                .isEqualTo(CopyVerdict.UNLINKED);
    }

    @Test
    void chosenCopyFailsOnlyIfDiskIsMissing() {
        var chosen = new ExpectedCopy(9, Optional.of("edited"), true, false, false, List.of());
        var damaged = STAMP.withDamage(Optional.of("shortened"));

        assertThat(CopyJudge.findings(evidence(damaged, disk(2, 0, true)), chosen)).isEmpty();
        assertThat(judge(evidence(damaged, MISSING), chosen).reason()).contains("missing");
    }

    @Test
    void firstOfWorstFindingsWins() {
        var evidence = evidence(STAMP, disk(1, 100, true), disk(1, 0, false), MISSING);

        assertThat(judge(evidence, expecting(9)).reason()).contains("emptied");
    }

    @ParameterizedTest
    @CsvSource({
        "SOUND, true, true",
        "SUSPECT, false, true",
        "UNLINKED, false, false",
        "DAMAGED, false, false"
    })
    void suspectCopyStartsOnlyOnceCoordinatorKnows(
            CopyVerdict verdict, boolean unknown, boolean known) {
        assertThat(CopyJudge.mayStart(verdict, ExpectedCopy.UNKNOWN)).isEqualTo(unknown);
        assertThat(CopyJudge.mayStart(verdict, SUSPECTED)).isEqualTo(known);
    }
}

package dev.belay.persistence.raft.voter;

import static dev.belay.persistence.raft.voter.EmptyVoterCheck.decide;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.persistence.raft.store.VoterTable.Participation;
import dev.belay.persistence.raft.store.VoterTable.Registration;
import dev.belay.persistence.raft.voter.EmptyVoterCheck.Completeness;
import dev.belay.persistence.raft.voter.EmptyVoterCheck.PeerReport;
import java.util.List;
import org.junit.jupiter.api.Test;

/**
 * A Raft voter with an empty directory asks its peers whether it has participated in the group
 * before. If it has, then it has lost its data, and an operator must readmit it. These tests cover
 * how the voter decides from the peers' reports. A report is partial if the peer has not applied
 * its whole log yet.
 *
 * <p>The arguments of {@code decide} are the group size, the reports, and whether the wait for
 * reports has timed out.
 */
class EmptyVoterCheckTest {
    private static final PeerReport EMPTY_LOG =
            new PeerReport(Registration.UNREGISTERED, Completeness.NOTHING_STORED);
    private static final PeerReport UNREGISTERED = completeReport(Participation.NONE, 0);
    private static final PeerReport REGISTERED = completeReport(Participation.PARTICIPATED, 1);
    private static final PeerReport READMITTED = completeReport(Participation.READMITTED, 2);
    private static final PeerReport REGISTERED_AGAIN =
            completeReport(Participation.PARTICIPATED, 3);

    private static PeerReport completeReport(Participation participation, long revision) {
        return new PeerReport(new Registration(participation, revision), Completeness.COMPLETE);
    }

    private static PeerReport partialReport(PeerReport report) {
        return new PeerReport(report.registration(), Completeness.PARTIAL);
    }

    @Test
    void soleVoterStartsImmediately() {
        assertThat(decide(1, List.of(), false)).contains(Participation.NONE);
    }

    @Test
    void needsTwoReportsInGroupOfThree() {
        assertThat(decide(3, List.of(), false)).isEmpty();
        assertThat(decide(3, List.of(UNREGISTERED), false)).isEmpty();
        assertThat(decide(3, List.of(UNREGISTERED, UNREGISTERED), false))
                .contains(Participation.NONE);
        assertThat(decide(3, List.of(UNREGISTERED, REGISTERED), false))
                .contains(Participation.PARTICIPATED);
    }

    @Test
    void needsThreeReportsInGroupOfFive() {
        assertThat(decide(5, List.of(UNREGISTERED, UNREGISTERED), false)).isEmpty();
        assertThat(decide(5, List.of(UNREGISTERED, UNREGISTERED, REGISTERED), false))
                .contains(Participation.PARTICIPATED);
    }

    @Test
    void newestRegistrationWins() {
        assertThat(decide(3, List.of(READMITTED, REGISTERED), false))
                .contains(Participation.READMITTED);
        assertThat(decide(3, List.of(READMITTED, REGISTERED_AGAIN), false))
                .contains(Participation.PARTICIPATED);
    }

    @Test
    void assumesNewClusterWhenMajorityHasEmptyLogs() {
        assertThat(decide(3, List.of(EMPTY_LOG), true)).contains(Participation.NONE);
        assertThat(decide(3, List.of(EMPTY_LOG, EMPTY_LOG), false)).contains(Participation.NONE);
        assertThat(decide(5, List.of(EMPTY_LOG), true)).isEmpty();
        assertThat(decide(5, List.of(EMPTY_LOG, EMPTY_LOG), true)).contains(Participation.NONE);
    }

    @Test
    void peerWithNonEmptyLogIsNoEvidenceOfNewCluster() {
        assertThat(decide(3, List.of(UNREGISTERED), true)).isEmpty();
        assertThat(decide(5, List.of(UNREGISTERED, EMPTY_LOG), true)).isEmpty();
        assertThat(decide(5, List.of(UNREGISTERED, EMPTY_LOG, EMPTY_LOG), true))
                .contains(Participation.NONE);
    }

    @Test
    void partialReportCannotRuleOutParticipation() {
        var partial = partialReport(UNREGISTERED);
        assertThat(decide(3, List.of(partial, partial), true)).isEmpty();
        assertThat(decide(3, List.of(UNREGISTERED, partial), true)).isEmpty();
        assertThat(decide(3, List.of(EMPTY_LOG, partial), false)).isEmpty();
        assertThat(decide(3, List.of(READMITTED, partial), true)).isEmpty();
        assertThat(decide(5, List.of(UNREGISTERED, UNREGISTERED, partial), true)).isEmpty();
        assertThat(decide(5, List.of(UNREGISTERED, UNREGISTERED, UNREGISTERED, partial), false))
                .contains(Participation.NONE);
    }

    @Test
    void partialReportCanProveParticipation() {
        assertThat(decide(3, List.of(partialReport(REGISTERED)), true))
                .contains(Participation.PARTICIPATED);
        assertThat(
                        decide(
                                5,
                                List.of(
                                        UNREGISTERED,
                                        UNREGISTERED,
                                        UNREGISTERED,
                                        partialReport(REGISTERED)),
                                false))
                .contains(Participation.PARTICIPATED);
    }

    @Test
    void reportIsCompleteWhenEntireLogIsApplied() {
        assertThat(EmptyVoterCheck.completeness(-1, -1)).isEqualTo(Completeness.NOTHING_STORED);
        assertThat(EmptyVoterCheck.completeness(-1, 0)).isEqualTo(Completeness.PARTIAL);
        assertThat(EmptyVoterCheck.completeness(6, 7)).isEqualTo(Completeness.PARTIAL);
        assertThat(EmptyVoterCheck.completeness(7, 7)).isEqualTo(Completeness.COMPLETE);
        assertThat(EmptyVoterCheck.completeness(9, 7)).isEqualTo(Completeness.COMPLETE);
    }

    @Test
    void staysUndecidedAfterTimeoutIfNoPeerResponds() {
        assertThat(decide(3, List.of(), true)).isEmpty();
    }

    @Test
    void singleReportProvesParticipationButNotReadmission() {
        assertThat(decide(3, List.of(REGISTERED), true)).contains(Participation.PARTICIPATED);
        assertThat(decide(3, List.of(READMITTED), true)).isEmpty();
    }
}

package dev.belay.decision.cluster;

import static dev.belay.decision.Samples.NOW;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Decision;
import dev.belay.decision.Decision.Accepted;
import dev.belay.decision.Decision.Ignored;
import dev.belay.decision.Decision.Rejected;
import dev.belay.decision.Samples;
import dev.belay.decision.cluster.ClusterState.FailoverDisabled;
import dev.belay.decision.cluster.ClusterState.FailoverEnabled;
import dev.belay.model.LeaseTerms;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests the two cluster-wide settings: whether automatic failover is enabled (armed), and the
 * timing of server leases (the lease terms). An operator can disarm failover for a limited period.
 * These periods are numbered from 1. The second argument of {@code ProposeLeaseTerms} says whether
 * to replace existing terms.
 */
class ClusterStateMachineTest {
    private static final Duration HALF_HOUR = Duration.ofMinutes(30);
    private static final ClusterInput.Disarm DISARM =
            new ClusterInput.Disarm(HALF_HOUR, "ada", "new switch");

    private ClusterState state = ClusterState.INITIAL;

    private Decision<ClusterEvent, ClusterAction> submit(ClusterInput input) {
        var decision = ClusterStateMachine.decide(state, NOW, input);
        if (decision instanceof Accepted<ClusterEvent, ClusterAction>(var events, var actions)) {
            for (var event : events) {
                state = ClusterStateMachine.apply(state, event);
            }
            assertThat(ClusterStateMachine.pendingActions(state))
                    .as("pending actions")
                    .isEqualTo(actions);
        }
        return decision;
    }

    @Test
    void rearmsWhenDisarmPeriodExpires() {
        submit(DISARM);
        assertThat(state)
                .isEqualTo(new FailoverDisabled(1, Samples.DISARM_PERIOD, Optional.empty()));
        assertThat(ClusterStateMachine.pendingActions(state))
                .isEqualTo(List.of(new ClusterAction.ScheduleRearm(1, Samples.DISARM_PERIOD)));

        submit(new ClusterInput.DisarmExpired(1));
        assertThat(state).isEqualTo(new FailoverEnabled(1, Optional.empty()));
    }

    @Test
    void operatorCanRearmEarly() {
        submit(DISARM);
        submit(new ClusterInput.Arm());

        assertThat(state).isEqualTo(new FailoverEnabled(1, Optional.empty()));
        assertThat(submit(new ClusterInput.Arm())).isInstanceOf(Ignored.class);
        assertThat(submit(new ClusterInput.DisarmExpired(1))).isInstanceOf(Ignored.class);
    }

    @Test
    void disarmingAgainRestartsPeriod() {
        submit(DISARM);
        submit(DISARM);

        assertThat(submit(new ClusterInput.DisarmExpired(1))).isInstanceOf(Ignored.class);
        assertThat(state.disarmPeriod()).isPresent();
        submit(new ClusterInput.DisarmExpired(2));
        assertThat(state.disarmPeriod()).isEmpty();
    }

    @ParameterizedTest
    @ValueSource(strings = {"PT0S", "PT-1S", "PT24H0.001S", "P365D"})
    void rejectsDisarmDurationOutOfRange(String duration) {
        assertThat(submit(new ClusterInput.Disarm(Duration.parse(duration), "ada", "maintenance")))
                .isInstanceOf(Rejected.class);
        assertThat(state).isEqualTo(ClusterState.INITIAL);
    }

    @ParameterizedTest
    @ValueSource(strings = {"PT1S", "PT24H"})
    void acceptsDisarmDurationFromOneSecondToOneDay(String duration) {
        assertThat(submit(new ClusterInput.Disarm(Duration.parse(duration), "ada", "maintenance")))
                .isInstanceOf(Accepted.class);
    }

    /**
     * Another node may take over timing a disarm period. If that node's clock is behind, the
     * elapsed time can be negative.
     */
    @ParameterizedTest(name = "{0} after disarming: {1} remaining")
    @CsvSource({
        "PT0S, PT30M",
        "PT10M, PT20M",
        "PT30M, PT0S",
        "PT70M, PT0S",
        "PT-50M, PT30M",
        "PT-1S, PT30M"
    })
    void remainingTimeNeverExceedsFullPeriod(Duration elapsed, Duration remaining) {
        assertThat(Samples.DISARM_PERIOD.remaining(NOW.plus(elapsed))).isEqualTo(remaining);
    }

    private static final LeaseTerms LONGER_LEASE_TERMS =
            new LeaseTerms(
                    Duration.ofSeconds(5),
                    Samples.LEASE_TERMS.renewalInterval(),
                    Samples.LEASE_TERMS.margin());

    @Test
    void firstProposalSetsLeaseTerms() {
        submit(new ClusterInput.ProposeLeaseTerms(Samples.LEASE_TERMS, false));
        assertThat(state.leaseTerms()).contains(Samples.LEASE_TERMS);

        assertThat(submit(new ClusterInput.ProposeLeaseTerms(LONGER_LEASE_TERMS, false)))
                .isInstanceOf(Ignored.class);
        assertThat(state.leaseTerms()).contains(Samples.LEASE_TERMS);
    }

    @Test
    void leaseTermsSurviveDisarming() {
        submit(new ClusterInput.ProposeLeaseTerms(Samples.LEASE_TERMS, false));
        submit(DISARM);
        assertThat(state.leaseTerms()).contains(Samples.LEASE_TERMS);
        submit(new ClusterInput.Arm());
        assertThat(state.leaseTerms()).contains(Samples.LEASE_TERMS);
    }

    @Test
    void staysDisarmedWhenLeaseTermsAreSet() {
        var disarmed = new FailoverDisabled(1, Samples.DISARM_PERIOD, Optional.empty());

        assertThat(
                        ClusterStateMachine.apply(
                                disarmed, new ClusterEvent.LeaseTermsSet(NOW, LONGER_LEASE_TERMS)))
                .isEqualTo(
                        new FailoverDisabled(
                                1, Samples.DISARM_PERIOD, Optional.of(LONGER_LEASE_TERMS)));
    }

    @Test
    void operatorCanChangeLeaseTerms() {
        submit(new ClusterInput.ProposeLeaseTerms(Samples.LEASE_TERMS, true));
        submit(new ClusterInput.ProposeLeaseTerms(LONGER_LEASE_TERMS, true));
        assertThat(state.leaseTerms()).contains(LONGER_LEASE_TERMS);
        assertThat(submit(new ClusterInput.ProposeLeaseTerms(LONGER_LEASE_TERMS, true)))
                .isInstanceOf(Ignored.class);
    }

    @Test
    void explainsMismatchBetweenNodeAndClusterLeaseTerms() {
        assertThat(ClusterStateMachine.leaseTermsMismatch(LONGER_LEASE_TERMS, LONGER_LEASE_TERMS))
                .isEmpty();
        assertThat(
                        ClusterStateMachine.leaseTermsMismatch(
                                        LONGER_LEASE_TERMS, Samples.LEASE_TERMS)
                                .orElseThrow())
                .contains(
                        "node has belay.lease { duration = 3000 ms",
                        "cluster uses { duration = 5000 ms",
                        "configuration file");
    }
}

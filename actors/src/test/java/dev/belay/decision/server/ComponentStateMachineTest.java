package dev.belay.decision.server;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Component;
import dev.belay.decision.Component.Health;
import dev.belay.decision.Component.Kind;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Tests how sensor readings change the reported health of a hardware component. */
class ComponentStateMachineTest {
    /**
     * After its first failure, a component recovers after this many consecutive healthy readings.
     */
    private static final int RECOVERY_POLLS = ComponentStateMachine.RECOVERY_POLLS;

    private ComponentStateMachine stateMachine = ComponentStateMachine.INITIAL;

    private static Component component(Kind kind, Health health) {
        return new Component(
                kind, "component", health, health == Health.HEALTHY ? "" : "test failure");
    }

    private void submitReadings(Kind kind, Health health, int polls) {
        for (int poll = 0; poll < polls; poll++) {
            stateMachine = stateMachine.onReadings(List.of(component(kind, health)));
        }
    }

    private void simulateSensorTimeouts(int polls) {
        for (int poll = 1; poll <= polls; poll++) {
            stateMachine = stateMachine.onSensorTimeout(poll);
        }
    }

    private Health reportedHealth() {
        return stateMachine.reportedComponents().getFirst().health();
    }

    @Test
    void reportsInitialReadingsImmediately() {
        submitReadings(Kind.UPLINK, Health.UNKNOWN, 1);
        assertThat(reportedHealth()).isEqualTo(Health.UNKNOWN);
        submitReadings(Kind.UPLINK, Health.HEALTHY, 1);
        assertThat(reportedHealth()).isEqualTo(Health.HEALTHY);
    }

    @Test
    void fullDiskThatFailsOtherwiseNoLongerCountsAsFull() {
        var full = new Component(Kind.DISK, "component", Health.FAILED, Component.DISK_FULL);
        stateMachine = stateMachine.onReadings(List.of(full));

        submitReadings(Kind.DISK, Health.FAILED, 1);
        assertThat(stateMachine.reportedComponents().getFirst().isFull()).isFalse();

        stateMachine = stateMachine.onReadings(List.of(full));
        assertThat(stateMachine.reportedComponents()).containsExactly(full);

        simulateSensorTimeouts(ComponentStateMachine.MISSED_POLLS_THRESHOLD);
        assertThat(stateMachine.reportedComponents().getFirst().isFull()).isFalse();
    }

    @Test
    void hungDiskThatReturnsErrorsNoLongerCountsAsHung() {
        submitReadings(Kind.DISK, Health.HEALTHY, 1);
        simulateSensorTimeouts(2 * ComponentStateMachine.MISSED_POLLS_THRESHOLD);
        assertThat(stateMachine.reportedComponents().getFirst().isHung()).isTrue();

        submitReadings(Kind.DISK, Health.FAILED, 1);
        assertThat(stateMachine.reportedComponents().getFirst().isHung()).isFalse();
    }

    @Test
    void unmountedDiskIsReportedAgainWhenVmsBeginOrCeaseToBypassIt() {
        var healthy = new Component(Kind.DISK, "/srv", Health.HEALTHY, "");
        var empty = new Component(Kind.DISK, "/srv", Health.FAILED, "not mounted");
        var bypassed =
                new Component(
                        Kind.DISK, "/srv", Health.FAILED, "not mounted" + Component.DISK_BYPASSED);
        stateMachine = stateMachine.onReadings(List.of(healthy));
        for (var reading : List.of(empty, bypassed, empty)) {
            for (int poll = 0; poll < 5; poll++) {
                stateMachine = stateMachine.onReadings(List.of(reading));
            }
            assertThat(stateMachine.reportedComponents()).contains(reading);
        }
    }

    @Test
    void failedSensorNeitherForgetsNorRepairsItsParts() {
        var unreadable = List.of(new Component(Kind.FAN, "", Health.UNKNOWN, "no answer"));
        submitReadings(Kind.FAN, Health.HEALTHY, 1);
        stateMachine = stateMachine.onReadings(unreadable);
        assertThat(stateMachine.reportedComponents())
                .containsExactly(component(Kind.FAN, Health.HEALTHY));

        submitReadings(Kind.FAN, Health.DEGRADED, 1);
        for (int poll = 0; poll < 100; poll++) {
            stateMachine = stateMachine.onReadings(unreadable);
        }

        assertThat(stateMachine.reportedComponents())
                .containsExactly(component(Kind.FAN, Health.DEGRADED));
    }

    @ParameterizedTest
    @EnumSource(names = {"DEGRADED", "FAILED", "UNKNOWN"})
    void probationLastsOnlyWhileComponentWorks(Health relapse) {
        var failed = component(Kind.DISK, Health.FAILED);
        submitReadings(Kind.DISK, Health.FAILED, 1);
        submitReadings(Kind.DISK, Health.HEALTHY, 1);
        assertThat(stateMachine.reportedComponents()).containsExactly(failed);

        submitReadings(Kind.DISK, Health.HEALTHY, RECOVERY_POLLS / 4);
        assertThat(stateMachine.reportedComponents())
                .containsExactly(failed.onProbation(Duration.ofSeconds(30)));

        submitReadings(Kind.DISK, relapse, 1);
        assertThat(stateMachine.reportedComponents()).containsExactly(failed);
    }

    @Test
    void flappingComponentSoonStopsChangingItsReport() {
        for (int flap = 0; flap < 3; flap++) {
            submitReadings(Kind.DISK, Health.FAILED, 1);
            submitReadings(Kind.DISK, Health.HEALTHY, 10);
        }

        assertThat(stateMachine.reportedComponents())
                .containsExactly(component(Kind.DISK, Health.FAILED));
    }

    @Test
    void reportsUplinkFailureImmediately() {
        submitReadings(Kind.UPLINK, Health.HEALTHY, 5);
        submitReadings(Kind.UPLINK, Health.FAILED, 1);
        assertThat(reportedHealth()).isEqualTo(Health.FAILED);
    }

    @Test
    void reportsOverheatingOnlyWhenSustained() {
        submitReadings(Kind.TEMPERATURE, Health.HEALTHY, 1);
        submitReadings(
                Kind.TEMPERATURE,
                Health.FAILED,
                ComponentStateMachine.OVERHEATED_POLLS_THRESHOLD - 1);
        assertThat(reportedHealth()).isEqualTo(Health.HEALTHY);
        submitReadings(Kind.TEMPERATURE, Health.HEALTHY, 1);
        submitReadings(
                Kind.TEMPERATURE, Health.FAILED, ComponentStateMachine.OVERHEATED_POLLS_THRESHOLD);
        assertThat(reportedHealth()).isEqualTo(Health.FAILED);
    }

    @Test
    void recoversAfterConsecutiveHealthyPolls() {
        submitReadings(Kind.UPLINK, Health.FAILED, 1);
        submitReadings(Kind.UPLINK, Health.HEALTHY, RECOVERY_POLLS - 1);
        submitReadings(Kind.UPLINK, Health.FAILED, 1);
        submitReadings(Kind.UPLINK, Health.HEALTHY, RECOVERY_POLLS - 1);
        assertThat(reportedHealth()).isEqualTo(Health.FAILED);
        submitReadings(Kind.UPLINK, Health.HEALTHY, 1);
        assertThat(reportedHealth()).isEqualTo(Health.HEALTHY);
    }

    @Test
    void recoveryTimeDoublesWithEachFailure() {
        for (int polls = RECOVERY_POLLS; polls <= 4 * RECOVERY_POLLS; polls *= 2) {
            submitReadings(Kind.UPLINK, Health.FAILED, 1);
            submitReadings(Kind.UPLINK, Health.HEALTHY, polls - 1);
            assertThat(reportedHealth()).isEqualTo(Health.FAILED);
            submitReadings(Kind.UPLINK, Health.HEALTHY, 1);
            assertThat(reportedHealth()).isEqualTo(Health.HEALTHY);
        }
    }

    @Test
    void recoveryTimeIsCapped() {
        stateMachine =
                ComponentStateMachine.of(
                        Duration.ofSeconds(1), Duration.ofSeconds(RECOVERY_POLLS + 10));
        for (int polls : new int[] {RECOVERY_POLLS, RECOVERY_POLLS + 10, RECOVERY_POLLS + 10}) {
            submitReadings(Kind.UPLINK, Health.FAILED, 1);
            submitReadings(Kind.UPLINK, Health.HEALTHY, polls - 1);
            assertThat(reportedHealth()).isEqualTo(Health.FAILED);
            submitReadings(Kind.UPLINK, Health.HEALTHY, 1);
            assertThat(reportedHealth()).isEqualTo(Health.HEALTHY);
        }
    }

    @Test
    void recoveryTimeResetsAfterLongHealthyPeriod() {
        for (int failureCount = 0; failureCount < 20; failureCount++) {
            submitReadings(Kind.UPLINK, Health.FAILED, 1);
            submitReadings(
                    Kind.UPLINK,
                    Health.HEALTHY,
                    RECOVERY_POLLS << ComponentStateMachine.MAX_RECOVERY_DOUBLINGS);
            assertThat(reportedHealth())
                    .as("recovered within the maximum delay")
                    .isEqualTo(Health.HEALTHY);
        }
        submitReadings(
                Kind.UPLINK,
                Health.HEALTHY,
                RECOVERY_POLLS << ComponentStateMachine.MAX_RECOVERY_DOUBLINGS);
        submitReadings(Kind.UPLINK, Health.FAILED, 1);
        submitReadings(Kind.UPLINK, Health.HEALTHY, RECOVERY_POLLS);
        assertThat(reportedHealth()).isEqualTo(Health.HEALTHY);
    }

    @Test
    void healthBecomesUnknownAfterSensorTimeouts() {
        submitReadings(Kind.MEMORY, Health.HEALTHY, 1);
        simulateSensorTimeouts(ComponentStateMachine.MISSED_POLLS_THRESHOLD - 1);
        assertThat(reportedHealth()).isEqualTo(Health.HEALTHY);
        simulateSensorTimeouts(ComponentStateMachine.MISSED_POLLS_THRESHOLD);
        assertThat(reportedHealth()).isEqualTo(Health.UNKNOWN);
    }

    @Test
    void unresponsiveDiskCountsAsFailed() {
        submitReadings(Kind.DISK, Health.HEALTHY, 1);
        simulateSensorTimeouts(ComponentStateMachine.MISSED_POLLS_THRESHOLD - 1);
        assertThat(reportedHealth()).isEqualTo(Health.HEALTHY);
        stateMachine = stateMachine.onSensorTimeout(ComponentStateMachine.MISSED_POLLS_THRESHOLD);
        assertThat(reportedHealth()).isEqualTo(Health.FAILED);
    }

    @Test
    void unknownReadingsDoNotClearUnhealthyStatus() {
        submitReadings(Kind.DRIVE, Health.DEGRADED, 1);
        submitReadings(Kind.DRIVE, Health.UNKNOWN, 10 * RECOVERY_POLLS);
        assertThat(reportedHealth()).isEqualTo(Health.DEGRADED);
    }

    @Test
    void keepsReportingRemovedComponentAsFailedUntilRecoveryTimeElapses() {
        submitReadings(Kind.DRIVE, Health.FAILED, 1);
        for (int poll = 1; poll < RECOVERY_POLLS; poll++) {
            stateMachine = stateMachine.onReadings(List.of());
        }
        assertThat(reportedHealth()).isEqualTo(Health.FAILED);
        assertThat(stateMachine.onReadings(List.of()).reportedComponents()).isEmpty();
    }

    @Test
    void keepsFirstReasonWhileHealthIsUnchanged() {
        stateMachine =
                stateMachine.onReadings(
                        List.of(new Component(Kind.MEMORY, "mc0", Health.DEGRADED, "12")));
        stateMachine =
                stateMachine.onReadings(
                        List.of(new Component(Kind.MEMORY, "mc0", Health.DEGRADED, "13")));
        assertThat(stateMachine.reportedComponents())
                .extracting(Component::reason)
                .containsExactly("12");
    }

    @Test
    void reportsLowSpaceWarningForHealthyDisk() {
        for (var reason : List.of("", "less than 10% free", "")) {
            stateMachine =
                    stateMachine.onReadings(
                            List.of(new Component(Kind.DISK, "/srv", Health.HEALTHY, reason)));

            assertThat(stateMachine.reportedComponents())
                    .extracting(Component::reason)
                    .containsExactly(reason);
        }
    }
}

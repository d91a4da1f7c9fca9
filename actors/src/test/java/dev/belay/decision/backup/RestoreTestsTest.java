package dev.belay.decision.backup;

import static dev.belay.model.RestoreTest.Outcome.FAILED;
import static dev.belay.model.RestoreTest.Outcome.NOT_TESTED;
import static dev.belay.model.RestoreTest.Outcome.PASSED;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.model.RestoreTest;
import java.time.Duration;
import java.time.Instant;
import org.junit.jupiter.api.Test;

class RestoreTestsTest {
    private static final Duration WEEK = Duration.ofDays(7);

    private static Instant hour(int number) {
        return Instant.EPOCH.plus(Duration.ofHours(number));
    }

    private static RestoreTest ofNewest(int hour, String backup, RestoreTest.Outcome outcome) {
        return new RestoreTest(hour(hour), backup, true, outcome, "detail " + hour, "job:nas");
    }

    @Test
    void failureLastsUntilThatBackupOrTheNewestPasses() {
        var failure = ofNewest(0, "web-2", FAILED);
        var tests = RestoreTests.NONE.with(failure);
        for (int hour = 1; hour < 100; hour++) {
            tests =
                    tests.with(ofNewest(hour, "web-3", NOT_TESTED))
                            .with(
                                    new RestoreTest(
                                            hour(hour), "web-1", false, PASSED, "", "job:nas"));
        }

        assertThat(tests.status()).contains(failure);
        assertThat(tests.all()).hasSize(21);
        assertThat(tests.with(ofNewest(100, "web-3", PASSED)).failure()).isEmpty();
        assertThat(
                        tests.with(
                                        new RestoreTest(
                                                hour(100), "web-2", false, PASSED, "", "job:nas"))
                                .failure())
                .isEmpty();
    }

    @Test
    void testOfOneJobSaysNothingAboutAnother() {
        var failure = ofNewest(0, "web-1", FAILED);
        var tests =
                RestoreTests.NONE
                        .with(failure)
                        .with(new RestoreTest(hour(1), "web-2", true, PASSED, "", "job:usb"));

        assertThat(tests.failure()).contains(failure);
        assertThat(tests.ofSeries("job:usb").failure()).isEmpty();
        assertThat(tests.ofSeries("job:tape").isDue(WEEK, "web-3", hour(2))).isTrue();
    }

    @Test
    void isDueAfterIntervalAndEarlierAfterFailure() {
        var passed = RestoreTests.NONE.with(ofNewest(0, "web-1", PASSED));
        var failed = RestoreTests.NONE.with(ofNewest(0, "web-1", FAILED));

        assertThat(RestoreTests.NONE.isDue(WEEK, "web-1", hour(0))).isTrue();
        assertThat(passed.nextAt(WEEK, "web-2", hour(1))).isEqualTo(hour(168));
        assertThat(passed.isDue(WEEK, "web-2", hour(167))).isFalse();
        assertThat(passed.isDue(WEEK, "web-2", hour(168))).isTrue();
        assertThat(passed.isDue(WEEK, "web-2", hour(-1))).as("a clock was wrong").isTrue();
        assertThat(failed.isDue(WEEK, "web-1", hour(24))).isFalse();
        assertThat(failed.isDue(WEEK, "web-2", hour(24))).isTrue();
    }

    @Test
    void retriesSlowDownAndAlertAfterThreeAttempts() {
        var twice =
                RestoreTests.NONE
                        .with(ofNewest(0, "web-1", NOT_TESTED))
                        .with(ofNewest(1, "web-1", NOT_TESTED));
        var thrice = twice.with(ofNewest(2, "web-1", NOT_TESTED));

        assertThat(twice.overdueReason(WEEK, hour(0), hour(2))).isEmpty();
        assertThat(thrice.overdueReason(WEEK, hour(0), hour(2))).contains("detail 2");
        assertThat(thrice.isDue(WEEK, "web-1", hour(3).minusSeconds(1))).isFalse();
        assertThat(thrice.isDue(WEEK, "web-1", hour(3))).isTrue();
    }

    @Test
    void isOverdueOnlyAfterTheJobHadTime() {
        var tests = RestoreTests.NONE.with(ofNewest(0, "web-1", PASSED));

        assertThat(tests.overdueReason(WEEK, hour(0), hour(9 * 24 + 1))).isPresent();
        assertThat(tests.overdueReason(WEEK, hour(8 * 24), hour(9 * 24 + 1))).isEmpty();
    }

    @Test
    void oneAttemptWithoutResultHidesNoPass() {
        var passed = ofNewest(0, "web-1", PASSED);

        assertThat(RestoreTests.NONE.with(passed).with(ofNewest(1, "web-1", NOT_TESTED)).status())
                .contains(passed);
    }
}

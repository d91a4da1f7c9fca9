package dev.belay.feature.access;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import org.junit.jupiter.api.Test;

class LoginThrottleTest {
    private static final String ADDRESS = "192.0.2.7";

    private long nowNanos = Duration.ofDays(1).toNanos();
    private final LoginThrottle throttle = new LoginThrottle(() -> nowNanos);

    private void advanceTime(Duration duration) {
        nowNanos += duration.toNanos();
    }

    private boolean tryBeginLogin(String userName, String address) {
        return throttle.beginAttempt(userName, address).isEmpty();
    }

    @Test
    void allowsOneAttemptPerTenSecondsAfterFiveFailures() {
        for (int i = 0; i < 5; i++) {
            assertThat(tryBeginLogin("ada", ADDRESS)).isTrue();
        }
        assertThat(throttle.beginAttempt("ada", ADDRESS)).hasValue(Duration.ofSeconds(10));

        advanceTime(Duration.ofSeconds(10));
        assertThat(tryBeginLogin("ada", ADDRESS)).isTrue();
        assertThat(tryBeginLogin("ada", ADDRESS)).isFalse();
    }

    @Test
    void throttlesAddressThatTriesManyNames() {
        for (int i = 0; i < 20; i++) {
            assertThat(tryBeginLogin("name" + i, ADDRESS)).isTrue();
        }

        assertThat(tryBeginLogin("another", ADDRESS)).isFalse();
        assertThat(tryBeginLogin("another", "192.0.2.8")).isTrue();
    }

    @Test
    void allowsManySuccessfulLoginsFromOneAddress() {
        for (int i = 0; i < 50; i++) {
            assertThat(tryBeginLogin("name" + i, ADDRESS)).isTrue();
            throttle.onSuccess("name" + i, ADDRESS);
        }
    }

    @Test
    void doesNotLockOutOtherUsersOrAddresses() {
        for (int i = 0; i < 9; i++) {
            throttle.beginAttempt("ada", ADDRESS);
        }

        assertThat(tryBeginLogin("ada", "192.0.2.8")).isTrue();
        assertThat(tryBeginLogin("bob", ADDRESS)).isTrue();
    }

    @Test
    void resetsAfterSuccessfulLoginOrOneHourWithoutAttempts() {
        for (int i = 0; i < 5; i++) {
            throttle.beginAttempt("ada", ADDRESS);
            throttle.beginAttempt("bob", ADDRESS);
        }
        throttle.onSuccess("ada", ADDRESS);
        assertThat(tryBeginLogin("ada", ADDRESS)).isTrue();
        assertThat(tryBeginLogin("ada", ADDRESS)).isTrue();

        advanceTime(Duration.ofHours(1));
        assertThat(tryBeginLogin("bob", ADDRESS)).isTrue();
        assertThat(tryBeginLogin("bob", ADDRESS)).isTrue();
    }
}

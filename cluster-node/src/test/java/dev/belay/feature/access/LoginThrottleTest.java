package dev.belay.feature.access;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import org.junit.jupiter.api.Test;

class LoginThrottleTest {
    private static final String HERE = "192.0.2.7";

    private long now = Duration.ofDays(1).toNanos();
    private final LoginThrottle guesses = new LoginThrottle(() -> now);

    private void pass(Duration time) {
        now += time.toNanos();
    }

    private boolean mayTry(String name, String address) {
        return guesses.begin(name, address).isEmpty();
    }

    @Test
    void afterFiveWrongOnesThereIsOneTryInTenSeconds() {
        for (int i = 0; i < 5; i++) {
            assertThat(mayTry("ada", HERE)).isTrue();
        }
        assertThat(guesses.begin("ada", HERE)).hasValue(Duration.ofSeconds(10));

        pass(Duration.ofSeconds(10));
        assertThat(mayTry("ada", HERE)).isTrue();
        assertThat(mayTry("ada", HERE)).isFalse();
    }

    @Test
    void everNewNamesDoNotHelp() {
        for (int i = 0; i < 20; i++) {
            assertThat(mayTry("name" + i, HERE)).isTrue();
        }

        assertThat(mayTry("another", HERE)).isFalse();
        assertThat(mayTry("another", "192.0.2.8")).isTrue();
    }

    @Test
    void manyMayLogInFromOneAddress() {
        for (int i = 0; i < 50; i++) {
            assertThat(mayTry("name" + i, HERE)).isTrue();
            guesses.right("name" + i, HERE);
        }
    }

    @Test
    void nobodyElseIsLockedOut() {
        for (int i = 0; i < 9; i++) {
            guesses.begin("ada", HERE);
        }

        assertThat(mayTry("ada", "192.0.2.8")).isTrue();
        assertThat(mayTry("bob", HERE)).isTrue();
    }

    @Test
    void theRightPasswordAndAnHourWithoutATryMakeItForgotten() {
        for (int i = 0; i < 5; i++) {
            guesses.begin("ada", HERE);
            guesses.begin("bob", HERE);
        }
        guesses.right("ada", HERE);
        assertThat(mayTry("ada", HERE)).isTrue();
        assertThat(mayTry("ada", HERE)).isTrue();

        pass(Duration.ofHours(1));
        assertThat(mayTry("bob", HERE)).isTrue();
        assertThat(mayTry("bob", HERE)).isTrue();
    }
}

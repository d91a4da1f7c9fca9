package dev.belay.os;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Random;
import org.junit.jupiter.api.Test;

class TimerAlignmentTest {
    @Test
    void timersMeetAtFullSecondsWithoutRunningLateOrMuchTooEarly() {
        long second = 1_000_000_000;
        var random = new Random(80);
        for (int timer = 0; timer < 100; timer++) {
            long interval = second * random.nextInt(1, 30);
            long now = random.nextLong(100 * second);
            for (int run = 0; run < 10; run++) {
                long delay = TimerAlignment.nextDelay(now, interval);
                assertThat(delay).isBetween(interval * 9 / 10, interval);
                now += delay;
            }
            assertThat(now % second).isZero();
        }
    }
}

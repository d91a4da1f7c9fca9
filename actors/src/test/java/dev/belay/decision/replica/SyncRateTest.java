package dev.belay.decision.replica;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class SyncRateTest {
    private static final long GIGABIT = 125_000_000;

    private static SyncRate run(SyncRate initial, long capacity, boolean delayed, int intervals) {
        var rate = initial;
        for (int i = 0; i < intervals; i++) {
            long throughput =
                    rate.limit() == SyncRate.UNLIMITED
                            ? capacity
                            : Math.min(capacity, rate.limit());
            rate = delayed ? rate.slower(throughput, 8) : rate.faster(throughput);
        }
        return rate;
    }

    @Test
    void hasNoLimitWithoutDelays() {
        assertThat(run(SyncRate.FULL_SPEED, GIGABIT, false, 100).limit()).isZero();
    }

    @Test
    void halvesButNeverStarves() {
        assertThat(run(SyncRate.FULL_SPEED, GIGABIT, true, 1).limit()).isEqualTo(GIGABIT / 2);
        assertThat(run(SyncRate.FULL_SPEED, GIGABIT, true, 1000).limit()).isEqualTo(GIGABIT / 8);
    }

    @Test
    void recoversFromTinySampleWhileDelaysContinue() {
        var onFastLink = SyncRate.FULL_SPEED.slower(1000, 8);
        var onSlowLink = SyncRate.onSlowLink(8_000_000, 1).slower(1000, 8);

        assertThat(run(onFastLink, GIGABIT, true, 30).limit()).isEqualTo(GIGABIT / 8);
        assertThat(run(onSlowLink, 8_000_000, true, 30).limit()).isEqualTo(1_000_000);
    }

    @Test
    void returnsToFullSpeed() {
        var slowed = run(SyncRate.FULL_SPEED, GIGABIT, true, 1000);

        assertThat(run(slowed, GIGABIT, false, 15).limit()).isZero();
        assertThat(run(SyncRate.onSlowLink(400_000, 1), GIGABIT, false, 40).limit()).isZero();
    }

    @Test
    void followsLinkThatBecomesSlower() {
        var fast = run(SyncRate.FULL_SPEED, GIGABIT, false, 10);

        assertThat(run(fast, GIGABIT / 20, true, 10).limit()).isLessThan(GIGABIT / 20);
    }

    @Test
    void isNotBlamedWhileItSendsNothing() {
        assertThat(run(SyncRate.FULL_SPEED, 0, true, 10)).isEqualTo(SyncRate.FULL_SPEED);
    }
}

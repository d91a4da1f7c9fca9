package dev.belay.decision.shutdown;

import static dev.belay.decision.Samples.ALPHA;
import static dev.belay.decision.Samples.NOW;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.shutdown.ClusterShutdown.Participant;
import java.time.Duration;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class ShutdownObserverTest {
    private static final ClusterShutdown BEGUN =
            ClusterShutdown.NONE.apply(
                    new ClusterShutdown.ShutdownBegan(NOW, Duration.ofMinutes(5)));
    private static final Participant JOINED = new Participant(ALPHA, "boot", false);

    private ShutdownObserver observer =
            ShutdownObserver.start(ClusterShutdown.NONE, Duration.ZERO, NOW);

    private void poll(int seconds, boolean hasQuorum) {
        for (int i = 0; i < seconds; i++) {
            observer =
                    observer.observe(
                            observer.shutdown(), hasQuorum, observer.now().plusSeconds(1), NOW);
        }
    }

    private Optional<Participant> learnOfShutdown(int ageByWallClock) {
        observer =
                observer.observe(
                        BEGUN,
                        true,
                        observer.now().plusSeconds(1),
                        NOW.plusSeconds(ageByWallClock));
        return observer.dueReport(ALPHA, "boot", false, true);
    }

    @Test
    void connectedNodeJoinsAndIgnoresItsWallClock() {
        poll(2, false);
        assertThat(learnOfShutdown(3600)).contains(JOINED);
        poll(7, true);
        assertThat(observer.schedule().elapsed()).hasSeconds(7);
    }

    @Test
    void nodeThatWasCutOffDoesNotJoinAnOldShutdown() {
        poll(120, false);
        poll(2, true);
        assertThat(learnOfShutdown(100)).isEmpty();
        assertThat(observer.schedule().elapsed()).hasSeconds(100);
    }

    @Test
    void nodeThatWasCutOffJoinsAShutdownThatHasJustBegun() {
        poll(120, false);
        assertThat(learnOfShutdown(3)).contains(JOINED);
        assertThat(observer.schedule().elapsed()).hasSeconds(3);
    }

    @Test
    void newProcessJoinsOnlyIfItReceivedTheRequest() {
        observer = ShutdownObserver.start(BEGUN, Duration.ZERO, NOW);
        poll(1, true);
        assertThat(observer.dueReport(ALPHA, "boot", false, true)).isEmpty();
        assertThat(observer.dueReport(ALPHA, "boot", true, true)).contains(JOINED);
    }

    @Test
    void participantReturnsOnlyAfterABootAndWhenItIsReady() {
        observer =
                ShutdownObserver.start(
                        BEGUN.apply(new ClusterShutdown.ShutdownNodeReported(NOW, JOINED)),
                        Duration.ZERO,
                        NOW);
        assertThat(observer.dueReport(ALPHA, "boot", false, true)).isEmpty();
        assertThat(observer.dueReport(ALPHA, "next boot", false, false)).isEmpty();
        assertThat(observer.dueReport(ALPHA, "next boot", false, true))
                .contains(new Participant(ALPHA, "boot", true));
    }
}

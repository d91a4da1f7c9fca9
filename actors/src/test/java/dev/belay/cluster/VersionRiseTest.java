package dev.belay.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.model.ServerName;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class VersionRiseTest {
    private static final ServerName ALPHA = new ServerName("alpha");
    private static final ServerName BRAVO = new ServerName("bravo");
    private static final List<ServerName> ALL = List.of(ALPHA, BRAVO);
    private static final Build OLD = Build.of("0.0.0");
    private static final Build NEW = new Build("0.3", 2);
    private static final Duration PATIENCE = Duration.ofMinutes(10);

    private static VersionRise look(VersionRise before, Map<ServerName, Build> builds, long at) {
        return before.look(1, ALL, builds, Duration.ofMinutes(at));
    }

    private static boolean isDue(VersionRise rise, long at) {
        return rise.isDue(Duration.ofMinutes(at), PATIENCE);
    }

    @Test
    void theVersionIsDueWhenAllNodesHaveHadItForAWhile() {
        var both = Map.of(ALPHA, NEW, BRAVO, NEW);
        var rise = look(look(VersionRise.NEW, both, 1), both, 9);

        assertThat(isDue(rise, 10)).isFalse();
        assertThat(isDue(rise, 11)).isTrue();
    }

    @Test
    void oneNodeThatGoesBackOrAwayBeginsTheWaitAnew() {
        var both = Map.of(ALPHA, NEW, BRAVO, NEW);
        for (var missing : List.of(Map.of(ALPHA, NEW, BRAVO, OLD), Map.of(ALPHA, NEW))) {
            var rise = look(look(look(VersionRise.NEW, both, 1), missing, 5), both, 6);

            assertThat(isDue(rise, 15)).isFalse();
            assertThat(isDue(rise, 16)).isTrue();
        }
    }

    @Test
    void theClusterGetsTheNewestVersionThatAllNodesSpeak() {
        var later = new Build("9.0", ClusterVersion.NEWEST + 1);

        assertThat(VersionRise.target(List.of(NEW, Build.own()))).isEqualTo(2);
        assertThat(VersionRise.target(List.of(Build.own(), later)))
                .isEqualTo(ClusterVersion.NEWEST);
    }

    @Test
    void aBuildIsToldInOneWordAndTheFirstReleasesTellNothing() {
        assertThat(Build.of(new Build("0.3.1-SNAPSHOT", 3).told()))
                .isEqualTo(new Build("0.3.1-SNAPSHOT", 3));
        assertThat(NEW.told()).doesNotContain(".");
        assertThat(NEW.speaks()).containsExactly(1, 2);
        assertThat(OLD).isEqualTo(new Build("", 1));
        assertThat(OLD.speaks()).containsExactly(1);
    }
}

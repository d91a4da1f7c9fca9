package dev.belay.cluster.version;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.model.ServerName;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class VersionUpgradeTimerTest {
    private static final ServerName ALPHA = new ServerName("alpha");
    private static final ServerName BRAVO = new ServerName("bravo");
    private static final List<ServerName> NODES = List.of(ALPHA, BRAVO);
    private static final BuildVersion OLD_BUILD = BuildVersion.parse("0.0.0");
    private static final BuildVersion NEW_BUILD = new BuildVersion("0.3", 2);
    private static final Duration UPGRADE_DELAY = Duration.ofMinutes(10);

    private static VersionUpgradeTimer updateAtMinute(
            VersionUpgradeTimer timer, Map<ServerName, BuildVersion> builds, long minute) {
        return timer.update(1, NODES, builds, Duration.ofMinutes(minute));
    }

    private static boolean isDueAtMinute(VersionUpgradeTimer timer, long minute) {
        return timer.isDue(Duration.ofMinutes(minute), UPGRADE_DELAY);
    }

    @Test
    void timerStartsWhenAllNodesSupportNewVersion() {
        var allNewBuilds = Map.of(ALPHA, NEW_BUILD, BRAVO, NEW_BUILD);
        var timer =
                updateAtMinute(
                        updateAtMinute(VersionUpgradeTimer.NOT_STARTED, allNewBuilds, 1),
                        allNewBuilds,
                        9);

        assertThat(isDueAtMinute(timer, 10)).isFalse();
        assertThat(isDueAtMinute(timer, 11)).isTrue();
    }

    @Test
    void timerRestartsWhenNodeIsDowngradedOrAbsent() {
        var allNewBuilds = Map.of(ALPHA, NEW_BUILD, BRAVO, NEW_BUILD);
        for (var notAllNewBuilds :
                List.of(Map.of(ALPHA, NEW_BUILD, BRAVO, OLD_BUILD), Map.of(ALPHA, NEW_BUILD))) {
            var timer =
                    updateAtMinute(
                            updateAtMinute(
                                    updateAtMinute(
                                            VersionUpgradeTimer.NOT_STARTED, allNewBuilds, 1),
                                    notAllNewBuilds,
                                    5),
                            allNewBuilds,
                            6);

            assertThat(isDueAtMinute(timer, 15)).isFalse();
            assertThat(isDueAtMinute(timer, 16)).isTrue();
        }
    }

    @Test
    void targetsNewestVersionThatAllNodesSupport() {
        var futureBuild = new BuildVersion("9.0", ClusterVersion.NEWEST + 1);

        assertThat(VersionUpgradeTimer.targetVersion(List.of(NEW_BUILD, BuildVersion.current())))
                .isEqualTo(2);
        assertThat(VersionUpgradeTimer.targetVersion(List.of(BuildVersion.current(), futureBuild)))
                .isEqualTo(ClusterVersion.NEWEST);
    }

    @Test
    void convertsBuildVersionToAndFromPekkoAppVersion() {
        assertThat(BuildVersion.parse(new BuildVersion("0.3.1-SNAPSHOT", 3).toAppVersion()))
                .isEqualTo(new BuildVersion("0.3.1-SNAPSHOT", 3));
        assertThat(NEW_BUILD.toAppVersion()).doesNotContain(".");
        assertThat(NEW_BUILD.supportedClusterVersions()).containsExactly(1, 2);
        assertThat(OLD_BUILD).isEqualTo(new BuildVersion("", 1));
        assertThat(OLD_BUILD.supportedClusterVersions()).containsExactly(1);
    }
}

package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.lab.Lab;
import dev.belay.lab.LabOptions;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Counts the alerts of planned work and of real incidents, from all nodes. */
@Tag("failover")
class IncidentAlertsTest {
    private static final Duration ALERT_DELAY = Duration.ofSeconds(20);

    @Test
    void plannedWorkIsSilentAndEachIncidentAlertsOnce(@TempDir Path directory) throws IOException {
        var file = Files.createFile(directory.resolve("alerts"));
        var settings =
                "belay.alerts.command = \"echo $BELAY_ALERT_TEXT :: $BELAY_ALERT >>%s\""
                        .formatted(file);
        try (var lab =
                Lab.up(
                        LabOptions.of("incidents", 2, 1)
                                .withSettings(settings)
                                .withStartupTimeout(ClusterDriver.TIMEOUT)
                                .boundToThisProcess())) {
            var cluster = new ClusterDriver(lab);
            cluster.createVmWithShell("web", "{}");
            cluster.belay("vm change web --health-check tcp:7");
            cluster.awaitField("web", "healthState", "PASSING");
            cluster.awaitField("web", "protection", "^PROTECTED");

            cluster.belay("vm move web --wait " + cluster.otherServer(cluster.serverOf("web")));
            cluster.awaitField("web", "protection", "^PROTECTED");
            var maintained = cluster.serverOf("web");
            cluster.belay("server maintenance " + maintained);
            cluster.awaitEvacuated(maintained);
            await().during(ALERT_DELAY)
                    .atMost(ClusterDriver.TIMEOUT)
                    .until(() -> Files.size(file) == 0);
            cluster.belay("server activate " + maintained);
            cluster.awaitField("web", "protection", "^PROTECTED");
            drill(cluster, cluster.serverOf("web"));
            cluster.awaitField("web", "protection", "^PROTECTED");

            var server = cluster.serverOf("web");
            lab.cutPower(server);
            awaitLines(file, 1);
            cluster.awaitField("web", "healthState", "PASSING");
            lab.start(server);
            awaitLines(file, 2);

            lab.cutPower("witness");
            awaitLines(file, 3);
            lab.start("witness");
            awaitLines(file, 4);

            var alerts = Files.readAllLines(file);
            assertThat(alerts)
                    .extracting(line -> line.replaceFirst(".* :: ", ""))
                    .containsExactly(
                            "Server %s is down".formatted(server),
                            "Resolved: Server %s is down".formatted(server),
                            "The witness is not responding",
                            "Resolved: The witness is not responding");
            assertThat(alerts.subList(0, 2))
                    .allMatch(line -> line.contains("Rebooted on another server: web."));
        }
    }

    private static void drill(ClusterDriver cluster, String server) {
        var witness = cluster.lab().apiUri("witness");
        var path = "/api/v1/servers/%s/drill".formatted(server);
        cluster.awaitFailoverForecast(server, "web", "BOOTS");
        assertThat(RawApi.call(witness, "POST", path, "").status()).isEqualTo(202);
        var result =
                await().atMost(ClusterDriver.TIMEOUT)
                        .ignoreExceptions()
                        .until(
                                () -> RawApi.call(witness, "GET", path, "").body(),
                                drill -> !drill.path("asForecast").isNull());

        var report = cluster.lastFailoverReport("web");
        var lastStep = report.path("steps").valueStream().toList().getLast();
        assertThat(result.path("asForecast").asBoolean()).as("%s", result).isTrue();
        assertThat(lastStep.path("what").asString()).isEqualTo("guest passed its health check");
        assertThat(result.at("/vms/0/measured/afterMs").asLong())
                .isEqualTo(lastStep.path("afterMs").asLong())
                .isEqualTo(report.path("totalMs").asLong());
    }

    private static void awaitLines(Path file, int count) {
        await().atMost(ClusterDriver.TIMEOUT)
                .untilAsserted(() ->
                        assertThat(Files.readAllLines(file)).hasSizeGreaterThanOrEqualTo(count));
    }
}

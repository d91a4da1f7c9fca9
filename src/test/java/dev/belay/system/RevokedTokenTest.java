package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.bench.LabAging;
import dev.belay.cluster.Singletons;
import dev.belay.decision.access.AccessEvent;
import java.io.IOException;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.time.Duration;
import java.time.Instant;
import java.util.HashSet;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/**
 * Checks safety rule 51 for credentials, at the first start after an update, which replays the
 * whole log.
 */
@Tag("update")
class RevokedTokenTest {
    @RegisterExtension
    static final LabExtension LAB = new LabExtension("revoked", 1, 0, TwoBuilds::configure);

    @Test
    void tokenIsNeverAcceptedDuringReplay() throws IOException {
        var lab = LAB.lab();
        var node = lab.nodes().getFirst();
        new ClusterDriver(lab).finishUpdate();
        var issued =
                RawApi.call(
                        lab,
                        "POST",
                        "/api/v1/tokens",
                        "{\"name\": \"old\", \"role\": \"admin\", \"forSeconds\": 3600}");
        assertThat(issued.status()).as(issued.errorText()).isEqualTo(201);
        var request =
                HttpRequest.newBuilder(lab.apiUri(node).resolve("/api/v1/session"))
                        .header("Authorization", "Bearer " + issued.body().path("token").asText())
                        .timeout(Duration.ofSeconds(20))
                        .build();
        assertThat(statusOf(request)).isEqualTo(200);
        Files.writeString(new TwoBuilds(lab).updateMarker(node), "");

        LabAging.change(
                lab,
                LabAging.backups(500),
                journal ->
                        journal.append(
                                Singletons.ACCOUNTS.persistenceId(),
                                List.of(new AccessEvent.TokenRemoved(Instant.now(), "old"))));

        var statuses = new HashSet<Integer>();
        await().atMost(ClusterDriver.TIMEOUT)
                .ignoreExceptions()
                .until(() -> {
                    statuses.add(statusOf(request));
                    return statuses.contains(401) && lab.get("/api/v1/health/ready").isPresent();
                });
        assertThat(statuses).containsExactlyInAnyOrder(503, 401);
    }

    private static int statusOf(HttpRequest request) {
        try (var client = HttpClient.newHttpClient()) {
            return client.sendAsync(request, HttpResponse.BodyHandlers.discarding())
                    .join()
                    .statusCode();
        }
    }
}

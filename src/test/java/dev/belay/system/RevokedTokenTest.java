package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.bench.LabAging;
import dev.belay.cluster.Singletons;
import dev.belay.decision.access.AccessEvent;
import dev.belay.decision.access.Accounts;
import dev.belay.decision.access.Permissions;
import dev.belay.decision.access.Role;
import dev.belay.decision.access.SecretHash;
import dev.belay.feature.access.Secrets;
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
    private static final String TOKEN = "belay0123456789abcdef0123456789";
    private static final String READY = "/api/v1/health/ready";

    @RegisterExtension
    static final LabExtension LAB = new LabExtension("revoked", 1, 0, TwoBuilds::configure);

    @Test
    void tokenIsNeverAcceptedDuringReplay() throws IOException {
        var lab = LAB.lab();
        var node = lab.nodes().getFirst();
        new ClusterDriver(lab).finishUpdate();
        var request =
                HttpRequest.newBuilder(lab.apiUri(node).resolve("/api/v1/session"))
                        .header("Authorization", "Bearer " + TOKEN)
                        .timeout(Duration.ofSeconds(20))
                        .build();
        var credential =
                new Accounts.Credential(
                        "old",
                        new SecretHash(Secrets.hashToHex(TOKEN)),
                        Instant.now().plus(Duration.ofDays(1)));
        LabAging.change(
                lab,
                appending(
                        new AccessEvent.TokenIssued(
                                Instant.now(),
                                credential,
                                new Permissions(Role.ADMIN, List.of()))));
        await().atMost(ClusterDriver.TIMEOUT)
                .ignoreExceptions()
                .until(() -> statusOf(request) == 200 && lab.get(READY).isPresent());
        Files.writeString(new TwoBuilds(lab).updateMarker(node), "");

        LabAging.change(
                lab,
                LabAging.backups(500),
                appending(new AccessEvent.TokenRemoved(Instant.now(), "old")));

        var statuses = new HashSet<Integer>();
        await().atMost(ClusterDriver.TIMEOUT)
                .ignoreExceptions()
                .until(() -> {
                    statuses.add(statusOf(request));
                    return statuses.contains(401) && lab.get(READY).isPresent();
                });
        assertThat(statuses).containsExactlyInAnyOrder(503, 401);
    }

    private static LabAging.Change appending(AccessEvent event) {
        return journal -> journal.append(Singletons.ACCOUNTS.persistenceId(), List.of(event));
    }

    private static int statusOf(HttpRequest request) {
        try (var client = HttpClient.newHttpClient()) {
            return client.sendAsync(request, HttpResponse.BodyHandlers.discarding())
                    .join()
                    .statusCode();
        }
    }
}

package dev.belay.feature.status;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.cli.TestCli;
import dev.belay.cluster.Singletons;
import dev.belay.decision.access.AuditRecord;
import dev.belay.decision.capacity.CapacityPolicy;
import dev.belay.decision.status.LogSize;
import dev.belay.http.FakeCluster;
import dev.belay.http.TestNode;
import java.time.Instant;
import java.util.Optional;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Checks what clients see of a cluster log that is trimmed. */
class TrimmedHistoryTest {
    private final TestNode node = new TestNode();
    private final TestCli cli = new TestCli(node);
    private final FakeCluster.FakeFeed feed = node.cluster.feed;

    @AfterEach
    void close() {
        node.close();
    }

    @BeforeEach
    void createHistory() {
        node.cluster.storesAuditRecords = true;
        node.createVm("web");
        node.createVm("db");
        cli.output("vm change web --memory 256M");
        cli.output("vm stop db --kill");
    }

    @ParameterizedTest
    @ValueSource(strings = {"events", "events db", "events --from 4", "activity"})
    void outputIsTheSameWhereverLogIsTrimmed(String command) {
        var expected = cli.output(command);
        assertThat(expected).contains("db");

        for (long offset = 1; offset <= feed.newestOffset(); offset++) {
            feed.trimmedTo = offset;
            assertThat(cli.output(command)).as("trimmed to %d", offset).isEqualTo(expected);
        }
    }

    /** The console pages backward, and relies on each page to cover its whole range. */
    @ParameterizedTest
    @ValueSource(strings = {"latest=true&max=5", "latest=true", "from=2&max=5", "max=6&name=db"})
    void pageIsTheSameWhereverLogIsTrimmed(String query) {
        var expected = node.get("/api/v1/events?" + query).raw().body();
        assertThat(expected).contains("db");

        for (long offset = 1; offset <= feed.newestOffset(); offset++) {
            feed.trimmedTo = offset;
            assertThat(node.get("/api/v1/events?" + query).raw().body())
                    .as("trimmed to %d", offset)
                    .isEqualTo(expected);
        }
    }

    @Test
    void expiredEventsAreReportedDespiteFilter() {
        feed.trimmedTo = 5;
        feed.expiredTo = 3;

        assertThat(cli.output("events db").lines().findFirst())
                .get()
                .asString()
                .contains("EventsMissing", "from", "1", "to", "3");
        assertThat(cli.output("events db --from 4")).doesNotContain("EventsMissing");
    }

    @Test
    void activityLogStartsFromCheckpoint() {
        feed.trimmedTo = feed.newestOffset();
        feed.expiredTo = feed.trimmedTo;

        cli.output("vm start db");

        assertThat(cli.output("activity"))
                .contains("Create web", "memoryMiB from 128 to 256", "Start db");
    }

    @Test
    void activityLogReachesBeyondItsRecentEntries() {
        for (int i = 0; i < 250; i++) {
            var at = Instant.now().plusSeconds(i);
            var id = Singletons.CAPACITY_POLICY.persistenceId();
            feed.append(id, new AuditRecord(at, "ada", "192.0.2.1", "token", "SetCapacityPolicy"));
            feed.append(id, new CapacityPolicy.CapacityPolicySet(at, false));
        }
        feed.trimmedTo = feed.newestOffset();

        assertThat(node.get("/api/v1/activity?by=ada&max=200").body().path("entries")).hasSize(200);
        assertThat(node.get("/api/v1/activity?by=ada&max=300").body().path("entries")).hasSize(250);
        assertThat(node.get("/api/v1/activity?name=web").raw().body()).contains("Create web");
    }

    @Test
    void statusAndMetricsShowSize() {
        node.cluster.logSize = Optional.of(new LogSize(1234, 3 << 20, 70 << 20, 1L << 40));

        cli.run("status");
        assertThat(cli.out()).contains("1234 events in 3072.0 KiB, and 70.0 MiB in the archive");
        assertThat(node.get("/api/v1/metrics").raw().body())
                .contains("belay_journal_events 1234", "belay_journal_bytes 3145728");
    }
}

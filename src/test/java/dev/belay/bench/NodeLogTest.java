package dev.belay.bench;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Instant;
import java.time.LocalDateTime;
import java.time.ZoneId;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class NodeLogTest {
    private static final String LOG =
            """
            09:00:00.001 supervisor: started the node
            2026-05-04T09:00:01.100 INFO  dev.belay.qemu.replication.Takeover web e7 on bravo#3 is now serving clients
            2026-05-04T09:00:02.200 INFO  dev.belay.qemu.SoloTransition web e7 on bravo#3 is now running standalone: []
            2026-05-04T09:00:03.300 INFO  dev.belay.qemu.replication.Takeover other e2 on bravo#3 is now serving clients
            2026-05-04T09:00:04.400 INFO  dev.belay.qemu.replication.Takeover web e9 on bravo#3 is now serving clients
            """;

    @Test
    void findsFirstTakeoverOfVmAtOrAfterGivenTime() {
        assertThat(
                        NodeLog.findServingStartTime(
                                LOG.lines(), "web", localTime("2026-05-04T09:00:01.100900")))
                .contains(localTime("2026-05-04T09:00:01.100"));
        assertThat(
                        NodeLog.findServingStartTime(
                                LOG.lines(), "web", localTime("2026-05-04T09:00:01.101")))
                .contains(localTime("2026-05-04T09:00:04.400"));
    }

    @Test
    void returnsEmptyWithoutLaterTakeover() {
        assertThat(
                        NodeLog.findServingStartTime(
                                LOG.lines(), "web", localTime("2026-05-04T09:00:05")))
                .isEmpty();
        assertThat(NodeLog.findServingStartTime(Stream.of(), "web", Instant.EPOCH)).isEmpty();
    }

    private static Instant localTime(String text) {
        return LocalDateTime.parse(text).atZone(ZoneId.systemDefault()).toInstant();
    }
}

package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.lab.PartFault;
import dev.belay.lab.TestVm;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** A part of a server fails, and the server lives on. */
@Tag("network")
class SickServerTest {
    private static final String VM = "connected";

    @RegisterExtension static final LabExtension LAB = LabExtension.shared();

    private final Cluster cluster = new Cluster(LAB.lab());

    private String uplink(String server) {
        return cluster.node(server)
                .path("components")
                .valueStream()
                .filter(part -> part.path("kind").asText().equals("UPLINK"))
                .map(part -> part.path("health").asText())
                .findFirst()
                .orElse("");
    }

    @Test
    @Tag("smoke")
    void aVmGoesOnElsewhereWhenItsServerHasNoWayToTheClients() {
        var guest = cluster.create(VM, TestVm.Disk.EPHEMERAL);
        var boot = guest.bootId();
        var cutOff = cluster.server(VM);
        try (var lines = new Chatter(guest.address(), 7)) {
            await().atMost(Cluster.PATIENCE).until(() -> lines.count() > 20);

            cluster.lab().fail(cutOff, PartFault.UPLINK_CARRIER);
            await().atMost(Cluster.PATIENCE)
                    .ignoreExceptions()
                    .until(() -> cluster.server(VM).equals(cluster.other(cutOff)));
            await().atMost(Cluster.PATIENCE)
                    .ignoreExceptions()
                    .until(() -> uplink(cutOff).equals("FAILED"));
            var seen = lines.count();
            await().atMost(Cluster.PATIENCE).until(() -> lines.count() > seen + 50);
            var replies = lines.finish();
            assertThat(replies.getLast())
                    .as("none lost, none twice")
                    .startsWith(replies.size() + " ");
        }
        assertThat(guest.bootId()).as("never rebooted").isEqualTo(boot);
        assertThat(cluster.lastReport(VM).path("cause").asText())
                .contains("br0 has failed", "up0 has no carrier");

        cluster.lab().repair(cutOff, PartFault.Part.UPLINK);
        await().atMost(Cluster.PATIENCE)
                .ignoreExceptions()
                .until(() -> uplink(cutOff).equals("HEALTHY"));
        assertThat(cluster.server(VM)).as("nothing moves back").isEqualTo(cluster.other(cutOff));
        cluster.awaitOneCopy(VM);
        cluster.delete(VM);
    }
}

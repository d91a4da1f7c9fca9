package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.lab.ComponentFault;
import dev.belay.lab.TestVm;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Checks that a VM migrates when its server's uplink, the NIC on the client network, fails. */
@Tag("network")
class UnhealthyServerMigrationTest {
    private static final String VM_NAME = "connected";

    @RegisterExtension static final LabExtension LAB = LabExtension.shared();

    private final ClusterDriver cluster = new ClusterDriver(LAB.lab());

    private String uplinkHealth(String server) {
        return cluster.node(server)
                .path("components")
                .valueStream()
                .filter(component -> component.path("kind").asString().equals("UPLINK"))
                .map(component -> component.path("health").asString())
                .findFirst()
                .orElse("");
    }

    /**
     * The guest numbers its replies, so the last number must equal the count of received replies.
     */
    @Test
    void vmMigratesWhenServerLosesUplink() {
        var guest = cluster.createVm(VM_NAME, TestVm.Disk.EPHEMERAL);
        var bootId = guest.bootId();
        var unhealthyServer = cluster.serverOf(VM_NAME);
        try (var client = new ContinuousClient(guest.address(), 7)) {
            await().atMost(ClusterDriver.TIMEOUT).until(() -> client.replyCount() > 20);

            cluster.lab().injectFault(unhealthyServer, ComponentFault.UPLINK_CARRIER);
            await().atMost(ClusterDriver.TIMEOUT)
                    .ignoreExceptions()
                    .until(() ->
                            cluster.serverOf(VM_NAME).equals(cluster.otherServer(unhealthyServer)));
            await().atMost(ClusterDriver.TIMEOUT)
                    .ignoreExceptions()
                    .until(() -> uplinkHealth(unhealthyServer).equals("FAILED"));
            var repliesBefore = client.replyCount();
            await().atMost(ClusterDriver.TIMEOUT)
                    .until(() -> client.replyCount() > repliesBefore + 50);
            var replies = client.finish();
            assertThat(replies.getLast())
                    .as("no lost or duplicate replies")
                    .startsWith(replies.size() + " ");
        }
        assertThat(guest.bootId()).as("never rebooted").isEqualTo(bootId);
        assertThat(cluster.lastFailoverReport(VM_NAME).path("cause").asString())
                .contains("br0 has failed", "up0 has no carrier");

        cluster.lab().repair(unhealthyServer, ComponentFault.Component.UPLINK);
        await().atMost(ClusterDriver.TIMEOUT)
                .ignoreExceptions()
                .until(() -> uplinkHealth(unhealthyServer).equals("HEALTHY"));
        assertThat(cluster.serverOf(VM_NAME))
                .as("VM does not migrate back")
                .isEqualTo(cluster.otherServer(unhealthyServer));
        cluster.awaitSingleQemu(VM_NAME);
        cluster.deleteVm(VM_NAME);
    }
}

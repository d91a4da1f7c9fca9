package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.lab.TestVm;
import java.io.IOException;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Firewalls that were set up for release 0.3.0 do not pass beacons (safety rule 42). */
@Tag("failover")
class BlockedBeaconsTest {
    @RegisterExtension static final LabExtension LAB = new LabExtension("beacons");

    @Test
    void clusterStaysUpFailsOverAndReadmitsAServer() throws IOException {
        var lab = LAB.lab();
        for (var node : lab.nodes()) {
            Script.run(
                    "ip",
                    "netns",
                    "exec",
                    lab.namespace(node),
                    "nft",
                    "add table inet old; add chain inet old c { type filter hook input priority 0; }; add rule inet old c udp dport 7357 drop");
        }
        var guest = lab.createVm(TestVm.of("web"));
        var server = lab.serversRunning("web").getFirst();
        assertThat(lab.nodes()).allMatch(node -> lab.processStartCount(node) == 1);

        lab.cutPower(server);
        lab.awaitGuest(guest.address(), ClusterDriver.TIMEOUT);
        lab.start(server);
        lab.awaitReady(ClusterDriver.TIMEOUT);

        assertThat(lab.serversRunning("web")).hasSize(1).doesNotContain(server);
        assertThat(lab.nodes()).allMatch(node -> lab.processStartCount(node) == 1);
    }
}

package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.programs.DebianGuest;
import dev.belay.programs.PersistentClients;
import java.io.IOException;
import java.time.Duration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/**
 * Puts load on PostgreSQL and nginx in a lockstep VM with 4 GiB and 4 vCPUs. Cutting the power of
 * either server must not affect any connected client.
 */
@Tag("guests")
class RealProgramsTest {
    private static final String VM = "programs";
    private static final int CLIENTS_PER_SERVICE = 4;

    /**
     * Copying the disk and memory to the second server takes longer for Debian than for the minimal
     * test guest.
     */
    private static final Duration SYNC_TIMEOUT = Duration.ofMinutes(5);

    /** The short cool-down lets a failed server host VMs again soon after it returns. */
    @RegisterExtension
    static final LabExtension LAB =
            new LabExtension(
                    VM,
                    options ->
                            options.withSettings(
                                    "belay { calm.cool-down = 1s, server.memory-mib = 10240 }"));

    @Test
    void httpsAndDatabaseClientsSurvivePowerCutOfEachServer() throws IOException {
        var cluster = new ClusterDriver(LAB.lab());
        var guest = DebianGuest.create(LAB.lab(), VM, 4, 4096, System.err::println);
        LAB.lab().post("/api/v1/vms/" + VM + "/protect?level=system");
        LAB.lab().awaitLockstep(VM, SYNC_TIMEOUT);

        try (var clients = new PersistentClients(guest, CLIENTS_PER_SERVICE)) {
            var originalServer = cluster.serverOf(VM);
            assertClientsSurvivePowerCut(originalServer, cluster, clients);
            LAB.lab().start(originalServer);
            LAB.lab().awaitReady(ClusterDriver.TIMEOUT);
            LAB.lab().awaitLockstep(VM, SYNC_TIMEOUT);
            assertClientsSurvivePowerCut(cluster.otherServer(originalServer), cluster, clients);

            var audit = clients.stopAndAudit();
            assertThat(audit.acknowledged()).isPositive();
            assertThat(audit.isConsistent()).as("%s", audit).isTrue();

            // The audit compares the database with the acknowledged writes. Repeat it after a hard
            // restart, to prove that those writes reached the disk.
            LAB.lab().post("/api/v1/vms/" + VM + "/stop?kill=true");
            await().atMost(ClusterDriver.TIMEOUT)
                    .ignoreExceptions()
                    .until(() -> cluster.vm(VM).path("state").asString().equals("Stopped"));
            LAB.lab().post("/api/v1/vms/" + VM + "/start");
            guest.awaitServices(System.err::println);
            assertThat(clients.stopAndAudit()).isEqualTo(audit);
        }
    }

    private static void assertClientsSurvivePowerCut(
            String server, ClusterDriver cluster, PersistentClients clients) {
        clients.awaitMoreReplies();
        LAB.lab().cutPower(server);
        clients.awaitMoreReplies();
        await().atMost(ClusterDriver.TIMEOUT)
                .ignoreExceptions()
                .untilAsserted(() ->
                        assertThat(cluster.serverOf(VM)).isEqualTo(cluster.otherServer(server)));
        assertThat(clients.webStatistics()).matches(PersistentClients.Statistics::hasNoErrors);
        assertThat(clients.databaseStatistics()).matches(PersistentClients.Statistics::hasNoErrors);
    }
}

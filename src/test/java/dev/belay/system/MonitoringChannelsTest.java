package dev.belay.system;

import static dev.belay.system.MonitoringServers.ENGINE_ID;
import static dev.belay.system.MonitoringServers.SNMP_PORT;
import static dev.belay.system.MonitoringServers.SYSLOG_PORT;
import static dev.belay.system.MonitoringServers.SYSLOG_TLS_PORT;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.lab.Lab;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Sends alerts and the activity log to real SNMP and syslog receivers. */
@Tag("alerts")
class MonitoringChannelsTest {
    @RegisterExtension
    static final LabExtension LAB = new LabExtension("monitoring", options -> options);

    private final Lab lab = LAB.lab();
    private final ClusterDriver cluster = new ClusterDriver(lab);
    private final String host = lab.apiUri("alpha").getHost().replaceFirst("[0-9]+$", "1");

    @TempDir Path directory;

    @Test
    void receiversHearOfLostLeaderAndOfEachOperation() throws IOException {
        cluster.finishUpdate();
        try (var servers = new MonitoringServers(directory, host)) {
            servers.startSnmp();
            servers.startSyslog();
            addInConsole();
            var snmp =
                    "type: snmp, port: %d, engineId: '%s', password: auth-secret, "
                            .formatted(SNMP_PORT, ENGINE_ID);
            set("legacy", snmp + "user: legacy, authentication: sha1");
            set(
                    "informs",
                    snmp
                            + "user: informer, authentication: sha512, privacyPassword: privacy-secret, inform: true");
            set("secure", "type: syslog, port: %d".formatted(SYSLOG_TLS_PORT));
            set("wrong", snmp + "user: informer, privacyPassword: privacy-secret, inform: true");
            set("plain", "type: syslog, tls: 'off', port: %d".formatted(SYSLOG_TLS_PORT));
            assertThat(cluster.tryBelay("alert test").output())
                    .containsPattern("syslog:secure: .*certif")
                    .containsPattern("snmp:wrong: .*Check the user")
                    .containsPattern("syslog:plain: " + host)
                    .contains("snmp:informs: sent", "syslog:logs: sent");
            cluster.belay("alert remove wrong");
            cluster.belay("alert remove plain");
            set(
                    "secure",
                    "type: syslog, port: %d, facility: local3, caCertificate: \"%s\""
                            .formatted(
                                    SYSLOG_TLS_PORT, servers.certificate().replace("\n", "\\n")));
            cluster.belay("alert test");
            assertThat(cluster.belay("alert list") + cluster.belay("events --json"))
                    .contains(ENGINE_ID)
                    .doesNotContain("-secret", "plant");
            await().atMost(ClusterDriver.TIMEOUT)
                    .until(() -> cluster.belay("events --json").contains("ActivityForwarded"));

            var leader = cluster.raftLeader();
            lab.cutPower(leader);
            await().atMost(ClusterDriver.TIMEOUT)
                    .untilAsserted(() -> {
                        for (var sender :
                                List.of(
                                        "community plant",
                                        "user trapper",
                                        "user legacy",
                                        "user informer")) {
                            assertThat(servers.traps())
                                    .anySatisfy(line ->
                                            assertThat(line)
                                                    .contains(
                                                            sender,
                                                            "BELAY-MIB::belayAlertOpened",
                                                            "belayAlertUrgency.0 = INTEGER: soon(2)")
                                                    .containsPattern(
                                                            "belayAlertId.0 = STRING: \\w+/"
                                                                    + leader));
                        }
                        for (var start :
                                List.of(
                                        "tcp daemon.warning belay alert",
                                        "tls local3.warning belay alert")) {
                            assertThat(servers.syslog())
                                    .anySatisfy(line ->
                                            assertThat(line)
                                                    .startsWith(start)
                                                    .contains(
                                                            "/%s\" occasion=\"OPENED\""
                                                                    .formatted(leader)));
                        }
                    });
            lab.start(leader);
            lab.awaitReady(ClusterDriver.TIMEOUT);
            cluster.belay("alert remove legacy");
            await().atMost(ClusterDriver.TIMEOUT)
                    .untilAsserted(() -> {
                        assertThat(servers.traps())
                                .anySatisfy(line ->
                                        assertThat(line)
                                                .contains(
                                                        "user trapper",
                                                        "belayAlertResolved",
                                                        leader));
                        assertThat(servers.syslog())
                                .anySatisfy(line ->
                                        assertThat(line)
                                                .startsWith("tcp daemon.info belay activity")
                                                .contains("Remove alert channel legacy (done)"));
                    });
            assertThat(servers.syslog())
                    .filteredOn(line -> line.contains("Set alert channel v2"))
                    .hasSize(1);
        }
    }

    private void addInConsole() throws IOException {
        try (var browser = new Browser(directory)) {
            browser.emulateDisplay(Browser.DESKTOP_WIDTH, "light");
            browser.open(lab.apiUri("bravo").resolve("/#/admin"));

            browser.submitDialogAndAwaitClose(
                    "Add SNMP v3",
                    "name",
                    "v3",
                    "server",
                    host,
                    "port",
                    "" + SNMP_PORT,
                    "user",
                    "trapper",
                    "password",
                    "auth-secret",
                    "privacyPassword",
                    "privacy-secret",
                    "engineId",
                    ENGINE_ID);
            browser.awaitText("#alerts", "Edit channel");
            browser.openAndSubmitDialog("Edit channel", "password", "another-secret");
            browser.awaitText("dialog[open]", "also needs the privacy password");
            browser.click("Cancel");
            browser.submitDialogAndAwaitClose(
                    "Add SNMP v2c",
                    "name",
                    "v2",
                    "server",
                    host,
                    "port",
                    "" + SNMP_PORT,
                    "community",
                    "plant");
            browser.click("Add syslog…");
            browser.fill("name", "logs");
            browser.fill("server", host);
            browser.fill("port", "" + SYSLOG_PORT);
            browser.clickElement("select[name=tls] option[value=off]");
            browser.clickElement("select[name=activity] option[value=true]");
            browser.clickElement("dialog .primary");
            browser.awaitText("#alerts", "engine ID 0x" + ENGINE_ID, "with the activity log");
            browser.saveScreenshots("monitoring");
            assertThat(browser.drainScriptErrors()).isEmpty();
        }
    }

    private void set(String name, String fields) throws IOException {
        var file =
                Files.writeString(
                        directory.resolve("channel.yaml"),
                        "{server: %s, %s}".formatted(host, fields));
        cluster.belay("alert set %s -f %s".formatted(name, file));
    }
}

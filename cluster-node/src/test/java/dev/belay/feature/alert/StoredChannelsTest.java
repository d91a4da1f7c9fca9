package dev.belay.feature.alert;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.sun.net.httpserver.HttpServer;
import dev.belay.decision.alert.Alert;
import dev.belay.decision.status.Concern;
import dev.belay.http.TestNode;
import dev.belay.model.ServerName;
import dev.belay.os.PeriodicTask;
import java.io.IOException;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.time.ZoneOffset;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class StoredChannelsTest {
    private final TestNode node = new TestNode();

    @AfterEach
    void close() {
        node.close();
    }

    private TestNode.Response set(String settings) {
        return node.send("PUT", "/api/v1/alert-channels/ops", "application/yaml", settings);
    }

    /** The fake cluster triggers an alert, because its server beta never joined. */
    private AlertService newService(Path dataDir) {
        var minutes = new AtomicLong();
        InstantSource fastClock = () -> Instant.EPOCH.plusSeconds(60 * minutes.incrementAndGet());
        return new AlertService(
                node.cluster,
                new ServerName("alpha"),
                () -> true,
                fastClock.withZone(ZoneOffset.UTC),
                new AlertTransports("", Webhook.NONE, Optional.empty()),
                account -> new AlertMailer(account, "", () -> ""),
                new ActivityForwarder.Source(_ -> Optional.empty(), _ -> {}),
                "",
                dataDir);
    }

    @Test
    void refusesInvalidSettingsWithoutQuotingSecrets() {
        var mail = "{to: ops@example.org, user: belay, server: %s}";

        assertThat(set("url: chat.example.org/token-12345").raw().body())
                .contains("HTTP or HTTPS URL")
                .doesNotContain("token-12345");
        assertThat(
                        set(mail.formatted("mail.example.org, password: secret, tls: 'off'"))
                                .raw()
                                .body())
                .contains("unencrypted");
        assertThat(set(mail.formatted("mail.example.org, password: secret")).raw().body())
                .contains("starttls")
                .doesNotContain("secret");
        assertThat(set(mail.formatted("mail.example.org")).status()).isEqualTo(200);
        assertThat(set(mail.formatted("other.example.org")).raw().body()).contains("password");
    }

    @Test
    void keepsSnmpSecretsOnlyForSameReceiver() {
        var snmp = "{type: snmp, server: %s, user: belay}";
        assertThat(set(snmp.formatted("a.example.org, password: short")).raw().body())
                .contains("at least 8 characters")
                .doesNotContain("short");
        var view =
                set(snmp.formatted("a.example.org, password: secret-1, privacyPassword: secret-2"))
                        .raw()
                        .body();

        assertThat(view)
                .contains("80001f8805")
                .containsIgnoringWhitespaces("\"encrypted\":true")
                .doesNotContain("secret-");
        assertThat(set(snmp.formatted("a.example.org")).raw().body()).isEqualTo(view);
        assertThat(set(snmp.formatted("b.example.org")).raw().body())
                .contains("again if the server");
        assertThat(set("{type: snmp, server: a.example.org}").raw().body()).contains("community");
        assertThat(set("{type: syslog, server: 'a.example.org:514'}").raw().body())
                .contains("without a port");
    }

    @Test
    void silentReceiversDelayNoOtherChannel(@TempDir Path directory) throws IOException {
        var loopback = InetAddress.getLoopbackAddress();
        try (var silentSyslog = new ServerSocket(0, 10, loopback);
                var silentSnmp = new DatagramSocket(0, loopback);
                var working = new FakeSyslogServer()) {
            var channels =
                    Map.of(
                            "a",
                                    "{type: syslog, server: 127.0.0.1, port: %d}"
                                            .formatted(silentSyslog.getLocalPort()),
                            "b",
                                    "{type: snmp, server: 127.0.0.1, port: %d, community: x, inform: true}"
                                            .formatted(silentSnmp.getLocalPort()),
                            "c",
                                    "{type: syslog, server: 127.0.0.1, port: %d, tls: 'off'}"
                                            .formatted(working.port()));
            new TreeMap<>(channels)
                    .forEach((name, settings) ->
                            node.send(
                                    "PUT",
                                    "/api/v1/alert-channels/" + name,
                                    "application/yaml",
                                    settings));
            var service = newService(directory.resolve("no-data"));
            service.tasks().forEach(PeriodicTask::start);
            try {
                await().atMost(Duration.ofMinutes(1)).until(() -> !working.messages.isEmpty());
                assertThat(service.deliveryConcerns()).as("the others are still waiting").isEmpty();
                await().atMost(Duration.ofMinutes(1))
                        .untilAsserted(() ->
                                assertThat(service.deliveryConcerns())
                                        .map(Concern::id)
                                        .containsExactly(
                                                "alerts/alpha/snmp:b", "alerts/alpha/syslog:a"));
            } finally {
                channels.keySet()
                        .forEach(name ->
                                node.send("DELETE", "/api/v1/alert-channels/" + name, "", ""));
                service.evaluate();
                service.tasks().forEach(PeriodicTask::close);
            }
        }
    }

    @Test
    void repairedChannelDeliversWhatItCouldNot(@TempDir Path directory) throws IOException {
        var received = new CopyOnWriteArrayList<String>();
        var receiver =
                HttpServer.create(
                        new InetSocketAddress(InetAddress.getLoopbackAddress(), 0),
                        0,
                        "/right",
                        exchange -> {
                            received.add(
                                    new String(
                                            exchange.getRequestBody().readAllBytes(),
                                            StandardCharsets.UTF_8));
                            exchange.sendResponseHeaders(204, -1);
                            exchange.close();
                        });
        receiver.start();
        var url = "url: http://127.0.0.1:%d/".formatted(receiver.getAddress().getPort());
        set(url + "wrong");
        var service = newService(directory.resolve("no-data"));
        service.tasks().forEach(PeriodicTask::start);
        try {
            await().atMost(Duration.ofMinutes(1))
                    .until(() -> !service.deliveryConcerns().isEmpty());

            set(url + "right");

            await().atMost(Duration.ofMinutes(1))
                    .untilAsserted(() ->
                            assertThat(received).anyMatch(body -> body.contains("server/beta")));
            node.send("DELETE", "/api/v1/alert-channels/ops", "", "");
            assertThat(service.sendTestAlert()).isEmpty();
        } finally {
            service.tasks().forEach(PeriodicTask::close);
            receiver.stop(0);
        }
    }

    @Test
    void nodeThatStaysOutOfClusterAlertsOnlyOnThat(@TempDir Path directory) {
        set("url: http://127.0.0.1:1/unused");
        node.cluster.exclusion =
                Optional.of(
                        Concern.notice(
                                "cluster/version", Concern.Kind.VOTES, "Old", "", "Update."));
        var service = newService(directory.resolve("no-data"));
        service.evaluate(); // Ends the wait after startup.

        service.evaluate();

        assertThat(service.trackedConcernIds()).containsExactly("cluster/version");
    }

    @Test
    void sendsMailWithTheStoredPassword(@TempDir Path directory) throws Exception {
        try (var server = new FakeMailServer(Optional.empty())) {
            set(
                    "{to: ops@example.org, server: localhost, port: %d, tls: 'off', user: belay, password: secret}"
                            .formatted(server.port()));
            var service = newService(directory);

            assertThat(service.sendTestAlert())
                    .extracting(DeliveryResult::error)
                    .containsExactly("");

            var credentials =
                    Base64.getDecoder().decode(server.receivedMails.take().base64Credentials());
            assertThat(new String(credentials, StandardCharsets.UTF_8)).endsWith("belay\0secret");
            node.send("DELETE", "/api/v1/alert-channels/ops", "", "");
            assertThat(service.sendTestAlert()).isEmpty();
        }
    }

    @Test
    void remembersUndeliveredResolutionForItsNextStart(@TempDir Path directory) {
        var self = new ServerName("alpha");
        var concern = Concern.notice("access/old", Concern.Kind.ACCESS, "Old problem", "", "");
        var delivered = new DeliveredAlerts(directory);
        delivered.writeAsync(
                List.of(new Alert(Alert.Transition.OPENED, concern, Instant.EPOCH)), Set.of());
        await().until(() -> !delivered.read(self).openAlerts().isEmpty());
        set("url: http://127.0.0.1:1/unused");
        var service = newService(directory);

        await().until(() -> {
            service.evaluate();
            return service.undeliveredConcernIds().contains("access/old");
        });

        assertThat(service.trackedConcernIds()).doesNotContain("access/old");
        await().until(() -> delivered.read(self).sentBy(self).contains("access/old"));
        node.send("DELETE", "/api/v1/alert-channels/ops", "", "");
        assertThat(service.sendTestAlert()).isEmpty();
    }

    @Test
    void forgetsDeliveredAlertsOnlyWhenItIsCertainThatNoChannelExists(@TempDir Path directory) {
        var concern = Concern.notice("old", Concern.Kind.ALERTS, "Old problem", "", "");
        var delivered = new DeliveredAlerts(directory);
        delivered.writeAsync(
                List.of(new Alert(Alert.Transition.OPENED, concern, Instant.EPOCH)), Set.of());
        await().until(() -> !delivered.read(new ServerName("alpha")).openAlerts().isEmpty());
        var service = newService(directory);
        service.evaluate(); // Ends the wait after startup.

        node.cluster.isPartitioned = true;
        service.evaluate();
        assertThat(service.trackedConcernIds()).containsExactly("old");

        node.cluster.isPartitioned = false;
        service.evaluate();
        assertThat(service.trackedConcernIds()).isEmpty();
        await().until(() -> delivered.read(new ServerName("alpha")).openAlerts().isEmpty());
    }
}

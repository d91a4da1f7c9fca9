package dev.belay.feature.membership;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import dev.belay.cluster.Singletons;
import dev.belay.decision.encryption.Encryption.NodeKey;
import dev.belay.decision.encryption.EncryptionInput;
import dev.belay.http.FakeAdmin;
import dev.belay.http.Json;
import dev.belay.http.TestNode;
import dev.belay.model.ServerName;
import dev.belay.tls.SelfSignedCertificate;
import dev.belay.tls.Trust;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Machines join where nodes speak encrypted. */
class EncryptedJoinTest {
    private static final ServerName BRAVO = new ServerName("bravo");
    private static final ServerName FORMER = new ServerName("former");
    private static final String KEY = "A".repeat(43) + "=";
    private static final String OTHER = "B".repeat(43) + "=";

    private final TestNode node = new TestNode();
    private final ActorSystem<Void> system = ActorSystem.create(Behaviors.empty(), "join-port");
    private final HttpClient client =
            HttpClient.newBuilder().sslContext(Trust.only(Optional.empty())).build();

    @TempDir private Path folder;
    private int port;

    private record Said(int status, JsonNode body) {}

    @BeforeEach
    void open() throws IOException {
        node.admin.found();
        var certificate = SelfSignedCertificate.in(folder, "alpha", "127.0.0.1", Instant.now());
        port =
                JoinPort.open(system, "127.0.0.1", 0, node.admin.joining(), certificate)
                        .toCompletableFuture()
                        .join();
        say(new EncryptionInput.Choose(true));
        say(tells(FakeAdmin.ALPHA, "10.0.0.11", 'C'));
        say(tells(FORMER, "10.0.0.19", 'D'));
    }

    @AfterEach
    void close() {
        client.close();
        system.terminate();
        system.getWhenTerminated().toCompletableFuture().join();
        node.close();
    }

    private void say(EncryptionInput input) {
        assertThat(node.admin.request(Singletons.ENCRYPTION, input, Optional.empty()))
                .isCompleted();
    }

    private static EncryptionInput tells(ServerName name, String address, char key) {
        return new EncryptionInput.Tell(
                new NodeKey(name, address, String.valueOf(key).repeat(43) + "=", true, true));
    }

    private String token() {
        return node.post("/api/v1/servers").body().path("token").asText();
    }

    private Said join(String token, String fields) throws IOException, InterruptedException {
        var answer =
                client.send(
                        HttpRequest.newBuilder(
                                        URI.create("https://127.0.0.1:" + port + JoinPort.PATH))
                                .header("Content-Type", "application/json")
                                .POST(
                                        HttpRequest.BodyPublishers.ofString(
                                                "{\"token\": \"%s\", \"name\": \"bravo\", %s}"
                                                        .formatted(token, fields)))
                                .build(),
                        BodyHandlers.ofString());
        return new Said(answer.statusCode(), Json.MAPPER.readTree(answer.body()));
    }

    private static String at(String address, String key) {
        return "\"address\": \"%s\", \"key\": \"%s\"".formatted(address, key);
    }

    @Test
    void whoOverheardAMachineJoinDoesNotTakeItsPlace() throws Exception {
        var token = token();
        assertThat(join(token, at("10.0.0.12", KEY)).status()).isEqualTo(200);

        assertThat(join(token, at("10.0.0.12", OTHER)).status()).isEqualTo(409);
        assertThat(node.admin.state(Singletons.ENCRYPTION).of(BRAVO))
                .map(NodeKey::key)
                .contains(KEY);
        assertThat(join(token, at("10.0.0.12", KEY)).status())
                .as("the same machine, which missed the answer")
                .isEqualTo(200);
    }

    @Test
    void nobodyIsInTheListWhomTheOthersWouldNotHear() throws Exception {
        var token = token();
        for (var wrong :
                List.of(
                        "\"address\": \"10.0.0.12\"",
                        at("2001:db8::12", KEY),
                        at("bravo.example.com", KEY),
                        at("10.0.0.12", "none"))) {
            assertThat(join(token, wrong).status()).as(wrong).isEqualTo(409);
        }
        assertThat(node.admin.state(Singletons.MEMBERS).nodes()).hasSize(1);

        var named = at("bravo.example.com", KEY) + ", \"keyAddress\": \"10.0.0.12\"";
        assertThat(join(token, named).status()).as("the token is good still").isEqualTo(200);
        assertThat(node.admin.state(Singletons.MEMBERS).nodes().getLast().address())
                .isEqualTo("bravo.example.com");
        assertThat(node.admin.state(Singletons.ENCRYPTION).of(BRAVO))
                .map(NodeKey::address)
                .contains("10.0.0.12");
    }

    @Test
    void aMachineWithoutWireGuardHearsBothRemedies() throws Exception {
        var said = join(token(), "\"address\": \"10.0.0.12\"").body();

        assertThat(said.path("detail").asText()).contains("no WireGuard");
        assertThat(said.path("hint").asText())
                .contains("wireguard-tools", "belay cluster encrypt --off");
    }

    @Test
    void aNewNodeIsToldNoKeyOfANodeThatWasRemoved() throws Exception {
        var keys = join(token(), at("10.0.0.12", KEY)).body().path("encryption").path("keys");

        assertThat(keys.valueStream().map(key -> key.path("node").asText()))
                .containsExactlyInAnyOrder("alpha", "bravo");
    }
}

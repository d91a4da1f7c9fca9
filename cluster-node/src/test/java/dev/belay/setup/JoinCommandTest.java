package dev.belay.setup;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.cluster.Singletons;
import dev.belay.config.NodeSettings;
import dev.belay.feature.membership.JoinPort;
import dev.belay.http.FakeAdmin;
import dev.belay.http.TestNode;
import dev.belay.tls.SelfSignedCertificate;
import dev.belay.tls.Trust;
import dev.belay.tunnel.TunnelPlan;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Optional;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import picocli.CommandLine;

/** Machines become nodes, or hear why not; what they have then is what a node starts with. */
class JoinCommandTest {
    private final TestNode node = new TestNode();
    private final FakeAdmin admin = node.admin;
    private final ActorSystem<Void> system = ActorSystem.create(Behaviors.empty(), "join-test");
    private final StringWriter said = new StringWriter();

    @TempDir private Path folder;
    private int port;
    private String fingerprint = "";

    @BeforeEach
    void open() throws IOException {
        admin.found();
        var certificate = SelfSignedCertificate.in(folder, "alpha", "127.0.0.1", Instant.now());
        fingerprint = certificate.fingerprint().toString();
        port =
                JoinPort.open(system, "127.0.0.1", 0, admin.joining(), certificate)
                        .toCompletableFuture()
                        .join();
    }

    @AfterEach
    void close() {
        system.terminate();
        system.getWhenTerminated().toCompletableFuture().join();
        node.close();
    }

    @Test
    void aMachineJoinsAndStartsWithTheListOfTheCluster() throws IOException {
        var token = token();
        var bravo = configuration("bravo");

        assertThat(join(bravo, token, "--name", "bravo", "--address", "10.0.0.12")).isZero();

        var settings = NodeSettings.load(bravo);
        assertThat(settings.self().name().value()).isEqualTo("bravo");
        assertThat(settings.self().voter()).isFalse();
        assertThat(settings.directory().nodes())
                .extracting(one -> one.name().value() + " " + one.address())
                .containsExactly("alpha 10.0.0.11", "bravo 10.0.0.12");
        assertThat(join(bravo, token(), "--name", "bravo", "--address", "10.0.0.12")).isOne();
        assertThat(said.toString()).contains("already node bravo");
    }

    @Test
    void theTokenGoesToTheNodeAloneThatMadeIt() throws IOException {
        var bravo = configuration("bravo");
        var token = token();
        var cut = token.substring(0, token.indexOf('.'));

        assertThat(join(bravo, cut + ".0ther", "--name", "bravo", "--address", "10.0.0.12"))
                .isOne();
        assertThat(said.toString()).contains("did not issue this token");
        assertThat(join(bravo, cut, "--name", "bravo", "--address", "10.0.0.12")).isOne();
        assertThat(said.toString()).contains("incomplete");
        assertThat(join(bravo, token, "--name", "bravo", "--address", "10.0.0.12")).isZero();
    }

    /** The answer got lost: the machine knows of nothing, and asks again. */
    @Test
    void theSameTokenWithTheSameNameGetsTheSameAnswer() throws IOException {
        var token = token();
        var first = configuration("first");
        var again = configuration("again");
        assertThat(join(first, token, "--name", "bravo", "--address", "10.0.0.12")).isZero();

        assertThat(join(again, token, "--name", "bravo", "--address", "10.0.0.12")).isZero();

        assertThat(Files.readString(folder.resolve("again/cluster.json")))
                .isEqualTo(Files.readString(folder.resolve("first/cluster.json")));
    }

    @Test
    void whoIsRefusedHasNothingOnItsDisk() throws IOException {
        var bravo = configuration("bravo");

        assertThat(
                        join(
                                bravo,
                                "foreign." + fingerprint,
                                "--name",
                                "bravo",
                                "--address",
                                "10.0.0.12"))
                .isOne();
        assertThat(said.toString()).contains("does not belong", "belay server add");
        assertThat(join(bravo, token(), "--name", "alpha", "--address", "10.0.0.12")).isOne();
        assertThat(join(bravo, token(), "--name", "bravo", "--address", "10.0.0.11")).isOne();
        assertThat(join(bravo, token(), "--name", "bravo", "--address", "127.0.0.1")).isOne();
        assertThat(join(bravo, token(), "--name", "Bravo!", "--address", "10.0.0.12")).isOne();

        assertThat(folder.resolve("bravo/cluster.json")).doesNotExist();
        assertThat(admin.state(Singletons.MEMBERS).nodes()).hasSize(1);
    }

    @Test
    void theFirstServerIsAClusterOfOneAndJoinsNoOther() throws IOException {
        var delta = configuration("delta");

        assertThat(
                        run(
                                new InitCommand(_ -> true),
                                delta,
                                "--name",
                                "delta",
                                "--address",
                                "10.0.0.14"))
                .isZero();

        assertThat(said.toString()).contains("delta", "single-node");
        var settings = NodeSettings.load(delta);
        assertThat(settings.self().voter()).isTrue();
        assertThat(settings.roster().orElseThrow().founds()).isTrue();
        assertThat(
                        run(
                                new InitCommand(_ -> true),
                                delta,
                                "--name",
                                "delta",
                                "--address",
                                "10.0.0.14"))
                .isOne();
        assertThat(join(delta, token(), "--name", "delta", "--address", "10.0.0.14")).isOne();
        assertThat(said.toString()).contains("already node delta", "1-node");
    }

    @Test
    void anAddressThatThisMachineLacksChangesNothing() throws IOException {
        var bravo = configuration("bravo");
        var typo = "203.0.113.112";

        assertThat(run(new InitCommand(), bravo, "--name", "bravo", "--address", typo)).isOne();
        assertThat(
                        run(
                                new JoinCommand(),
                                bravo,
                                "127.0.0.1",
                                token(),
                                "--name",
                                "bravo",
                                "--address",
                                typo))
                .isOne();

        assertThat(said.toString().lines())
                .hasSize(2)
                .allMatch(line -> line.contains("not assigned"));
        assertThat(folder.resolve("bravo/cluster.json")).doesNotExist();
        assertThat(admin.state(Singletons.MEMBERS).nodes()).hasSize(1);
        assertThat(LocalHost.has("127.0.0.1")).isTrue();
    }

    @Test
    void nodesCannotSpeakEncryptedOverIpv6() throws IOException {
        var delta = configuration("delta");

        assertThat(
                        run(
                                new InitCommand(_ -> true),
                                delta,
                                "--encrypted",
                                "--name",
                                "delta",
                                "--address",
                                "2001:db8::14"))
                .isOne();

        assertThat(said.toString()).contains("requires IPv4", "--address");
        assertThat(folder.resolve("delta/cluster.json")).doesNotExist();
    }

    /** Whatever this machine's kernel could do. */
    @Test
    void nodesSpeakReadablyOverIpv6AndWhereSomebodyWantsThat() throws IOException {
        var sixth = configuration("sixth");
        var plain = configuration("plain");

        assertThat(
                        run(
                                new InitCommand(_ -> true),
                                sixth,
                                "--name",
                                "sixth",
                                "--address",
                                "2001:db8::16"))
                .isZero();
        assertThat(
                        run(
                                new InitCommand(_ -> true),
                                plain,
                                "--unencrypted",
                                "--name",
                                "plain",
                                "--address",
                                "10.0.0.14"))
                .isZero();

        for (var node : new String[] {"sixth", "plain"}) {
            assertThat(TunnelPlan.read(folder.resolve(node + "/tunnel/peers")))
                    .isEqualTo(TunnelPlan.NONE);
        }
        assertThat(said.toString())
                .containsOnlyOnce("NOT encrypted")
                .doesNotContain("is encrypted");
    }

    @Test
    void thePortAnswersNothingElse() throws Exception {
        try (var client =
                HttpClient.newBuilder().sslContext(Trust.only(Optional.empty())).build()) {
            for (var path : new String[] {"/", "/api/v1/servers", "/join"}) {
                var answer =
                        client.send(
                                HttpRequest.newBuilder(
                                                URI.create("https://127.0.0.1:" + port + path))
                                        .build(),
                                BodyHandlers.ofString());
                assertThat(answer.statusCode()).isEqualTo(404);
                assertThat(answer.body()).doesNotContain("alpha");
            }
        }
    }

    private String token() {
        try (var client = HttpClient.newHttpClient()) {
            var answer =
                    client.send(
                            HttpRequest.newBuilder(node.uri().resolve("/api/v1/servers"))
                                    .POST(HttpRequest.BodyPublishers.noBody())
                                    .build(),
                            BodyHandlers.ofString());
            return com.typesafe.config.ConfigFactory.parseString(answer.body()).getString("token")
                    + "."
                    + fingerprint;
        } catch (IOException | InterruptedException e) {
            throw new IllegalStateException(e);
        }
    }

    private Path configuration(String name) throws IOException {
        return Files.writeString(
                folder.resolve(name + ".conf"),
                """
                belay.node.data-dir = "%s"
                belay.cluster.join-port = %d
                """
                        .formatted(folder.resolve(name), port));
    }

    private int join(Path config, String token, String... more) {
        var words = new String[more.length + 2];
        words[0] = "127.0.0.1";
        words[1] = token;
        System.arraycopy(more, 0, words, 2, more.length);
        return run(new JoinCommand(_ -> true), config, words);
    }

    private int run(Object command, Path config, String... words) {
        var line = new CommandLine(command);
        line.setOut(new PrintWriter(said, true)).setErr(new PrintWriter(said, true));
        var all = java.util.Arrays.copyOf(words, words.length + 2);
        all[words.length] = "--config";
        all[words.length + 1] = config.toString();
        return line.execute(all);
    }
}

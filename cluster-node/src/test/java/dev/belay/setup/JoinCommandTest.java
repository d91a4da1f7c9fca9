package dev.belay.setup;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.cluster.Singletons;
import dev.belay.config.NodeSettings;
import dev.belay.feature.membership.JoinPort;
import dev.belay.http.FakeCluster;
import dev.belay.http.TestNode;
import dev.belay.tls.ClientTls;
import dev.belay.tls.SelfSignedCertificate;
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

/**
 * Tests the commands that create or join a cluster, and verifies that a node can load the resulting
 * files. A command that is created with {@code _ -> true} treats every address as belonging to this
 * machine.
 */
class JoinCommandTest {
    private final TestNode node = new TestNode();
    private final FakeCluster cluster = node.cluster;
    private final ActorSystem<Void> system = ActorSystem.create(Behaviors.empty(), "join-test");
    private final StringWriter output = new StringWriter();

    @TempDir private Path directory;
    private int port;
    private String fingerprint = "";

    @BeforeEach
    void setUp() throws IOException {
        cluster.enableDynamicMembership();
        var certificate =
                SelfSignedCertificate.loadOrCreate(directory, "alpha", "127.0.0.1", Instant.now());
        fingerprint = certificate.fingerprint().toString();
        port =
                JoinPort.open(
                                system,
                                "127.0.0.1",
                                0,
                                cluster.membershipResource(),
                                _ -> Optional.empty(),
                                certificate)
                        .toCompletableFuture()
                        .join();
    }

    @AfterEach
    void tearDown() {
        system.terminate();
        system.getWhenTerminated().toCompletableFuture().join();
        node.close();
    }

    @Test
    void joinSavesClusterMemberList() throws IOException {
        var token = issueToken();
        var bravoConfig = writeConfig("bravo");

        assertThat(join(bravoConfig, token, "--name", "bravo", "--address", "10.0.0.12")).isZero();

        var settings = NodeSettings.load(bravoConfig);
        assertThat(settings.self().name().value()).isEqualTo("bravo");
        assertThat(settings.self().voter()).isFalse();
        assertThat(settings.nodeDirectory().nodes())
                .extracting(member -> member.name().value() + " " + member.address())
                .containsExactly("alpha 10.0.0.11", "bravo 10.0.0.12");
        assertThat(join(bravoConfig, issueToken(), "--name", "bravo", "--address", "10.0.0.12"))
                .isOne();
        assertThat(output.toString()).contains("already node bravo");
    }

    /** The part of a join token after the dot is its issuer's certificate fingerprint. */
    @Test
    void sendsTokenOnlyToNodeThatIssuedIt() throws IOException {
        var bravoConfig = writeConfig("bravo");
        var token = issueToken();
        var tokenWithoutFingerprint = token.substring(0, token.indexOf('.'));

        assertThat(
                        join(
                                bravoConfig,
                                tokenWithoutFingerprint + ".0ther",
                                "--name",
                                "bravo",
                                "--address",
                                "10.0.0.12"))
                .isOne();
        assertThat(output.toString()).contains("did not issue this token");
        assertThat(
                        join(
                                bravoConfig,
                                tokenWithoutFingerprint,
                                "--name",
                                "bravo",
                                "--address",
                                "10.0.0.12"))
                .isOne();
        assertThat(output.toString()).contains("incomplete");
        assertThat(join(bravoConfig, token, "--name", "bravo", "--address", "10.0.0.12")).isZero();
    }

    /** Simulates a retry after a lost response. */
    @Test
    void joinIsIdempotentForSameTokenAndName() throws IOException {
        var token = issueToken();
        var firstConfig = writeConfig("first");
        var retryConfig = writeConfig("retry");
        assertThat(join(firstConfig, token, "--name", "bravo", "--address", "10.0.0.12")).isZero();

        assertThat(join(retryConfig, token, "--name", "bravo", "--address", "10.0.0.12")).isZero();

        assertThat(Files.readString(directory.resolve("retry/cluster.json")))
                .isEqualTo(Files.readString(directory.resolve("first/cluster.json")));
    }

    @Test
    void doesNotSaveClusterFileWhenJoinIsRejected() throws IOException {
        var bravoConfig = writeConfig("bravo");

        assertThat(
                        join(
                                bravoConfig,
                                "foreign." + fingerprint,
                                "--name",
                                "bravo",
                                "--address",
                                "10.0.0.12"))
                .isOne();
        assertThat(output.toString()).contains("does not belong", "belay server add");
        assertThat(join(bravoConfig, issueToken(), "--name", "alpha", "--address", "10.0.0.12"))
                .isOne();
        assertThat(join(bravoConfig, issueToken(), "--name", "bravo", "--address", "10.0.0.11"))
                .isOne();
        assertThat(join(bravoConfig, issueToken(), "--name", "bravo", "--address", "127.0.0.1"))
                .isOne();
        assertThat(join(bravoConfig, issueToken(), "--name", "Bravo!", "--address", "10.0.0.12"))
                .isOne();

        assertThat(directory.resolve("bravo/cluster.json")).doesNotExist();
        assertThat(cluster.state(Singletons.MEMBERS).nodes()).hasSize(1);
    }

    @Test
    void initCreatesSingleNodeClusterAndPreventsLaterJoin() throws IOException {
        var deltaConfig = writeConfig("delta");

        assertThat(
                        run(
                                new InitCommand(_ -> true),
                                deltaConfig,
                                "--name",
                                "delta",
                                "--address",
                                "10.0.0.14"))
                .isZero();

        assertThat(output.toString()).contains("delta", "single-node");
        var settings = NodeSettings.load(deltaConfig);
        assertThat(settings.self().voter()).isTrue();
        assertThat(settings.savedMembers().orElseThrow().isFounding()).isTrue();
        assertThat(
                        run(
                                new InitCommand(_ -> true),
                                deltaConfig,
                                "--name",
                                "delta",
                                "--address",
                                "10.0.0.14"))
                .isOne();
        assertThat(join(deltaConfig, issueToken(), "--name", "delta", "--address", "10.0.0.14"))
                .isOne();
        assertThat(output.toString()).contains("already node delta", "1-node");
    }

    @Test
    void rejectsAddressNotAssignedToThisMachine() throws IOException {
        var bravoConfig = writeConfig("bravo");
        var wrongAddress = "203.0.113.112";

        assertThat(
                        run(
                                new InitCommand(),
                                bravoConfig,
                                "--name",
                                "bravo",
                                "--address",
                                wrongAddress))
                .isOne();
        assertThat(
                        run(
                                new JoinCommand(),
                                bravoConfig,
                                "127.0.0.1",
                                issueToken(),
                                "--name",
                                "bravo",
                                "--address",
                                wrongAddress))
                .isOne();

        assertThat(output.toString().lines())
                .hasSize(2)
                .allMatch(line -> line.contains("not assigned"));
        assertThat(directory.resolve("bravo/cluster.json")).doesNotExist();
        assertThat(cluster.state(Singletons.MEMBERS).nodes()).hasSize(1);
        assertThat(LocalHost.isLocalAddress("127.0.0.1")).isTrue();
    }

    @Test
    void rejectsEncryptionOverIpv6() throws IOException {
        var deltaConfig = writeConfig("delta");

        assertThat(
                        run(
                                new InitCommand(_ -> true),
                                deltaConfig,
                                "--encrypted",
                                "--name",
                                "delta",
                                "--address",
                                "2001:db8::14"))
                .isOne();

        assertThat(output.toString()).contains("requires IPv4", "--address");
        assertThat(directory.resolve("delta/cluster.json")).doesNotExist();
    }

    /** Neither case needs WireGuard, so this test passes on any machine. */
    @Test
    void disablesEncryptionForIpv6OrOnRequest() throws IOException {
        var ipv6Config = writeConfig("ipv6");
        var unencryptedConfig = writeConfig("plain");

        assertThat(
                        run(
                                new InitCommand(_ -> true),
                                ipv6Config,
                                "--name",
                                "ipv6",
                                "--address",
                                "2001:db8::16"))
                .isZero();
        assertThat(
                        run(
                                new InitCommand(_ -> true),
                                unencryptedConfig,
                                "--unencrypted",
                                "--name",
                                "plain",
                                "--address",
                                "10.0.0.14"))
                .isZero();

        for (var nodeName : new String[] {"ipv6", "plain"}) {
            assertThat(TunnelPlan.read(directory.resolve(nodeName + "/tunnel/peers")))
                    .isEqualTo(TunnelPlan.NONE);
        }
        assertThat(output.toString())
                .containsOnlyOnce("NOT encrypted")
                .doesNotContain("is encrypted");
    }

    @Test
    void joinPortReturns404ForOtherRequests() throws Exception {
        try (var client =
                HttpClient.newBuilder()
                        .sslContext(ClientTls.pinnedOrTrustingAll(Optional.empty()))
                        .build()) {
            for (var path : new String[] {"/", "/api/v1/servers", "/join"}) {
                var response =
                        client.send(
                                HttpRequest.newBuilder(
                                                URI.create("https://127.0.0.1:" + port + path))
                                        .build(),
                                BodyHandlers.ofString());
                assertThat(response.statusCode()).isEqualTo(404);
                assertThat(response.body()).doesNotContain("alpha");
            }
        }
    }

    private String issueToken() {
        try (var client = HttpClient.newHttpClient()) {
            var response =
                    client.send(
                            HttpRequest.newBuilder(node.uri().resolve("/api/v1/servers"))
                                    .POST(HttpRequest.BodyPublishers.noBody())
                                    .build(),
                            BodyHandlers.ofString());
            return com.typesafe.config.ConfigFactory.parseString(response.body()).getString("token")
                    + "."
                    + fingerprint;
        } catch (IOException | InterruptedException e) {
            throw new IllegalStateException(e);
        }
    }

    private Path writeConfig(String name) throws IOException {
        return Files.writeString(
                directory.resolve(name + ".conf"),
                """
                belay.node.data-dir = "%s"
                belay.cluster.join-port = %d
                """
                        .formatted(directory.resolve(name), port));
    }

    private int join(Path config, String token, String... options) {
        var args = new String[options.length + 2];
        args[0] = "127.0.0.1";
        args[1] = token;
        System.arraycopy(options, 0, args, 2, options.length);
        return run(new JoinCommand(_ -> true), config, args);
    }

    private int run(Object command, Path config, String... args) {
        var commandLine = new CommandLine(command);
        commandLine.setOut(new PrintWriter(output, true)).setErr(new PrintWriter(output, true));
        var allArgs = java.util.Arrays.copyOf(args, args.length + 2);
        allArgs[args.length] = "--config";
        allArgs[args.length + 1] = config.toString();
        return commandLine.execute(allArgs);
    }
}

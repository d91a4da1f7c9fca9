package dev.belay.setup;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import dev.belay.cli.client.ApiClient;
import dev.belay.config.HostAddress;
import dev.belay.config.SavedMembers;
import dev.belay.feature.membership.JoinPort;
import dev.belay.model.ServerName;
import dev.belay.node.OwnTunnel;
import dev.belay.setup.LocalHost.Refusal;
import dev.belay.tls.Fingerprint;
import dev.belay.tls.Trust;
import java.io.IOException;
import java.net.DatagramSocket;
import java.net.InetSocketAddress;
import java.net.URI;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.function.Predicate;
import javax.net.ssl.SSLHandshakeException;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code belay join}: takes this machine into a cluster. */
@Command(
        name = "join",
        description = {
            "Join this machine to a cluster and start the node.",
            "Run 'belay server add' on an existing node to get the full command, including the address and token."
        })
public final class JoinCommand implements Callable<Integer> {
    private static final Duration PATIENCE = Duration.ofSeconds(15);

    /** A node that hears others is ready by then, unless the machine is busy. */
    private static final Duration SOON = Duration.ofSeconds(20);

    @Spec
    private CommandSpec spec;

    @Parameters(
            index = "0",
            paramLabel = "<address>",
            description = "Address of an existing node on the cluster network")
    private String node = "";

    @Parameters(
            index = "1",
            paramLabel = "<token>",
            description = "Join token from 'belay server add' on that node; valid for one hour")
    private String token = "";

    @Option(names = "--witness", description = "Join as a witness, which votes but runs no VMs")
    private boolean witness;

    @Option(
            names = "--instead-of",
            paramLabel = "<name>",
            description = "Replace the named node and remove it from the cluster")
    private Optional<String> insteadOf = Optional.empty();

    @Mixin private final MachineOptions machine;

    public JoinCommand() {
        this(LocalHost::has);
    }

    JoinCommand(Predicate<String> isOwnAddress) {
        machine = new MachineOptions(isOwnAddress);
    }

    @Override
    public Integer call() throws InterruptedException {
        var line = spec.commandLine();
        return LocalHost.told(
                line.getErr(),
                () -> {
                    var config = machine.config();
                    var folder = LocalHost.freshDataFolder(config);
                    TunnelSetup.clear();
                    var self = machine.self();
                    var port = LocalHost.number(config, "belay.cluster.join-port");
                    var own = machine.address(() -> wayTo(node, port));
                    var tunnel = folder.resolve(OwnTunnel.FOLDER);
                    var welcome = ask(port, self, own, TunnelSetup.keyForJoining(config, tunnel));
                    TunnelSetup.plan(welcome, self).write(tunnel.resolve("peers"));
                    LocalHost.configure(config);
                    SavedMembers.joined(self, welcome).write(folder);
                    say(LocalHost.console(config, own));
                    say("Added %s to the cluster. Starting the node …".formatted(self));
                    var out = line.getOut();
                    out.println(next(self, welcome.getConfigList("nodes").size()));
                    out.flush();
                });
    }

    private String next(ServerName self, int nodes) throws IOException, InterruptedException {
        var undone = LocalHost.startNode(machine.config());
        if (undone.isPresent()) {
            return "%s has joined the cluster. %s".formatted(self, undone.get());
        }
        var own = new LocalNode(LocalHost.number(machine.config(), "belay.http.port"));
        if (own.answer("GET", "/health/ready", SOON).isEmpty()) {
            var suspicion = TunnelSetup.suspicion(machine.config());
            suspicion.ifPresent(this::say);
            if (own.answer("GET", "/health/ready").isEmpty()) {
                return "%s has joined the cluster but is not ready yet. %s"
                        .formatted(self, suspicion.orElse("See: journalctl -u belay-node"));
            }
        }
        return nodes == 2
                ? "%s is up. Two nodes cannot break a tie, so only one of them votes. To add a third server or a witness: belay server add"
                        .formatted(self)
                : self + " is up.";
    }

    private void say(String line) {
        spec.commandLine().getErr().println(line);
        spec.commandLine().getErr().flush();
    }

    /** The address from which this machine would talk to that one; nothing is sent. */
    private static String wayTo(String node, int port) throws IOException {
        try (var socket = new DatagramSocket()) {
            socket.connect(new InetSocketAddress(HostAddress.alone(node), port));
            return socket.getLocalAddress().getHostAddress();
        } catch (java.io.UncheckedIOException | IllegalArgumentException e) {
            throw new Refusal("No route to " + node + ". Check the address");
        }
    }

    private Config ask(int port, ServerName self, String own, Optional<String> key)
            throws IOException, InterruptedException {
        var body = ApiClient.MAPPER.createObjectNode();
        int dot = token.indexOf('.');
        if (dot < 0) {
            // Without the fingerprint behind the dot anybody could stand between, and take it.
            throw new Refusal(
                    "The token is incomplete. Enter the command exactly as 'belay server add' printed it");
        }
        body.put("token", token.substring(0, dot));
        body.put("name", self.value());
        body.put("address", own);
        body.put("witness", witness);
        insteadOf.ifPresent(other -> body.put("insteadOf", other));
        key.ifPresent(half -> {
            body.put("key", half);
            body.put("keyAddress", OwnTunnel.numeric(own).orElse(own));
        });
        var uri =
                URI.create(
                        "https://%s:%d%s"
                                .formatted(HostAddress.beforePort(node), port, JoinPort.PATH));
        var trust = Trust.only(Optional.of(Fingerprint.typed(token.substring(dot + 1))));
        try {
            var client = new ApiClient.Direct(PATIENCE, PATIENCE, Optional.of(trust));
            var answer = client.send("POST", uri, Optional.of(ApiClient.Content.json(body)));
            var said = answer.body();
            if (answer.status() == 200 && said.isObject()) {
                // The roster and the tunnel plan are read from a Config.
                return ConfigFactory.parseString(answer.text());
            }
            if (said.hasNonNull("detail") && said.hasNonNull("hint")) {
                throw new Refusal(said.get("detail").asText() + " " + said.get("hint").asText());
            }
            throw new Refusal(
                    "%s responded, but is not a Belay node that accepts join requests. Check the address"
                            .formatted(node));
        } catch (SSLHandshakeException e) {
            throw new Refusal(
                    "%s did not issue this token, or the token is mistyped. Enter the command exactly as 'belay server add' printed it"
                            .formatted(node));
        } catch (IOException e) {
            throw new Refusal(
                    "%s port %d is not responding (%s). Specify a running node, and check connectivity on the cluster network"
                            .formatted(node, port, String.valueOf(e.getMessage())));
        }
    }
}

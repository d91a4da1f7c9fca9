package dev.belay.setup;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import dev.belay.cli.client.ApiClient;
import dev.belay.config.HostAddress;
import dev.belay.config.SavedMembers;
import dev.belay.feature.membership.JoinPort;
import dev.belay.model.ServerName;
import dev.belay.node.LocalTunnel;
import dev.belay.setup.LocalHost.SetupException;
import dev.belay.tls.ClientTls;
import dev.belay.tls.Fingerprint;
import java.io.IOException;
import java.io.UncheckedIOException;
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

/**
 * Implements {@code belay join}, which adds this machine to an existing cluster. It sends a join
 * request to one of the cluster's nodes (the seed node), and configures the WireGuard tunnel from
 * the response.
 */
@Command(
        name = "join",
        description = {
            "Join this machine to a cluster and start the node.",
            "Run 'belay server add' on an existing node to get the full command, including the address and token."
        })
public final class JoinCommand implements Callable<Integer> {
    private static final Duration REQUEST_TIMEOUT = Duration.ofSeconds(15);

    /**
     * A node is normally ready within this time. After that, the command suggests checking the
     * firewall.
     */
    private static final Duration EXPECTED_READY_TIME = Duration.ofSeconds(20);

    @Spec private CommandSpec spec;

    @Parameters(
            index = "0",
            paramLabel = "<address>",
            description = "Address of an existing node on the cluster network")
    private String seedAddress = "";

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
    private Optional<String> replacedNode = Optional.empty();

    @Mixin private final MachineOptions machineOptions;

    public JoinCommand() {
        this(LocalHost::isLocalAddress);
    }

    JoinCommand(Predicate<String> isLocalAddress) {
        machineOptions = new MachineOptions(isLocalAddress);
    }

    @Override
    public Integer call() throws InterruptedException {
        var commandLine = spec.commandLine();
        return LocalHost.runAndReportErrors(
                commandLine.getErr(),
                () -> {
                    var configFile = machineOptions.configFile();
                    var dataDir = LocalHost.requireUnusedDataDir(configFile);
                    TunnelSetup.removeStaleTunnel();
                    var nodeName = machineOptions.nodeName();
                    var joinPort = LocalHost.intSetting(configFile, "belay.cluster.join-port");
                    var localAddress =
                            machineOptions.resolveAddress(
                                    () -> sourceAddressFor(seedAddress, joinPort));
                    var tunnelDir = dataDir.resolve(LocalTunnel.DIRECTORY);
                    var response =
                            requestJoin(
                                    joinPort,
                                    nodeName,
                                    localAddress,
                                    TunnelSetup.publicKeyForJoining(configFile, tunnelDir));
                    TunnelSetup.initialPlan(response, nodeName).write(tunnelDir.resolve("peers"));
                    LocalHost.writeConfigIfMissing(configFile);
                    SavedMembers.fromJoinResponse(nodeName, response).write(dataDir);
                    printProgress(LocalHost.webConsoleHint(configFile, localAddress));
                    printProgress(
                            "Added %s to the cluster. Starting the node …".formatted(nodeName));
                    var out = commandLine.getOut();
                    out.println(
                            startNodeAndDescribeResult(
                                    nodeName, response.getConfigList("nodes").size()));
                    out.flush();
                });
    }

    private String startNodeAndDescribeResult(ServerName nodeName, int nodeCount)
            throws IOException, InterruptedException {
        var manualStartHint = LocalHost.startNode(machineOptions.configFile());
        if (manualStartHint.isPresent()) {
            return "%s has joined the cluster. %s".formatted(nodeName, manualStartHint.get());
        }
        var localNode =
                new LocalNodeClient(
                        LocalHost.intSetting(machineOptions.configFile(), "belay.http.port"));
        if (localNode.requestWithRetry("GET", "/health/ready", EXPECTED_READY_TIME).isEmpty()) {
            var firewallHint = TunnelSetup.firewallHint(machineOptions.configFile());
            firewallHint.ifPresent(this::printProgress);
            if (localNode.requestWithRetry("GET", "/health/ready").isEmpty()) {
                return "%s has joined the cluster but is not ready yet. %s"
                        .formatted(nodeName, firewallHint.orElse("See: journalctl -u belay-node"));
            }
        }
        return nodeCount == 2
                ? "%s is up. Two nodes cannot break a tie, so only one of them votes. To add a third server or a witness: belay server add"
                        .formatted(nodeName)
                : nodeName + " is up.";
    }

    private void printProgress(String line) {
        spec.commandLine().getErr().println(line);
        spec.commandLine().getErr().flush();
    }

    /**
     * Returns the local address that the kernel would use to reach the seed node. No packet is
     * sent.
     */
    private static String sourceAddressFor(String seedAddress, int joinPort) throws IOException {
        try (var socket = new DatagramSocket()) {
            socket.connect(
                    new InetSocketAddress(HostAddress.withoutBrackets(seedAddress), joinPort));
            return socket.getLocalAddress().getHostAddress();
        } catch (UncheckedIOException | IllegalArgumentException e) {
            throw new SetupException("No route to " + seedAddress + ". Check the address");
        }
    }

    private Config requestJoin(
            int joinPort, ServerName nodeName, String localAddress, Optional<String> tunnelKey)
            throws IOException, InterruptedException {
        var body = ApiClient.MAPPER.createObjectNode();
        int dotIndex = token.indexOf('.');
        if (dotIndex < 0) {
            // A token has the form SECRET.FINGERPRINT. Without the fingerprint, the seed node's
            // certificate cannot be verified, and a man in the middle could steal the secret.
            throw new SetupException(
                    "The token is incomplete. Enter the command exactly as 'belay server add' printed it");
        }
        body.put("token", token.substring(0, dotIndex));
        body.put("name", nodeName.value());
        body.put("address", localAddress);
        body.put("witness", witness);
        replacedNode.ifPresent(name -> body.put("insteadOf", name));
        tunnelKey.ifPresent(publicKey -> {
            body.put("key", publicKey);
            body.put("keyAddress", LocalTunnel.resolveHost(localAddress).orElse(localAddress));
        });
        var uri =
                URI.create(
                        "https://%s:%d%s"
                                .formatted(
                                        HostAddress.withBrackets(seedAddress),
                                        joinPort,
                                        JoinPort.PATH));
        var pinnedTls =
                ClientTls.pinnedOrTrustingAll(
                        Optional.of(Fingerprint.parse(token.substring(dotIndex + 1))));
        try {
            var client =
                    new ApiClient.SingleRequestClient(
                            REQUEST_TIMEOUT, REQUEST_TIMEOUT, Optional.of(pinnedTls));
            var response = client.send("POST", uri, Optional.of(ApiClient.Content.json(body)));
            var json = response.body();
            if (response.status() == 200 && json.isObject()) {
                // SavedMembers and TunnelSetup expect the JSON response as a Config.
                return ConfigFactory.parseString(response.text());
            }
            if (json.hasNonNull("detail") && json.hasNonNull("hint")) {
                throw new SetupException(
                        json.get("detail").asString("") + " " + json.get("hint").asString(""));
            }
            throw new SetupException(
                    "%s responded, but is not a Belay node that accepts join requests. Check the address"
                            .formatted(seedAddress));
        } catch (SSLHandshakeException e) {
            throw new SetupException(
                    "%s did not issue this token, or the token is mistyped. Enter the command exactly as 'belay server add' printed it"
                            .formatted(seedAddress));
        } catch (IOException e) {
            throw new SetupException(
                    "%s port %d is not responding (%s). Specify a running node, and check connectivity on the cluster network"
                            .formatted(seedAddress, joinPort, String.valueOf(e.getMessage())));
        }
    }
}

package dev.belay.setup;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigException;
import com.typesafe.config.ConfigFactory;
import dev.belay.config.HostAddress;
import dev.belay.config.InvalidConfigException;
import dev.belay.config.Manual;
import dev.belay.config.NodeStartupException;
import dev.belay.config.SavedMembers;
import dev.belay.model.ServerName;
import dev.belay.node.NodeCommand;
import dev.belay.os.Tool;
import java.io.IOException;
import java.io.PrintWriter;
import java.net.DatagramSocket;
import java.net.Inet4Address;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.NetworkInterface;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.stream.Stream;

/** Inspects and prepares the local machine for {@code belay init} and {@code belay join}. */
final class LocalHost {
    static final String CONFIG_TEMPLATE =
            """
            # Settings for this node. Membership is stored in the cluster log. Reference: %s
            belay {
              # Requires KVM and identical CPUs; otherwise use a model that all servers support. Set before creating VMs.
              # qemu.cpu = host
            }
            """;

    /** Aborts the command with a message that tells the user the cause and the remedy. */
    static final class SetupException extends RuntimeException {
        SetupException(String message) {
            super(message);
        }
    }

    private LocalHost() {}

    interface Action {
        void run() throws IOException, InterruptedException;
    }

    /** Runs the action and returns the exit code. */
    static int runAndReportErrors(PrintWriter err, Action action) throws InterruptedException {
        try {
            action.run();
            return 0;
        } catch (SetupException
                | IOException
                | ConfigException
                | InvalidConfigException
                | NodeStartupException e) {
            err.println("belay: " + e.getMessage());
            err.flush();
            return 1;
        }
    }

    static ServerName nodeName(Optional<String> explicitName) {
        try {
            return new ServerName(explicitName.orElseGet(LocalHost::hostName));
        } catch (IllegalArgumentException e) {
            throw new SetupException(e.getMessage() + ". Choose another name with --name");
        }
    }

    private static String hostName() {
        try {
            return Files.readString(Path.of("/proc/sys/kernel/hostname"))
                    .strip()
                    .toLowerCase(Locale.ROOT)
                    .replaceFirst("\\..*", "");
        } catch (IOException e) {
            return "";
        }
    }

    /**
     * Returns the configured data directory. Throws if this machine already belongs to a cluster.
     */
    static Path requireUnusedDataDir(Path configFile) throws IOException {
        var config =
                (Files.exists(configFile)
                                ? ConfigFactory.parseFile(configFile.toFile())
                                : ConfigFactory.empty())
                        .withFallback(ConfigFactory.parseResources("belay-defaults.conf"))
                        .resolve();
        if (!config.getList("belay.cluster.nodes").isEmpty()) {
            throw new SetupException(
                    "This machine is already set up: %s lists nodes in cluster.nodes. Start the node, or remove the list"
                            .formatted(configFile));
        }
        var dataDir = Path.of(config.getString("belay.node.data-dir"));
        var members = SavedMembers.read(dataDir);
        if (members.isPresent()) {
            throw new SetupException(
                    "This machine is already node %s in a %d-node cluster. To start over, stop the node and empty %s"
                            .formatted(
                                    members.get().self(), members.get().nodes().size(), dataDir));
        }
        if (Files.exists(dataDir.resolve("node-name"))) {
            throw new SetupException(
                    "%s already contains node data. To start over, stop the node and empty that directory"
                            .formatted(dataDir));
        }
        return dataDir;
    }

    static int intSetting(Path configFile, String key) {
        return loadConfig(configFile).getInt(key);
    }

    static String stringSetting(Path configFile, String key) {
        return loadConfig(configFile).getString(key);
    }

    private static Config loadConfig(Path configFile) {
        return (Files.exists(configFile)
                        ? ConfigFactory.parseFile(configFile.toFile())
                        : ConfigFactory.empty())
                .withFallback(ConfigFactory.parseResources("belay-defaults.conf"))
                .resolve();
    }

    static void writeConfigIfMissing(Path configFile) throws IOException {
        if (!Files.exists(configFile)) {
            Files.createDirectories(configFile.toAbsolutePath().getParent());
            Files.writeString(
                    configFile, CONFIG_TEMPLATE.formatted(Manual.pagePath("configuration.md")));
        }
    }

    /** Returns the machine's external IPv4 address. Throws unless there is exactly one. */
    static String detectAddress() throws IOException {
        var candidates = candidateAddresses();
        if (candidates.size() == 1) {
            return candidates.getFirst();
        }
        throw new SetupException(
                candidates.isEmpty()
                        ? "This machine has no address that other nodes can reach. Assign one on the cluster network first"
                        : "This machine has several addresses. Specify the one on the cluster network: --address "
                                + String.join(", or --address ", candidates));
    }

    private static List<String> candidateAddresses() throws IOException {
        return NetworkInterface.networkInterfaces()
                .filter(LocalHost::isExternalNic)
                .flatMap(NetworkInterface::inetAddresses)
                .filter(Inet4Address.class::isInstance)
                .map(InetAddress::getHostAddress)
                .sorted()
                .toList();
    }

    /**
     * Returns whether other machines may be able to reach the NIC. Container and libvirt interfaces
     * are reachable only locally. Belay's WireGuard interface, belay0, is excluded because it has
     * the same address as another NIC.
     */
    private static boolean isExternalNic(NetworkInterface nic) {
        try {
            return nic.isUp()
                    && !nic.isLoopback()
                    && Stream.of("docker", "veth", "virbr", "br-", "belay0")
                            .noneMatch(nic.getName()::startsWith);
        } catch (IOException e) {
            return false;
        }
    }

    /** Returns whether a process on this machine can bind to the address. */
    static boolean isLocalAddress(String address) {
        try (var _ =
                new DatagramSocket(
                        new InetSocketAddress(HostAddress.withoutBrackets(address), 0))) {
            return true;
        } catch (IOException _) {
            return false;
        }
    }

    static String requireValidAddress(String address) {
        HostAddress.validateJoinAddress(address)
                .ifPresent(error -> {
                    throw new SetupException("--address: " + error);
                });
        return address;
    }

    /**
     * Starts the node through systemd, provided that the belay-node service is installed and the
     * default configuration file is used. Returns empty if the node was started, and otherwise
     * instructions for the user.
     */
    static Optional<String> startNode(Path configFile) throws InterruptedException {
        if (System.getenv("BELAY_CONTAINER") != null) {
            return Optional.of("Start the node's container now");
        }
        var unit = "belay-node";
        boolean isDefaultConfig = configFile.equals(Path.of(NodeCommand.DEFAULT_CONFIG));
        if (!isDefaultConfig
                || !Files.exists(Path.of("/run/systemd/system"))
                || !runsSuccessfully(List.of("systemctl", "cat", unit))) {
            return Optional.of(
                    "Start the node now: belay node"
                            + (isDefaultConfig ? "" : " --config " + configFile));
        }
        return runsSuccessfully(List.of("systemctl", "enable", "--now", unit))
                ? Optional.empty()
                : Optional.of("The node did not start. See: journalctl -u " + unit);
    }

    private static boolean runsSuccessfully(List<String> command) throws InterruptedException {
        try {
            return Tool.of(command).discardingOutput().spawn().waitFor() == 0;
        } catch (IOException _) {
            return false;
        }
    }

    /**
     * Returns a message with the web console's URL. If the API listens only on loopback, other
     * machines reach the console through a separate HTTPS listener.
     */
    static String webConsoleHint(Path configFile, String address) {
        boolean isPlainHttp =
                stringSetting(configFile, "belay.http.certificate").isEmpty()
                        && !stringSetting(configFile, "belay.http.address")
                                .matches("127\\..*|localhost|::1");
        return "Web console: %s://%s:%d/ (create an account first: belay user add <name> --role admin)"
                .formatted(
                        isPlainHttp ? "http" : "https",
                        HostAddress.withBrackets(address),
                        intSetting(configFile, "belay.http.port"));
    }
}

package dev.belay.setup;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigException;
import com.typesafe.config.ConfigFactory;
import dev.belay.config.HostAddress;
import dev.belay.config.Manual;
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

/** This machine and its files, before it is a node: for {@code belay init} and {@code join}. */
final class LocalHost {
    static final String CONFIGURATION =
            """
            # Settings for this node. Membership is stored in the cluster log. Reference: %s
            belay {
              # Requires KVM and identical CPUs; otherwise use a model that all servers support. Set before creating VMs.
              # qemu.cpu = host
            }
            """;

    /** Why the command cannot do what it should, and what to do. */
    static final class Refusal extends RuntimeException {
        Refusal(String message) {
            super(message);
        }
    }

    private LocalHost() {}

    /** What a command does. */
    interface Errand {
        void run() throws IOException, InterruptedException;
    }

    /** Runs a command's work, and says in a sentence why it did nothing; the exit code. */
    static int told(PrintWriter err, Errand errand) throws InterruptedException {
        try {
            errand.run();
            return 0;
        } catch (Refusal | IOException | ConfigException e) {
            err.println("belay: " + e.getMessage());
            err.flush();
            return 1;
        }
    }

    /** The name that somebody gave, or this machine's own. */
    static ServerName name(Optional<String> given) {
        try {
            return new ServerName(given.orElseGet(LocalHost::hostName));
        } catch (IllegalArgumentException e) {
            throw new Refusal(e.getMessage() + ". Choose another name with --name");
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

    /** Whose data folder this is, with a machine that is in no cluster yet. */
    static Path freshDataFolder(Path file) throws IOException {
        var config =
                (Files.exists(file)
                                ? ConfigFactory.parseFile(file.toFile())
                                : ConfigFactory.empty())
                        .withFallback(ConfigFactory.parseResources("belay-defaults.conf"))
                        .resolve();
        if (!config.getList("belay.cluster.nodes").isEmpty()) {
            throw new Refusal(
                    "This machine is already set up: %s lists nodes in cluster.nodes. Start the node, or remove the list"
                            .formatted(file));
        }
        var folder = Path.of(config.getString("belay.node.data-dir"));
        var known = SavedMembers.read(folder);
        if (known.isPresent()) {
            throw new Refusal(
                    "This machine is already node %s in a %d-node cluster. To start over, stop the node and empty %s"
                            .formatted(known.get().self(), known.get().nodes().size(), folder));
        }
        if (Files.exists(folder.resolve("node-name"))) {
            throw new Refusal(
                    "%s already contains node data. To start over, stop the node and empty that directory"
                            .formatted(folder));
        }
        return folder;
    }

    /** A setting, with the defaults. */
    static int number(Path file, String key) {
        return settings(file).getInt(key);
    }

    static String text(Path file, String key) {
        return settings(file).getString(key);
    }

    private static Config settings(Path file) {
        return (Files.exists(file) ? ConfigFactory.parseFile(file.toFile()) : ConfigFactory.empty())
                .withFallback(ConfigFactory.parseResources("belay-defaults.conf"))
                .resolve();
    }

    /** Writes the configuration if there is none. */
    static void configure(Path file) throws IOException {
        if (!Files.exists(file)) {
            Files.createDirectories(file.toAbsolutePath().getParent());
            Files.writeString(file, CONFIGURATION.formatted(Manual.page("configuration.md")));
        }
    }

    /** The address by which other machines reach this one, if there is only one that may be it. */
    static String onlyAddress() throws IOException {
        var found = addresses();
        if (found.size() == 1) {
            return found.getFirst();
        }
        throw new Refusal(
                found.isEmpty()
                        ? "This machine has no address that other nodes can reach. Assign one on the cluster network first"
                        : "This machine has several addresses. Specify the one on the cluster network: --address "
                                + String.join(", or --address ", found));
    }

    private static List<String> addresses() throws IOException {
        return NetworkInterface.networkInterfaces()
                .filter(LocalHost::isCard)
                .flatMap(NetworkInterface::inetAddresses)
                .filter(Inet4Address.class::isInstance)
                .map(InetAddress::getHostAddress)
                .sorted()
                .toList();
    }

    /**
     * Bridges of containers and the like have addresses that only this machine reaches, and Belay's
     * tunnel has another card's.
     */
    private static boolean isCard(NetworkInterface card) {
        try {
            return card.isUp()
                    && !card.isLoopback()
                    && Stream.of("docker", "veth", "virbr", "br-", "belay0")
                            .noneMatch(card.getName()::startsWith);
        } catch (IOException e) {
            return false;
        }
    }

    /** Whether a node on this machine could listen there. */
    static boolean has(String address) {
        try (var _ = new DatagramSocket(new InetSocketAddress(HostAddress.alone(address), 0))) {
            return true;
        } catch (IOException _) {
            return false;
        }
    }

    static String checked(String address) {
        HostAddress.faultOfJoining(address)
                .ifPresent(fault -> {
                    throw new Refusal("--address: " + fault);
                });
        return address;
    }

    /**
     * Starts this machine's node where systemd does that, with the usual configuration. Returns
     * what somebody else has to do for that; empty: nothing.
     */
    static Optional<String> startNode(Path config) throws InterruptedException {
        if (System.getenv("BELAY_CONTAINER") != null) {
            return Optional.of("Start the node's container now");
        }
        var unit = "belay-node";
        boolean isUsual = config.equals(Path.of(NodeCommand.USUAL_CONFIG));
        if (!isUsual
                || !Files.exists(Path.of("/run/systemd/system"))
                || !run(List.of("systemctl", "cat", unit))) {
            return Optional.of(
                    "Start the node now: belay node" + (isUsual ? "" : " --config " + config));
        }
        return run(List.of("systemctl", "enable", "--now", unit))
                ? Optional.empty()
                : Optional.of("The node did not start. See: journalctl -u " + unit);
    }

    private static boolean run(List<String> words) throws InterruptedException {
        try {
            return Tool.of(words).discardingOutput().spawn().waitFor() == 0;
        } catch (IOException _) {
            return false;
        }
    }

    /** Tells where the web console of this machine's node is. */
    static String console(Path config, String address) {
        boolean isPlain =
                text(config, "belay.http.certificate").isEmpty()
                        && !text(config, "belay.http.address").matches("127\\..*|localhost|::1");
        return "Web console: %s://%s:%d/ (create an account first: belay user add <name> --role admin)"
                .formatted(
                        isPlain ? "http" : "https",
                        HostAddress.beforePort(address),
                        number(config, "belay.http.port"));
    }
}

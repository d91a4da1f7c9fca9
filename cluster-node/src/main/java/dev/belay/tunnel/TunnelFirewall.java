package dev.belay.tunnel;

import static java.nio.charset.StandardCharsets.US_ASCII;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Manages the nftables rules that close Belay's internal ports. A closed port is reachable only by
 * the local root user and through the WireGuard tunnel between the nodes. The API port stays open.
 */
public final class TunnelFirewall {
    private static final Logger LOG = LoggerFactory.getLogger(TunnelFirewall.class);

    private static final String TABLE = "belay_tunnel";

    private static final Path EPHEMERAL_RANGE_FILE =
            Path.of("/proc/sys/net/ipv4/ip_local_port_range");

    /**
     * The user IDs of sandboxed QEMU processes (see confine.c). The firewall lets these processes
     * connect to ephemeral ports, because the sandbox already restricts each process to its own
     * VM's ports.
     */
    private static final String CONFINED_UID_RANGE = "1879048192-1883242495";

    private static final int MAX_RANGE_FILE_BYTES = 64;
    private static final String DEFAULT_EPHEMERAL_RANGE = "32768-60999";

    /**
     * The ports on which this node listens.
     *
     * @param address the local address for VM replication traffic, which uses ephemeral ports
     * @param tcp the node's internal TCP ports. They are closed for UDP too, which beacons use.
     * @param udp the node's internal UDP port
     * @param publicPorts the TCP ports that stay reachable from anywhere
     */
    public record Ports(
            Supplier<String> address,
            SortedSet<Integer> tcp,
            int udp,
            SortedSet<Integer> publicPorts) {
        public Ports {
            tcp = new TreeSet<>(tcp);
            publicPorts = new TreeSet<>(publicPorts);
        }
    }

    @FunctionalInterface
    interface TableLookup {
        boolean exists(String table) throws IOException;
    }

    private final SystemTools tools;
    private final Ports ports;
    private final TableLookup tables;

    /** The rules that this process installed, or an empty string if there are none. */
    private String appliedRules = "";

    private boolean lastUpdateFailed;

    public TunnelFirewall(SystemTools tools, Ports ports) {
        this(tools, ports, NftTables::exists);
    }

    TunnelFirewall(SystemTools tools, Ports ports, TableLookup tables) {
        this.tools = tools;
        this.ports = ports;
        this.tables = tables;
    }

    /** Returns true if the ports are closed, even if another process closed them. */
    boolean arePortsClosed() {
        try {
            return tables.exists(TABLE);
        } catch (IOException _) {
            // If the kernel cannot be queried, assume that it has only the rules that this process
            // installed.
            return !appliedRules.isEmpty();
        }
    }

    /**
     * Installs the rules that close the ports. The rules are reinstalled if a firewall reload
     * removed them, if an earlier Belay process installed them, or if the kernel's ephemeral port
     * range has changed.
     */
    void closePorts() {
        var rules = buildRules();
        boolean arePortsClosed = arePortsClosed();
        if (arePortsClosed && rules.equals(appliedRules)) {
            return;
        }
        if (!arePortsClosed && !appliedRules.isEmpty()) {
            LOG.warn("firewall rules were changed externally, so Belay's ports were briefly open");
        }
        boolean succeeded =
                checkAndLogResult(
                        tools.run(rules, List.of("nft", "-f", "-")),
                        arePortsClosed
                                ? "cannot update the rules that close Belay's ports"
                                : "cannot close Belay's ports, which remain open to all");
        appliedRules = succeeded ? rules : "";
    }

    void openPorts() {
        if (!arePortsClosed()
                || checkAndLogResult(removeRules(tools), "cannot reopen Belay's ports")) {
            appliedRules = "";
        }
    }

    static SystemTools.Result removeRules(SystemTools tools) {
        // Add the table first, because deleting a missing table is an error.
        return tools.run(
                "add table inet %1$s\ndelete table inet %1$s\n".formatted(TABLE),
                List.of("nft", "-f", "-"));
    }

    /** Returns whether nft succeeded. Only the first of several consecutive failures is logged. */
    private boolean checkAndLogResult(SystemTools.Result result, String errorMessage) {
        if (!result.ok() && !lastUpdateFailed) {
            LOG.error(
                    "{}; retrying every second. nft: {}",
                    errorMessage,
                    result.output().strip().lines().findFirst().orElse("no output"));
        }
        lastUpdateFailed = !result.ok();
        return result.ok();
    }

    private static String formatPorts(SortedSet<Integer> ports) {
        return String.join(", ", ports.stream().map(String::valueOf).toList());
    }

    /** Returns the range in nftables syntax. */
    private static String ephemeralPortRange() {
        // A sysctl file must be read in a single call, or only its beginning is returned.
        try (var file = Files.newInputStream(EPHEMERAL_RANGE_FILE)) {
            return new String(file.readNBytes(MAX_RANGE_FILE_BYTES), US_ASCII)
                    .strip()
                    .replaceAll("\\s+", "-");
        } catch (IOException e) {
            return DEFAULT_EPHEMERAL_RANGE;
        }
    }

    String buildRules() {
        return """
        add table inet %1$s
        delete table inet %1$s
        table inet %1$s {
          chain in {
            type filter hook input priority -10; policy accept;
            iifname { "lo", "%2$s" } accept
            tcp dport { %7$s } accept
            tcp dport { %3$s } drop
            udp dport { %3$s } drop
            udp dport %4$d drop
            ip daddr %5$s tcp dport %6$s tcp flags & (syn | ack) == syn drop
          }
          chain out {
            type filter hook output priority -10; policy accept;
            meta skuid 0 accept
            oifname { "lo", "%2$s" } tcp dport { %3$s } reject with tcp reset
            oifname { "lo", "%2$s" } meta skuid != 0 udp dport %4$d drop
            oifname { "lo", "%2$s" } meta skuid != 0 udp dport { %3$s } drop
            meta skuid %8$s tcp dport %6$s accept
            oifname "%2$s" tcp dport %6$s tcp flags & (syn | ack) == syn reject with tcp reset
            ip daddr %5$s tcp dport %6$s tcp flags & (syn | ack) == syn reject with tcp reset
          }
          chain through {
            type filter hook forward priority -10; policy accept;
            oifname "%2$s" drop
          }
        }
        """
                .formatted(
                        TABLE,
                        TunnelDevice.NAME,
                        formatPorts(ports.tcp()),
                        ports.udp(),
                        ports.address().get(),
                        ephemeralPortRange(),
                        formatPorts(ports.publicPorts()),
                        CONFINED_UID_RANGE);
    }
}

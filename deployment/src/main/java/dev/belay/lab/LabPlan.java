package dev.belay.lab;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.regex.Pattern;

/**
 * Computes the names, addresses and Raft voters of a {@link Lab}, without side effects.
 *
 * <p>Lab number {@code n} uses {@code 10.90.n.0/24} between its nodes (the cluster network) and
 * {@code 10.91.n.0/24} for this machine and the guests (the client network).
 */
final class LabPlan {
    static final int MAX_LAB_NUMBER = 99;
    static final int API_PORT = 7350;

    private static final List<String> SERVER_NAMES =
            List.of(
                    "alpha",
                    "bravo",
                    "charlie",
                    "delta",
                    "echo",
                    "foxtrot",
                    "golf",
                    "hotel",
                    "india",
                    "juliett",
                    "kilo",
                    "lima",
                    "mike",
                    "november",
                    "oscar",
                    "papa",
                    "quebec",
                    "romeo",
                    "sierra",
                    "tango");
    private static final int MAX_WITNESSES = 5;
    private static final int MAX_VOTERS = 5;
    private static final int FIRST_NODE_OCTET = 11;
    private static final int FIRST_GUEST_OCTET = 101;
    private static final int LAST_GUEST_OCTET = 199;
    private static final Pattern LAB_NAME = Pattern.compile("[a-z][a-z0-9-]{0,19}");
    private static final Pattern VM_NAME = Pattern.compile("[a-z0-9][a-z0-9-]{0,39}");

    private LabPlan() {}

    enum Role {
        SERVER,
        WITNESS;

        String label() {
            return name().toLowerCase(Locale.ROOT);
        }
    }

    /**
     * A node to create.
     *
     * @param index its zero-based position in the lab, which determines its addresses
     */
    record PlannedNode(String name, Role role, boolean voter, int index) {}

    /**
     * Returns the name, or throws if it cannot be used in the names of files, namespaces and hosts.
     */
    static String requireValidLabName(String name) {
        if (!LAB_NAME.matcher(name).matches() || name.endsWith("-")) {
            throw new LabUsageException(
                    "'"
                            + name
                            + "' is not a valid lab name: use up to 20 lowercase letters, digits and '-', starting with a letter");
        }
        return name;
    }

    static String requireValidVmName(String name) {
        if (!VM_NAME.matcher(name).matches() || name.endsWith("-")) {
            throw new LabUsageException(
                    "'"
                            + name
                            + "' is not a valid name for a lab VM: use up to 40 lowercase letters, digits and '-'");
        }
        return name;
    }

    /**
     * Returns the servers, then the witnesses. In a lab of up to three nodes, every node votes. A
     * larger lab has three or five voters. Witnesses are preferred as voters, because they fail
     * least often.
     */
    static List<PlannedNode> nodes(int serverCount, int witnessCount) {
        if (serverCount < 1 || serverCount > SERVER_NAMES.size()) {
            throw new LabUsageException(
                    "a lab must have 1 to " + SERVER_NAMES.size() + " servers, not " + serverCount);
        }
        if (witnessCount < 0 || witnessCount > MAX_WITNESSES) {
            throw new LabUsageException(
                    "a lab must have 0 to " + MAX_WITNESSES + " witnesses, not " + witnessCount);
        }
        var voterCount = voterCount(serverCount + witnessCount);
        var votingWitnesses = Math.min(witnessCount, voterCount);
        var votingServers = voterCount - votingWitnesses;
        var nodes = new ArrayList<PlannedNode>();
        for (int i = 0; i < serverCount; i++) {
            nodes.add(new PlannedNode(SERVER_NAMES.get(i), Role.SERVER, i < votingServers, i));
        }
        for (int i = 0; i < witnessCount; i++) {
            var name = i == 0 ? "witness" : "witness" + (i + 1);
            nodes.add(new PlannedNode(name, Role.WITNESS, i < votingWitnesses, serverCount + i));
        }
        return List.copyOf(nodes);
    }

    /** Returns how long the nodes may take to start, given that they share this machine's CPUs. */
    static Duration startupTimeout(int nodeCount) {
        return Duration.ofSeconds(30L * Math.max(2, nodeCount - 1));
    }

    private static int voterCount(int nodeCount) {
        if (nodeCount <= 3) {
            return nodeCount;
        }
        return nodeCount < MAX_VOTERS ? 3 : MAX_VOTERS;
    }

    static String clusterAddress(int labNumber, int nodeIndex) {
        return "10.90." + labNumber + "." + (FIRST_NODE_OCTET + nodeIndex);
    }

    static String secondLinkAddress(int labNumber, int nodeIndex) {
        return "10.92." + labNumber + "." + (FIRST_NODE_OCTET + nodeIndex);
    }

    static String clientAddress(int labNumber, int nodeIndex) {
        return "10.91." + labNumber + "." + (FIRST_NODE_OCTET + nodeIndex);
    }

    /** Returns this machine's address on the client network. */
    static String gateway(int labNumber) {
        return "10.91." + labNumber + ".1";
    }

    /**
     * Returns a locally administered MAC address. It is stable, so ARP caches stay valid when a
     * node restarts.
     */
    static String mac(int labNumber, int networkNumber, int nodeIndex) {
        return String.format(
                Locale.ROOT,
                "02:be:1a:%02x:%02x:%02x",
                labNumber,
                networkNumber,
                FIRST_NODE_OCTET + nodeIndex);
    }

    static String firstFreeGuestAddress(int labNumber, Collection<String> taken) {
        for (int octet = FIRST_GUEST_OCTET; octet <= LAST_GUEST_OCTET; octet++) {
            var address = "10.91." + labNumber + "." + octet;
            if (!taken.contains(address)) {
                return address;
            }
        }
        throw new LabException("this lab has no free guest addresses");
    }

    static int firstFreeLabNumber(Collection<Integer> taken) {
        Set<Integer> used = new HashSet<>(taken);
        for (int labNumber = 0; labNumber <= MAX_LAB_NUMBER; labNumber++) {
            if (!used.contains(labNumber)) {
                return labNumber;
            }
        }
        throw new LabException(
                "this machine has reached the limit of "
                        + (MAX_LAB_NUMBER + 1)
                        + " labs; see `belay lab list`");
    }

    // Names of kernel objects. Interface names are limited to 15 characters.

    static String switchNamespace(String lab) {
        return namespace(lab, "sw");
    }

    static String namespace(String lab, String node) {
        return "belay-" + lab + "-" + node;
    }

    static String clientBridge(int labNumber) {
        return "blyc" + labNumber;
    }

    /** Returns the host-side interface of a node's link to the client network. */
    static String uplinkName(int labNumber, int nodeIndex) {
        return uplinkPrefix(clientBridge(labNumber)) + nodeIndex;
    }

    static String uplinkPrefix(String clientBridge) {
        return clientBridge + "u";
    }

    /** Returns the switch-side interface of a node's link to the cluster network. */
    static String switchPortName(String node) {
        return "c-" + node;
    }

    /** Returns the switch port that replaces a node's own while it has a {@link SlowLink}. */
    static String relayPortName(String node) {
        return "r-" + node;
    }
}

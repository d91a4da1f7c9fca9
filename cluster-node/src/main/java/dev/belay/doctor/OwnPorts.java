package dev.belay.doctor;

import dev.belay.os.Tool;
import dev.belay.qemu.replica.Remains;
import java.io.IOException;
import java.net.InetAddress;
import java.net.NetworkInterface;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/**
 * Whether this machine has the node's address, and its ports are free or held by the node itself.
 */
record OwnPorts(Plan plan) implements Check {
    private static final String ABOUT = "ports";
    private static final Duration LIMIT = Duration.ofSeconds(5);
    private static final Set<String> ANY = Set.of("*", "0.0.0.0", "::");

    /** Columns: protocol, state, two queues, own address, the other one's, who has it. */
    private static final Pattern LINE =
            Pattern.compile("(tcp|udp)\\s+\\S+\\s+\\d+\\s+\\d+\\s+(\\S+):(\\d+)\\s+\\S+(.*)");

    private static final Pattern VM_FILE = Pattern.compile("/vm/[a-z0-9-]+/e\\d+/");
    private static final Pattern HOLDER = Pattern.compile("\\(\"(.*?)\",pid=(\\d+),fd=\\d+\\)");

    /**
     * A port that the node needs.
     *
     * @param key the setting that names it
     */
    record Wanted(String protocol, String address, int port, String key) {}

    record Holder(String name, long process, boolean isBelay) {}

    /**
     * A port that is open.
     *
     * @param holders the processes that have it; none: they cannot be seen, or it is the kernel
     */
    record Open(String protocol, String address, int port, List<Holder> holders) {
        private boolean isInTheWay(Wanted wanted) {
            return port == wanted.port()
                    && protocol.equals(wanted.protocol())
                    && (ANY.contains(address)
                            || ANY.contains(wanted.address())
                            || address.equals(wanted.address()));
        }
    }

    @Override
    public String about() {
        return ABOUT;
    }

    @Override
    public List<Finding> look() {
        var findings = new ArrayList<Finding>();
        if (plan.isConfigured() && !isHere(plan.settings().self().address())) {
            findings.add(elsewhere(plan.settings().self().address()));
        }
        var listed = Tool.run(LIMIT, List.of("ss", "-Hltunp"));
        if (!listed.ok()) {
            findings.add(
                    Finding.unknown(
                            ABOUT,
                            "Cannot list the ports in use: %s.".formatted(listed.complaint()),
                            "Install the iproute2 package if it is missing, or try again."));
        } else {
            findings.addAll(
                    judge(
                            wanted(plan),
                            listed.output().lines().flatMap(line -> open(line).stream()).toList(),
                            Rights.own().isRoot()));
        }
        return findings;
    }

    private static boolean isHere(String address) {
        try {
            return NetworkInterface.getByInetAddress(InetAddress.getByName(address)) != null;
        } catch (IOException _) {
            return false;
        }
    }

    /** The IP address that a name stands for, or the name itself if it has none. */
    private static String numeric(String address) {
        try {
            return ANY.contains(address)
                    ? address
                    : InetAddress.getByName(address).getHostAddress();
        } catch (IOException _) {
            return address;
        }
    }

    private static Finding elsewhere(String address) {
        var numeric = numeric(address);
        return Finding.bad(
                "address",
                "This node's address, %s%s, is not assigned to any local NIC."
                        .formatted(
                                address,
                                numeric.equals(address)
                                        ? ""
                                        : " (resolves to %s)".formatted(numeric)),
                "Assign it to the NIC on the cluster network, or fix belay.node.name or belay.cluster.nodes.");
    }

    static List<Wanted> wanted(Plan plan) {
        // Without a configuration nobody knows yet which of this machine's addresses the node will
        // have.
        var address = plan.isConfigured() ? numeric(plan.settings().self().address()) : "0.0.0.0";
        var ports = plan.ports();
        var wanted = new ArrayList<Wanted>();
        wanted.add(
                new Wanted(
                        "tcp",
                        numeric(plan.settings().text("http.address")),
                        ports.http(),
                        "belay.http.port"));
        wanted.add(new Wanted("tcp", address, ports.cluster(), "belay.cluster.port"));
        if (plan.settings().self().voter()) {
            wanted.add(new Wanted("tcp", address, ports.journal(), "belay.journal.port"));
        }
        wanted.add(new Wanted("tcp", address, ports.lifeline(), "belay.cluster.lifeline-port"));
        if (plan.isServer()) {
            wanted.add(
                    new Wanted(
                            "tcp",
                            address,
                            ports.replicas(),
                            "belay.cluster.replica-lifeline-port"));
            wanted.add(new Wanted("udp", address, ports.detour(), "belay.detour.port"));
        }
        return wanted;
    }

    private static List<Open> open(String line) {
        return open(line, process -> Remains.arguments(Path.of("/proc/" + process)));
    }

    /**
     * Whether these are a node's arguments, or those of a program of a VM, which has its files in a
     * folder of the VM's epoch.
     */
    private static boolean isBelay(List<String> arguments) {
        return arguments.contains("dev.belay.Main")
                || arguments.stream().anyMatch(argument -> VM_FILE.matcher(argument).find());
    }

    /** Tells with which arguments a process was started. */
    interface Processes {
        List<String> arguments(long process);
    }

    /**
     * @param line of {@code ss -Hltunp}
     */
    static List<Open> open(String line, Processes processes) {
        var columns = LINE.matcher(line);
        if (!columns.matches()) {
            return List.of();
        }
        var address =
                columns.group(2)
                        .replaceAll("[\\[\\]]|%.*", "")
                        // Sockets that take both show IPv4 addresses like this.
                        .replaceFirst("^::ffff:", "");
        var holders =
                HOLDER.matcher(columns.group(4))
                        .results()
                        .map(found -> {
                            long process = Long.parseLong(found.group(2));
                            return new Holder(
                                    found.group(1), process, isBelay(processes.arguments(process)));
                        })
                        .toList();
        return List.of(
                new Open(
                        columns.group(1),
                        // An IPv6 address has several forms.
                        address.contains(":") ? numeric(address) : address,
                        Integer.parseInt(columns.group(3)),
                        holders));
    }

    static List<Finding> judge(List<Wanted> wanted, List<Open> open, boolean isRoot) {
        var findings = new ArrayList<Finding>();
        boolean isRunning = false;
        for (var port : wanted) {
            for (var taken : open.stream().filter(one -> one.isInTheWay(port)).toList()) {
                if (taken.holders().stream().anyMatch(Holder::isBelay)) {
                    isRunning = true;
                } else if (!taken.holders().isEmpty() || !port.protocol().equals("udp")) {
                    // A tunnel of Belay's own belongs to the kernel, so no process holds it.
                    findings.add(taken(port, taken.holders(), isRoot));
                }
            }
        }
        if (!findings.isEmpty()) {
            // One program may listen there for IPv4 and for IPv6.
            return findings.stream().distinct().toList();
        }
        var all =
                wanted.stream()
                        .map(port -> Integer.toString(port.port()))
                        .collect(Collectors.joining(", "));
        return List.of(
                Finding.good(
                        ABOUT,
                        (isRunning
                                        ? "The required ports are free or in use by Belay: %s."
                                        : "The required ports are free: %s.")
                                .formatted(all)));
    }

    private static Finding taken(Wanted port, List<Holder> holders, boolean isRoot) {
        var about = "port " + port.port();
        if (holders.isEmpty() && !isRoot) {
            return Finding.unknown(
                    about,
                    "In use by a process that you do not have permission to see.",
                    "Run as root.");
        }
        return Finding.bad(
                about,
                holders.isEmpty()
                        ? "In use by an unknown process, possibly in a container."
                        : "In use by %s (process %d)."
                                .formatted(holders.getFirst().name(), holders.getFirst().process()),
                "Stop that process, or set %s to another port%s."
                        .formatted(
                                port.key(),
                                port.key().startsWith("belay.http")
                                        ? ""
                                        : " (the same on all nodes)"));
    }
}

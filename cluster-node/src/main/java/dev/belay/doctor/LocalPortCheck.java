package dev.belay.doctor;

import static java.util.stream.Collectors.joining;

import dev.belay.os.Tool;
import dev.belay.qemu.replica.ReplicaCleaner;
import java.io.IOException;
import java.net.InetAddress;
import java.net.NetworkInterface;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;

/**
 * Checks that the node's address belongs to this machine, and that its ports are free or in use by
 * Belay.
 */
record LocalPortCheck(DoctorContext context) implements Check {
    private static final String SUBJECT = "ports";
    private static final Duration COMMAND_TIMEOUT = Duration.ofSeconds(5);
    private static final Set<String> WILDCARD_ADDRESSES = Set.of("*", "0.0.0.0", "::");

    /**
     * Matches a line of {@code ss} output: protocol, state, two queue lengths, local address, peer
     * address and owning processes.
     */
    private static final Pattern SS_LINE =
            Pattern.compile("(tcp|udp)\\s+\\S+\\s+\\d+\\s+\\d+\\s+(\\S+):(\\d+)\\s+\\S+(.*)");

    private static final Pattern VM_RUNTIME_PATH = Pattern.compile("/vm/[a-z0-9-]+/e\\d+/");
    private static final Pattern SS_PROCESS = Pattern.compile("\\(\"(.*?)\",pid=(\\d+),fd=\\d+\\)");

    record RequiredPort(String protocol, String address, int port, String settingKey) {}

    record Owner(String name, long pid, boolean isBelay) {}

    /**
     * A listening port.
     *
     * @param owners the owning processes; empty if they are not visible or the kernel owns the port
     */
    record OpenPort(String protocol, String address, int port, List<Owner> owners) {
        private boolean conflictsWith(RequiredPort required) {
            return port == required.port()
                    && protocol.equals(required.protocol())
                    && (WILDCARD_ADDRESSES.contains(address)
                            || WILDCARD_ADDRESSES.contains(required.address())
                            || address.equals(required.address()));
        }
    }

    @Override
    public String subject() {
        return SUBJECT;
    }

    @Override
    public List<Finding> run() {
        var findings = new ArrayList<Finding>();
        if (context.isConfigured() && !isLocalAddress(context.settings().self().address())) {
            findings.add(unassignedAddressFinding(context.settings().self().address()));
        }
        var result = Tool.run(COMMAND_TIMEOUT, List.of("ss", "-Hltunp"));
        if (!result.isSuccess()) {
            findings.add(
                    Finding.unknown(
                            SUBJECT,
                            "Cannot list the ports in use: %s.".formatted(result.errorMessage()),
                            "Install the iproute2 package if it is missing, or try again."));
        } else {
            findings.addAll(
                    evaluate(
                            requiredPorts(context),
                            result.output()
                                    .lines()
                                    .flatMap(line -> parseSsLine(line).stream())
                                    .toList(),
                            ProcessPrivileges.current().isRoot()));
        }
        return findings;
    }

    private static boolean isLocalAddress(String address) {
        try {
            return NetworkInterface.getByInetAddress(InetAddress.getByName(address)) != null;
        } catch (IOException _) {
            return false;
        }
    }

    /** Returns the IP address of a host name, or the name itself if it cannot be resolved. */
    private static String resolve(String address) {
        try {
            return WILDCARD_ADDRESSES.contains(address)
                    ? address
                    : InetAddress.getByName(address).getHostAddress();
        } catch (IOException _) {
            return address;
        }
    }

    private static Finding unassignedAddressFinding(String address) {
        var ip = resolve(address);
        return Finding.bad(
                "address",
                "This node's address, %s%s, is not assigned to any local NIC."
                        .formatted(
                                address,
                                ip.equals(address) ? "" : " (resolves to %s)".formatted(ip)),
                "Assign it to the NIC on the cluster network, or fix belay.node.name or belay.cluster.nodes.");
    }

    static List<RequiredPort> requiredPorts(DoctorContext context) {
        // Without a configuration, the node could use any of this machine's addresses.
        var address =
                context.isConfigured() ? resolve(context.settings().self().address()) : "0.0.0.0";
        var ports = context.ports();
        var required = new ArrayList<RequiredPort>();
        required.add(
                new RequiredPort(
                        "tcp",
                        resolve(context.settings().stringValue("http.address")),
                        ports.http(),
                        "belay.http.port"));
        required.add(new RequiredPort("tcp", address, ports.cluster(), "belay.cluster.port"));
        if (context.settings().self().voter()) {
            required.add(new RequiredPort("tcp", address, ports.journal(), "belay.journal.port"));
        }
        required.add(
                new RequiredPort("tcp", address, ports.liveness(), "belay.cluster.lifeline-port"));
        if (context.isServer()) {
            required.add(
                    new RequiredPort(
                            "tcp",
                            address,
                            ports.replicaLiveness(),
                            "belay.cluster.replica-lifeline-port"));
            required.add(
                    new RequiredPort("udp", address, ports.uplinkFailover(), "belay.detour.port"));
        }
        return required;
    }

    private static List<OpenPort> parseSsLine(String line) {
        return parseSsLine(line, pid -> ReplicaCleaner.readCommandLine(Path.of("/proc/" + pid)));
    }

    /**
     * Returns whether the command line belongs to a Belay node or a VM process. A VM process is
     * recognized by an argument that contains its runtime directory.
     */
    private static boolean isBelayProcess(List<String> arguments) {
        return arguments.contains("dev.belay.Main")
                || arguments.stream()
                        .anyMatch(argument -> VM_RUNTIME_PATH.matcher(argument).find());
    }

    interface ProcessTable {
        List<String> arguments(long pid);
    }

    /** Parses a line of {@code ss -Hltunp}. Returns an empty list if the line does not match. */
    static List<OpenPort> parseSsLine(String line, ProcessTable processes) {
        var columns = SS_LINE.matcher(line);
        if (!columns.matches()) {
            return List.of();
        }
        var address =
                columns.group(2)
                        .replaceAll("[\\[\\]]|%.*", "")
                        // Dual-stack sockets show IPv4 addresses with this prefix.
                        .replaceFirst("^::ffff:", "");
        var owners =
                SS_PROCESS
                        .matcher(columns.group(4))
                        .results()
                        .map(match -> {
                            long pid = Long.parseLong(match.group(2));
                            return new Owner(
                                    match.group(1), pid, isBelayProcess(processes.arguments(pid)));
                        })
                        .toList();
        return List.of(
                new OpenPort(
                        columns.group(1),
                        // Normalize IPv6 addresses, which have several notations.
                        address.contains(":") ? resolve(address) : address,
                        Integer.parseInt(columns.group(3)),
                        owners));
    }

    static List<Finding> evaluate(
            List<RequiredPort> requiredPorts, List<OpenPort> openPorts, boolean isRoot) {
        var findings = new ArrayList<Finding>();
        boolean isAnyPortUsedByBelay = false;
        for (var requiredPort : requiredPorts) {
            for (var conflict :
                    openPorts.stream()
                            .filter(openPort -> openPort.conflictsWith(requiredPort))
                            .toList()) {
                if (conflict.owners().stream().anyMatch(Owner::isBelay)) {
                    isAnyPortUsedByBelay = true;
                } else if (!conflict.owners().isEmpty() || !requiredPort.protocol().equals("udp")) {
                    // An ownerless UDP port is not reported, because it may belong to one of
                    // Belay's kernel tunnels.
                    findings.add(portInUseFinding(requiredPort, conflict.owners(), isRoot));
                }
            }
        }
        if (!findings.isEmpty()) {
            // The same process may listen on a port for both IPv4 and IPv6.
            return findings.stream().distinct().toList();
        }
        var portList =
                requiredPorts.stream()
                        .map(requiredPort -> Integer.toString(requiredPort.port()))
                        .collect(joining(", "));
        return List.of(
                Finding.good(
                        SUBJECT,
                        (isAnyPortUsedByBelay
                                        ? "The required ports are free or in use by Belay: %s."
                                        : "The required ports are free: %s.")
                                .formatted(portList)));
    }

    private static Finding portInUseFinding(
            RequiredPort requiredPort, List<Owner> owners, boolean isRoot) {
        var subject = "port " + requiredPort.port();
        if (owners.isEmpty() && !isRoot) {
            return Finding.unknown(
                    subject,
                    "In use by a process that you do not have permission to see.",
                    "Run as root.");
        }
        return Finding.bad(
                subject,
                owners.isEmpty()
                        ? "In use by an unknown process, possibly in a container."
                        : "In use by %s (process %d)."
                                .formatted(owners.getFirst().name(), owners.getFirst().pid()),
                "Stop that process, or set %s to another port%s."
                        .formatted(
                                requiredPort.settingKey(),
                                requiredPort.settingKey().startsWith("belay.http")
                                        ? ""
                                        : " (the same on all nodes)"));
    }
}

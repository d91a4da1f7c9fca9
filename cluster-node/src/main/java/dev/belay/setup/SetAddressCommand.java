package dev.belay.setup;

import dev.belay.config.HostAddress;
import dev.belay.config.NodeSettings;
import dev.belay.config.SavedMembers;
import dev.belay.model.ServerName;
import dev.belay.node.LocalTunnel;
import dev.belay.node.StoppedNode;
import dev.belay.setup.LocalHost.SetupException;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.function.Predicate;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/**
 * Implements {@code belay cluster set-address}, which changes only the saved member list. At its
 * next start, the node updates its tunnel from that list, and reports its address to the cluster
 * log.
 */
@Command(
        name = "set-address",
        description = {
            "Change the addresses of nodes on the cluster network.",
            "Run the same command as root on every node, while that node is stopped."
        })
public final class SetAddressCommand implements Callable<Integer> {
    @Spec private CommandSpec spec;
    @Mixin private final OfflineOptions options = new OfflineOptions();

    @Parameters(
            arity = "1..*",
            paramLabel = "<node>=<address>",
            description = "A node and its new address, such as bravo=10.0.1.12")
    private List<String> assignments = new ArrayList<>();

    private final Predicate<String> isLocalAddress;

    public SetAddressCommand() {
        this(LocalHost::isLocalAddress);
    }

    SetAddressCommand(Predicate<String> isLocalAddress) {
        this.isLocalAddress = isLocalAddress;
    }

    @Override
    public Integer call() throws InterruptedException {
        return LocalHost.runAndReportErrors(
                spec.commandLine().getErr(),
                () -> {
                    var settings = options.loadSettings();
                    var saved =
                            settings.savedMembers()
                                    .orElseThrow(() ->
                                            new SetupException(
                                                    "This cluster uses a static node list. Change the addresses in cluster.nodes in belay.conf on every node, and restart the nodes"));
                    var updated = saved.withAddresses(parseAssignments(settings));
                    requireDistinctAddresses(updated);
                    if (updated.nodes().equals(saved.nodes())) {
                        options.print("This node already uses these addresses.");
                    } else {
                        change(settings, saved, updated);
                    }
                    options.startNode();
                });
    }

    private Map<ServerName, String> parseAssignments(NodeSettings settings) throws IOException {
        var names =
                settings.nodeDirectory().nodes().stream().map(node -> node.name().value()).toList();
        var addresses = new HashMap<ServerName, String>();
        for (var assignment : assignments) {
            var parts = assignment.split("=", 2);
            if (parts.length != 2 || !names.contains(parts[0])) {
                throw new SetupException(
                        "Expected <node>=<address>, not '%s'. The nodes are %s"
                                .formatted(assignment, String.join(", ", names)));
            }
            var error = HostAddress.validateJoinAddress(parts[1]);
            if (error.isPresent()) {
                throw new SetupException(parts[0] + ": " + error.get());
            }
            if (!HostAddress.isIpv4(parts[1]) && LocalTunnel.isInUse(settings)) {
                throw new SetupException(
                        "Cluster traffic is encrypted, so %s needs an IPv4 address, not %s"
                                .formatted(parts[0], parts[1]));
            }
            if (addresses.put(new ServerName(parts[0]), HostAddress.withBrackets(parts[1]))
                    != null) {
                throw new SetupException(parts[0] + " is listed twice");
            }
        }
        return addresses;
    }

    /** If two nodes shared an address, the voter at that address could be counted twice. */
    private static void requireDistinctAddresses(SavedMembers members) {
        var owners = new HashMap<String, ServerName>();
        for (var node : members.nodes()) {
            var other =
                    owners.put(
                            LocalTunnel.resolveHost(node.address()).orElse(node.address()),
                            node.name());
            if (other != null) {
                throw new SetupException(
                        "%s and %s would both have the address %s"
                                .formatted(other, node.name(), node.address()));
            }
        }
    }

    private void change(NodeSettings settings, SavedMembers saved, SavedMembers updated)
            throws IOException {
        var ownAddress = updated.addressOf(saved.self()).orElseThrow();
        if (!isLocalAddress.test(ownAddress)) {
            throw new SetupException(
                    "%s is not assigned to this machine. Assign it first, or specify the right one: %s=<address>"
                            .formatted(ownAddress, saved.self()));
        }
        try (var node = StoppedNode.lock(settings)) {
            // VM processes listen on the address with which they were started.
            boolean mustStopVms =
                    !ownAddress.equals(settings.self().address()) && !node.activeVms().isEmpty();
            updated.nodes().stream()
                    .filter(member -> !saved.nodes().contains(member))
                    .forEach(member ->
                            options.print(
                                    "%s: %s -> %s"
                                            .formatted(
                                                    member.name(),
                                                    saved.addressOf(member.name()).orElseThrow(),
                                                    member.address())));
            options.print(
                    "Until all nodes have the same addresses, VMs may pause or fail over. All nodes need this release of Belay, and cannot be rolled back afterward.");
            if (mustStopVms) {
                options.print(RecoverCommand.STOP_WARNING);
            }
            options.confirm("Change these addresses?");
            if (mustStopVms) {
                options.print("Stopping the VMs on this server …");
                node.stopVms();
            }
            // Earlier releases would restore the addresses from the cluster log.
            node.requireThisRelease();
            updated.writeWithBackup(settings.dataDir());
        }
        options.print("Saved. Run the same command on every other node.");
    }
}

package dev.belay.decision.link;

import static java.util.stream.Collectors.toSet;

import dev.belay.decision.link.ClusterLinks.Link;
import dev.belay.decision.link.ClusterLinks.NodeAddress;
import dev.belay.decision.link.LinkReport.LinkPath;
import dev.belay.model.ServerName;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * Judges changes to the cluster's links by what the nodes report.
 *
 * @param reports from the nodes that are reachable
 */
public record LinkSurvey(
        ClusterLinks configured, List<ServerName> nodes, List<LinkReport> reports) {

    /** Omits paths to unreachable nodes, which say nothing about a link. */
    public List<LinkPath> paths() {
        var reachable = reports.stream().map(LinkReport::node).collect(toSet());
        return reports.stream()
                .flatMap(report -> report.paths().stream())
                .filter(path -> reachable.contains(path.to()))
                .filter(path ->
                        path.link().equals(ClusterLinks.MAIN)
                                || configured.link(path.link()).isPresent())
                .toList();
    }

    /**
     * Returns the link with the nodes' current addresses. An unreachable node keeps its address.
     */
    public Link linkFor(Subnet subnet, boolean preferred) {
        return new Link(
                subnet.toString(),
                preferred,
                nodes.stream()
                        .flatMap(node ->
                                addressIn(subnet, node)
                                        .map(address -> new NodeAddress(node, address))
                                        .stream())
                        .toList());
    }

    private Optional<String> addressIn(Subnet subnet, ServerName node) {
        return reports.stream()
                .filter(report -> report.node().equals(node.value()))
                .findFirst()
                .map(report -> report.nicIn(subnet).map(LinkReport.NicAddress::address))
                .orElseGet(() ->
                        configured.link(subnet.toString()).flatMap(link -> link.addressOf(node)));
    }

    public Optional<String> refusalToAdd(Link link) {
        return reports.stream()
                .flatMap(report -> conflictWithMainLink(report, link.network()).stream())
                .findFirst()
                .or(() -> configured.conflictWith(link.network()))
                .or(() -> unusableAddresses(link));
    }

    private static Optional<String> conflictWithMainLink(LinkReport report, Subnet subnet) {
        if (report.nodeAddress().isEmpty()) {
            return Optional.of(
                    "Redundant links need IPv4, but the address of %s is not IPv4. Use bonding instead."
                            .formatted(report.node()));
        }
        return Optional.of(
                        report.mainNic()
                                .map(LinkReport.NicAddress::network)
                                .orElse(Subnet.of(report.nodeAddress(), 32)))
                .filter(subnet::overlaps)
                .map(main ->
                        "%s overlaps %s, which is the main link of %s. Choose a separate subnet on another NIC."
                                .formatted(subnet, main, report.node()));
    }

    private static Optional<String> unusableAddresses(Link link) {
        var addresses = link.addresses();
        if (addresses.size() < 2) {
            return Optional.of(
                    "%s has an address in %s. Configure an address on at least two running nodes first."
                            .formatted(
                                    addresses.isEmpty()
                                            ? "No node"
                                            : "Only " + addresses.getFirst().node(),
                                    link.subnet()));
        }
        var owners = new HashMap<String, ServerName>();
        for (var entry : addresses) {
            var owner = owners.put(entry.address(), entry.node());
            if (owner != null) {
                return Optional.of(
                        "%s and %s both have the address %s. Give each node its own."
                                .formatted(owner, entry.node(), entry.address()));
            }
        }
        return Optional.empty();
    }

    public List<String> warningsFor(Link link, boolean isEncrypted, Set<String> guestBridges) {
        var warnings = new ArrayList<String>();
        var missing =
                nodes.stream()
                        .filter(node -> link.addressOf(node).isEmpty())
                        .map(ServerName::value)
                        .toList();
        if (!missing.isEmpty()) {
            warnings.add(
                    "This link does not reach %s. A node starts to use it once it has an address in %s."
                            .formatted(String.join(", ", missing), link.subnet()));
        }
        for (var report : reports) {
            report.nicIn(link.network())
                    .map(LinkReport.NicAddress::device)
                    .filter(device ->
                            report.mainNic()
                                    .filter(main -> main.device().equals(device))
                                    .isPresent())
                    .ifPresent(device ->
                            warnings.add(
                                    "On %s, this link and the main link both use %s, so they fail together. Use another NIC."
                                            .formatted(report.node(), device)));
        }
        if (reports.stream()
                        .flatMap(report -> report.nicIn(link.network()).stream())
                        .map(LinkReport.NicAddress::mtu)
                        .distinct()
                        .count()
                > 1) {
            warnings.add(
                    "The nodes have different MTUs on this link, so it will count as down. Set the same MTU on all.");
        }
        if (!isEncrypted) {
            boolean hasGuests =
                    reports.stream()
                            .flatMap(report -> report.nicIn(link.network()).stream())
                            .anyMatch(nic -> guestBridges.contains(nic.device()));
            warnings.add(
                    "Disks and memory cross this link unencrypted%s: belay cluster encrypt"
                            .formatted(
                                    hasGuests
                                            ? ", and VMs and their clients are on the same network. Run"
                                            : ". Keep it private, or run"));
        }
        return warnings;
    }

    /** Returns whether some paths lack a result, as they do for a few seconds after a change. */
    public boolean isStillProbing() {
        return paths().stream()
                .collect(Collectors.groupingBy(path -> List.of(path.pair(), path.link())))
                .values()
                .stream()
                .anyMatch(directions ->
                        directions.size() < 2
                                || directions.stream()
                                        .anyMatch(
                                                path -> path.state() == LinkReport.State.UNKNOWN));
    }

    public Optional<String> refusalToRemove(String link) {
        if (link.equals(ClusterLinks.MAIN)
                || reports.stream()
                        .flatMap(report -> report.mainNic().stream())
                        .anyMatch(nic ->
                                nic.network().toString().equals(link)
                                        && configured.link(link).isEmpty())) {
            return Optional.of(
                    "The main link cannot be removed, because it has the nodes' addresses. To move it to another network, use: belay cluster set-address");
        }
        var removed = configured.link(link).orElse(null);
        if (removed == null) {
            return Optional.of("The cluster has no link %s.".formatted(link));
        }
        var ends =
                nodes.stream()
                        .filter(node -> removed.addressOf(node).isPresent())
                        .map(ServerName::value)
                        .sorted()
                        .toList();
        return ends.stream()
                .filter(node -> reports.stream().noneMatch(report -> report.node().equals(node)))
                .findFirst()
                .map(node ->
                        "%s does not respond, so it is unknown whether it needs this link. Start that node, or remove it from the cluster first."
                                .formatted(node))
                .or(() -> dependentPair(link, ends));
    }

    private Optional<String> dependentPair(String link, List<String> ends) {
        var pathsByPair = paths().stream().collect(Collectors.groupingBy(LinkPath::pair));
        return ends.stream()
                .flatMap(node ->
                        ends.stream()
                                .filter(peer -> node.compareTo(peer) < 0)
                                .map(peer -> LinkPath.pair(node, peer)))
                .filter(pair -> mayDependOn(link, pathsByPair.getOrDefault(pair, List.of())))
                .findFirst()
                .map(pair ->
                        "%s %s the last working link between %s. Repair or add another link first."
                                .formatted(link, isStillProbing() ? "may be" : "is", pair));
    }

    /**
     * Two nodes without probes on the link do not use it, so that a link whose prober cannot start
     * can be removed. Otherwise, another link must be up in both directions.
     */
    private static boolean mayDependOn(String link, List<LinkPath> paths) {
        var workingDirections =
                paths.stream()
                        .filter(path ->
                                !path.link().equals(link) && path.state() == LinkReport.State.UP)
                        .collect(Collectors.groupingBy(LinkPath::link, Collectors.counting()));
        return !workingDirections.containsValue(2L)
                && paths.stream()
                        .anyMatch(path ->
                                path.link().equals(link) && path.state() != LinkReport.State.DOWN);
    }
}

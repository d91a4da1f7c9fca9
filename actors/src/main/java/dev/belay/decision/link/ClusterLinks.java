package dev.belay.decision.link;

import dev.belay.decision.Decision;
import dev.belay.model.JournalEvent;
import dev.belay.model.ServerName;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * The networks that can carry cluster traffic in addition to the main link, which is the network of
 * the nodes' own addresses.
 *
 * @param links in the order in which they were added
 */
public record ClusterLinks(List<Link> links) {
    public static final ClusterLinks NONE = new ClusterLinks(List.of());

    /** The name of the main link. Other links are named by their subnet. */
    public static final String MAIN = "main";

    static final int MAX_ADDED_LINKS = 3;

    public ClusterLinks {
        links = List.copyOf(links);
    }

    public record NodeAddress(ServerName node, String address) {}

    /**
     * An added link.
     *
     * @param preferred whether it is used while the main link works too
     */
    public record Link(String subnet, boolean preferred, List<NodeAddress> addresses) {
        public Link {
            addresses = List.copyOf(addresses);
        }

        public Subnet network() {
            return Subnet.parse(subnet).orElseThrow();
        }

        public Optional<String> addressOf(ServerName node) {
            return addresses.stream()
                    .filter(entry -> entry.node().equals(node))
                    .map(NodeAddress::address)
                    .findFirst();
        }

        public boolean connects(ServerName node, ServerName peer) {
            return addressOf(node).isPresent() && addressOf(peer).isPresent();
        }
    }

    public sealed interface Input {}

    /** Adds a link, or replaces the one with the same subnet. */
    public record AddLink(Link link) implements Input {}

    /**
     * Removes a link.
     *
     * @param basis the links against which the removal was checked. If another was removed since,
     *     this one may be needed.
     */
    public record RemoveLink(String subnet, ClusterLinks basis) implements Input {}

    /**
     * A node has a new address on a link. A lost address is not reported, because that is a fault.
     */
    public record ReportLinkAddress(String subnet, NodeAddress address) implements Input {}

    public sealed interface Event extends JournalEvent {}

    public record LinkSaved(Instant at, Link link) implements Event {}

    public record LinkRemoved(Instant at, String subnet) implements Event {}

    public Optional<Link> link(String subnet) {
        return links.stream().filter(link -> link.subnet().equals(subnet)).findFirst();
    }

    /** Returns the names of the links between two nodes, in order of preference. */
    public List<String> between(ServerName node, ServerName peer) {
        var names = new ArrayList<>(List.of(MAIN));
        for (var link : links) {
            if (link.connects(node, peer)) {
                names.add(link.preferred() ? 0 : names.size(), link.subnet());
            }
        }
        return names;
    }

    public List<String> addressesOf(ServerName node) {
        return links.stream().flatMap(link -> link.addressOf(node).stream()).toList();
    }

    public Decision<Event, Void> decide(Instant at, Input input) {
        return switch (input) {
            case AddLink(var link) -> save(at, link);
            case RemoveLink(var subnet, _) when link(subnet).isEmpty() ->
                    new Decision.Ignored<>("no such link");
            case RemoveLink(var subnet, var basis) ->
                    basis.equals(this)
                            ? Decision.accepted(new LinkRemoved(at, subnet))
                            : Decision.conflict("The links have changed meanwhile. Try again.");
            case ReportLinkAddress(var subnet, var reported) ->
                    link(subnet)
                            .filter(link -> !link.addresses().contains(reported))
                            .map(link -> save(at, withAddress(link, reported)))
                            .orElse(new Decision.Ignored<>("no change"));
        };
    }

    private static Link withAddress(Link link, NodeAddress reported) {
        var others =
                link.addresses().stream().filter(entry -> !entry.node().equals(reported.node()));
        return new Link(
                link.subnet(),
                link.preferred(),
                Stream.concat(others, Stream.of(reported)).toList());
    }

    private Decision<Event, Void> save(Instant at, Link link) {
        if (links.contains(link)) {
            return new Decision.Ignored<>("no change");
        }
        return conflictWith(link.network())
                .<Decision<Event, Void>>map(Decision::conflict)
                .orElseGet(() -> Decision.accepted(new LinkSaved(at, link)));
    }

    Optional<String> conflictWith(Subnet subnet) {
        var others = linksExcept(subnet.toString());
        return others.stream()
                .filter(other -> other.network().overlaps(subnet))
                .findFirst()
                .map(other ->
                        "%s overlaps the link %s. Choose a separate subnet, or remove that link first."
                                .formatted(subnet, other.subnet()))
                .or(() ->
                        others.size() < MAX_ADDED_LINKS
                                ? Optional.empty()
                                : Optional.of(
                                        "A cluster can have at most %d links besides the main link. Remove one first."
                                                .formatted(MAX_ADDED_LINKS)));
    }

    public ClusterLinks apply(Event event) {
        return new ClusterLinks(
                switch (event) {
                    case LinkSaved(_, var saved) when link(saved.subnet()).isPresent() ->
                            links.stream()
                                    .map(link ->
                                            link.subnet().equals(saved.subnet()) ? saved : link)
                                    .toList();
                    case LinkSaved(_, var saved) ->
                            Stream.concat(links.stream(), Stream.of(saved)).toList();
                    case LinkRemoved(_, var subnet) -> linksExcept(subnet);
                });
    }

    private List<Link> linksExcept(String subnet) {
        return links.stream().filter(link -> !link.subnet().equals(subnet)).toList();
    }
}

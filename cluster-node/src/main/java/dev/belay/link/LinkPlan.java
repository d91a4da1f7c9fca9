package dev.belay.link;

import dev.belay.decision.link.ClusterLinks;
import dev.belay.model.ServerName;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * The paths that a node probes.
 *
 * @param routes grouped by peer, in order of preference. A peer with only the main link has none.
 */
record LinkPlan(String ownAddress, List<PeerRoute> routes) {
    static final LinkPlan NONE = new LinkPlan("", List.of());

    /**
     * One way to reach a peer.
     *
     * @param via the peer's address on the link
     */
    record PeerRoute(ServerName peer, String peerAddress, String link, String via) {}

    static LinkPlan of(ClusterLinks links, ServerName self, Map<ServerName, String> nodeAddresses) {
        var routes = new ArrayList<PeerRoute>();
        nodeAddresses.forEach((peer, address) -> {
            // After a change of addresses, an added link may be the main link.
            var shared =
                    links.between(self, peer).stream()
                            .filter(name ->
                                    links.link(name)
                                            .filter(link -> link.network().contains(address))
                                            .isEmpty())
                            .toList();
            if (!peer.equals(self) && shared.size() > 1) {
                for (var name : shared) {
                    routes.add(
                            new PeerRoute(
                                    peer,
                                    address,
                                    name,
                                    links.link(name)
                                            .flatMap(link -> link.addressOf(peer))
                                            .orElse(address)));
                }
            }
        });
        routes.sort(Comparator.comparing(route -> route.peer().value()));
        var ownAddress = nodeAddresses.get(self);
        return ownAddress == null || routes.isEmpty()
                ? NONE
                : new LinkPlan(ownAddress, List.copyOf(routes));
    }

    Optional<PeerRoute> route(String peerAddress, String via) {
        return routes.stream()
                .filter(route -> route.peerAddress().equals(peerAddress) && route.via().equals(via))
                .findFirst();
    }

    List<String> proberArguments() {
        var viasByPeer = new LinkedHashMap<String, String>();
        routes.forEach(route ->
                viasByPeer.merge(
                        route.peerAddress(), route.via(), (first, next) -> first + "," + next));
        return Stream.concat(
                        Stream.of(ownAddress),
                        viasByPeer.entrySet().stream()
                                .map(peer -> peer.getKey() + "=" + peer.getValue()))
                .toList();
    }
}

package dev.belay.decision.link;

import java.util.List;
import java.util.Optional;

/**
 * What one node knows about its links.
 *
 * @param nodeAddress its IPv4 address on the main link; empty if it has none
 * @param problem why its links may not work; otherwise empty
 */
public record LinkReport(
        String node,
        String nodeAddress,
        List<NicAddress> nics,
        List<LinkPath> paths,
        String problem) {
    public LinkReport {
        nics = List.copyOf(nics);
        paths = List.copyOf(paths);
    }

    public record NicAddress(String device, String address, int prefixLength, int mtu) {
        public Subnet network() {
            return Subnet.of(address, prefixLength);
        }
    }

    public enum State {
        UP,
        LOSSY,
        DOWN,
        /** Probing has only just begun. */
        UNKNOWN
    }

    /** The way from one node to another over one link. */
    public record LinkPath(
            String from,
            String to,
            String link,
            State state,
            boolean inUse,
            int lossPercent,
            int roundTripMicros) {
        boolean isFaulty() {
            return state == State.DOWN || state == State.LOSSY;
        }

        /** Returns the same text for both directions. */
        String pair() {
            return pair(from, to);
        }

        static String pair(String from, String to) {
            return from.compareTo(to) < 0 ? from + " and " + to : to + " and " + from;
        }
    }

    /** Returns the report without the values that change all the time. */
    public LinkReport withoutMeasurements() {
        return new LinkReport(
                node,
                nodeAddress,
                nics,
                paths.stream()
                        .map(path ->
                                new LinkPath(
                                        path.from(),
                                        path.to(),
                                        path.link(),
                                        path.state(),
                                        path.inUse(),
                                        0,
                                        0))
                        .toList(),
                problem);
    }

    public Optional<NicAddress> nicIn(Subnet subnet) {
        return nics.stream().filter(nic -> subnet.contains(nic.address())).findFirst();
    }

    Optional<NicAddress> mainNic() {
        return nics.stream().filter(nic -> nic.address().equals(nodeAddress)).findFirst();
    }
}

package dev.belay.tunnel;

import dev.belay.decision.encryption.EncryptionState;
import dev.belay.decision.encryption.EncryptionState.NodeKey;
import dev.belay.model.ServerName;
import dev.belay.os.DurableFile;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * With whom a node has the tunnel. It is kept in a file, as a node needs it before it hears of the
 * journal: a line for each other node, and one when the ports are closed.
 *
 * @param version how many events of the journal it comes from: of two the one with more is newer
 * @param portsClosed whether Belay's ports answer nobody outside of the tunnel
 */
public record TunnelPlan(long version, List<TunnelPeer> peers, boolean portsClosed) {
    public static final TunnelPlan NONE = new TunnelPlan(0, List.of(), false);

    /**
     * What the first node of a new cluster begins with: it wants encryption, and hears all until
     * the journal has that. Who joins before would not know it.
     */
    public static final TunnelPlan BOOTSTRAP = new TunnelPlan(0, List.of(), true);

    /** What a node has whose file is damaged: any word of the journal is newer than that. */
    static final TunnelPlan UNKNOWN = new TunnelPlan(-1, List.of(), true);

    private static final Comparator<TunnelPeer> BY_NAME = Comparator.comparing(TunnelPeer::name);

    private static final String VERSION_PREFIX = "changes ";
    private static final String PORTS_CLOSED_LINE = "closed";
    private static final String SEND_ENCRYPTED_TOKEN = "speaks";
    private static final String RECEIVE_ONLY_TOKEN = "hears";
    private static final int FIELD_COUNT = 4;
    private static final int FIELD_COUNT_WITH_NEXT_KEY = 5;
    private static final int MAX_PEERS = 1000;

    public TunnelPlan {
        peers = List.copyOf(peers);
    }

    /**
     * What follows for a node from what the journal has.
     *
     * <p>Towards encryption it first hears the others by the tunnel, then speaks so to each that
     * has answered, and closes its ports last. On the way back it opens them first, and speaks
     * readably only when nobody's are closed.
     *
     * @param otherNodes those nodes of the cluster that this one talks to
     * @param reachableKeys the keys of those that have answered by the tunnel
     */
    TunnelPlan advance(
            EncryptionState clusterState, Collection<ServerName> otherNodes, Collection<String> reachableKeys) {
        var keys = clusterState.keys().stream().filter(key -> otherNodes.contains(key.node())).toList();
        if (clusterState.enabled()) {
            // Who has not told its key yet keeps the one that this node was given with the others.
            var unpublishedPeers =
                    peers.stream()
                            .filter(peer -> otherNodes.contains(new ServerName(peer.name())))
                            .filter(peer -> clusterState.keyOf(new ServerName(peer.name())).isEmpty());
            var publishedPeers =
                    keys.stream()
                            .map(key ->
                                    toPeer(
                                            key,
                                            clusterState.plaintextClosed()
                                                    || sendsEncryptedTo(key)
                                                    || reachableKeys.contains(key.key())));
            return new TunnelPlan(
                    clusterState.version(),
                    Stream.concat(publishedPeers, unpublishedPeers).sorted(BY_NAME).toList(),
                    (portsClosed && !isBootstrap()) || clusterState.plaintextClosed());
        }
        boolean isTunnelUnused =
                peers.stream().noneMatch(TunnelPeer::sendEncrypted)
                        && keys.stream().noneMatch(key -> key.sendsEncrypted() || key.plaintextClosed());
        boolean anyPortsClosed = keys.stream().anyMatch(NodeKey::plaintextClosed);
        return new TunnelPlan(
                clusterState.version(),
                isTunnelUnused
                        ? List.of()
                        : keys.stream()
                                .map(key -> toPeer(key, anyPortsClosed && sendsEncryptedTo(key)))
                                .sorted(BY_NAME)
                                .toList(),
                false);
    }

    /**
     * The names of those peers that the cluster has removed. One whose address another node has is
     * not among them: it is gone for certain, and would get what is meant for that node.
     *
     * @param nodes all of the cluster
     */
    Set<ServerName> removedPeers(EncryptionState clusterState, Collection<ServerName> nodes) {
        var addressesInUse =
                clusterState.keys().stream()
                        .filter(key -> nodes.contains(key.node()))
                        .map(NodeKey::address)
                        .collect(Collectors.toSet());
        return peers.stream()
                .filter(peer -> !addressesInUse.contains(peer.address()))
                .map(peer -> new ServerName(peer.name()))
                .filter(node -> !nodes.contains(node))
                .collect(Collectors.toUnmodifiableSet());
    }

    boolean isBootstrap() {
        return equals(BOOTSTRAP);
    }

    private TunnelPeer toPeer(NodeKey nodeKey, boolean sendEncrypted) {
        var peer =
                new TunnelPeer(
                        nodeKey.node().value(), nodeKey.address(), nodeKey.key(), sendEncrypted, nodeKey.nextKey());
        // Whoever has been heard by its next key has no other one any more, and tells that soon.
        return peers.stream()
                        .anyMatch(existing ->
                                existing.name().equals(peer.name())
                                        && nodeKey.nextKey().equals(Optional.of(existing.key())))
                ? peer.withRotatedKey()
                : peer;
    }

    /**
     * What follows when some have been heard by their next keys.
     *
     * @param rotatedKeys these keys
     */
    TunnelPlan withRotatedKeys(Collection<String> rotatedKeys) {
        return new TunnelPlan(
                version,
                peers.stream()
                        .map(peer ->
                                peer.nextKey().filter(rotatedKeys::contains).isPresent()
                                        ? peer.withRotatedKey()
                                        : peer)
                        .toList(),
                portsClosed);
    }

    private boolean sendsEncryptedTo(NodeKey nodeKey) {
        return peers.stream()
                .anyMatch(peer -> peer.sendEncrypted() && peer.name().equals(nodeKey.node().value()));
    }

    public static TunnelPlan read(Path file) throws IOException {
        if (!Files.exists(file)) {
            return NONE;
        }
        var peers = new ArrayList<TunnelPeer>();
        long version = 0;
        var portsClosed = false;
        for (var line : Files.readAllLines(file)) {
            var fields = line.strip().split("\\s+");
            if (line.isBlank() || line.startsWith("#")) {
                continue;
            }
            if (line.matches(VERSION_PREFIX + "\\d{1,18}")) {
                version = Long.parseLong(line.substring(VERSION_PREFIX.length()));
            } else if (line.equals(PORTS_CLOSED_LINE)) {
                portsClosed = true;
            } else if ((fields.length == FIELD_COUNT || fields.length == FIELD_COUNT_WITH_NEXT_KEY)
                    && TunnelKey.isValidKey(fields[2])
                    && TunnelKey.isValidKey(fields[fields.length == FIELD_COUNT ? 2 : FIELD_COUNT])
                    && peers.size() < MAX_PEERS) {
                peers.add(
                        new TunnelPeer(
                                fields[0],
                                fields[1],
                                fields[2],
                                fields[3].equals(SEND_ENCRYPTED_TOKEN),
                                Stream.of(fields).skip(FIELD_COUNT).findFirst()));
            } else {
                throw new IOException(
                        "%s contains an invalid line; each peer needs a name, address, key, and '%s' or '%s'"
                                .formatted(file, SEND_ENCRYPTED_TOKEN, RECEIVE_ONLY_TOKEN));
            }
        }
        return new TunnelPlan(version, peers, portsClosed);
    }

    /** Whole or not at all, and on the disk when it returns. */
    public void write(Path file) throws IOException {
        var lines =
                peers.stream()
                        .map(peer ->
                                "%s %s %s %s%s\n"
                                        .formatted(
                                                peer.name(),
                                                peer.address(),
                                                peer.key(),
                                                peer.sendEncrypted() ? SEND_ENCRYPTED_TOKEN : RECEIVE_ONLY_TOKEN,
                                                peer.nextKey().map(nextKey -> " " + nextKey).orElse("")))
                        .collect(Collectors.joining());
        DurableFile.write(
                file,
                "# Generated by Belay: this node's encrypted tunnel peers.\n"
                        + "%s%d\n".formatted(VERSION_PREFIX, version)
                        + (portsClosed ? PORTS_CLOSED_LINE + "\n" : "")
                        + lines);
    }
}

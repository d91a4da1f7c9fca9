package dev.belay.tunnel;

import static java.util.stream.Collectors.joining;
import static java.util.stream.Collectors.toSet;
import static java.util.stream.Collectors.toUnmodifiableSet;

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
import java.util.stream.Stream;

/**
 * The desired state of a node's WireGuard tunnel, derived from the journal (the replicated cluster
 * log). The plan is saved in a file, because a node needs the tunnel before it can read the
 * journal.
 *
 * @param version the number of journal events that the plan reflects; higher is newer
 * @param portsClosed whether Belay's ports reject traffic from outside the tunnel
 */
public record TunnelPlan(long version, List<TunnelPeer> peers, boolean portsClosed) {
    public static final TunnelPlan NONE = new TunnelPlan(0, List.of(), false);

    /**
     * The initial plan of the first node of a new encrypted cluster. In this plan, {@code
     * portsClosed} only records the intent to encrypt. The ports actually stay open until the
     * journal enables encryption, because a node that joins before then would not use the tunnel.
     */
    public static final TunnelPlan BOOTSTRAP = new TunnelPlan(0, List.of(), true);

    /**
     * The plan that is used when the file is corrupt. Its version is lower than any version in the
     * journal.
     */
    static final TunnelPlan UNKNOWN = new TunnelPlan(-1, List.of(), true);

    private static final Comparator<TunnelPeer> BY_NAME = Comparator.comparing(TunnelPeer::name);

    private static final String VERSION_PREFIX = "changes ";
    private static final String PORTS_CLOSED_LINE = "closed";

    /**
     * In the saved plan, "speaks" marks a peer with which this node uses the tunnel in both
     * directions. "hears" marks a peer from which it only receives through the tunnel.
     */
    private static final String SEND_ENCRYPTED_TOKEN = "speaks";

    private static final String RECEIVE_ONLY_TOKEN = "hears";
    private static final int FIELD_COUNT = 4;
    private static final int FIELD_COUNT_WITH_NEXT_KEY = 5;
    private static final int MAX_PEERS = 1000;

    public TunnelPlan {
        peers = List.copyOf(peers);
    }

    /**
     * Returns the next plan on the way to the cluster's encryption state.
     *
     * <p>To enable encryption, a node first accepts tunnel traffic. It then sends through the
     * tunnel to each peer that has responded, and finally closes its ports.
     *
     * <p>To disable encryption, a node first opens its ports. It sends plaintext only once the
     * ports of all nodes are open.
     *
     * @param otherNodes the nodes with which this node communicates
     * @param reachableKeys the keys of the peers that have responded through the tunnel
     */
    TunnelPlan nextPlan(
            EncryptionState encryption,
            Collection<ServerName> otherNodes,
            Collection<String> reachableKeys) {
        var nodeKeys =
                encryption.keys().stream()
                        .filter(nodeKey -> otherNodes.contains(nodeKey.node()))
                        .toList();
        if (encryption.enabled()) {
            // A peer that has not published its key in the journal yet keeps its existing entry.
            var unpublishedPeers =
                    peers.stream()
                            .filter(peer -> otherNodes.contains(new ServerName(peer.name())))
                            .filter(peer ->
                                    encryption.keyOf(new ServerName(peer.name())).isEmpty());
            var publishedPeers =
                    nodeKeys.stream()
                            .map(nodeKey ->
                                    toPeer(
                                            nodeKey,
                                            encryption.mayClosePlaintextPorts()
                                                    || sendsEncryptedTo(nodeKey)
                                                    || reachableKeys.contains(nodeKey.key())));
            return new TunnelPlan(
                    encryption.version(),
                    Stream.concat(publishedPeers, unpublishedPeers).sorted(BY_NAME).toList(),
                    (portsClosed && !isBootstrap()) || encryption.mayClosePlaintextPorts());
        }
        boolean isTunnelUnused =
                peers.stream().noneMatch(TunnelPeer::requiresEncryption)
                        && nodeKeys.stream()
                                .noneMatch(nodeKey ->
                                        nodeKey.sendsEncrypted() || nodeKey.portsClosed());
        boolean anyPortsClosed = nodeKeys.stream().anyMatch(NodeKey::portsClosed);
        return new TunnelPlan(
                encryption.version(),
                isTunnelUnused
                        ? List.of()
                        : nodeKeys.stream()
                                .map(nodeKey ->
                                        toPeer(
                                                nodeKey,
                                                anyPortsClosed && sendsEncryptedTo(nodeKey)))
                                .sorted(BY_NAME)
                                .toList(),
                false);
    }

    /**
     * Returns the peers that are no longer cluster members but may stay in the tunnel for a while.
     * A peer whose address was reassigned to a member is omitted, because keeping it would
     * misdirect that member's traffic.
     */
    Set<ServerName> removedPeers(EncryptionState encryption, Collection<ServerName> members) {
        var addressesInUse =
                encryption.keys().stream()
                        .filter(nodeKey -> members.contains(nodeKey.node()))
                        .map(NodeKey::address)
                        .collect(toSet());
        return peers.stream()
                .filter(peer -> !addressesInUse.contains(peer.address()))
                .map(peer -> new ServerName(peer.name()))
                .filter(node -> !members.contains(node))
                .collect(toUnmodifiableSet());
    }

    boolean isBootstrap() {
        return equals(BOOTSTRAP);
    }

    private TunnelPeer toPeer(NodeKey nodeKey, boolean requiresEncryption) {
        var peer =
                new TunnelPeer(
                        nodeKey.node().value(),
                        nodeKey.address(),
                        nodeKey.key(),
                        requiresEncryption,
                        nodeKey.nextKey());
        // During key rotation, a peer that has used its next key has discarded the old one, even if
        // the journal does not show that yet.
        return peers.stream()
                        .anyMatch(existing ->
                                existing.name().equals(peer.name())
                                        && nodeKey.nextKey().equals(Optional.of(existing.key())))
                ? peer.withRotatedKey()
                : peer;
    }

    /**
     * Returns a plan in which each peer whose next key is in {@code rotatedKeys} has switched to
     * that key.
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
                .anyMatch(peer ->
                        peer.requiresEncryption() && peer.name().equals(nodeKey.node().value()));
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

    /** Writes the plan atomically and durably. */
    public void write(Path file) throws IOException {
        var lines =
                peers.stream()
                        .map(peer ->
                                "%s %s %s %s%s\n"
                                        .formatted(
                                                peer.name(),
                                                peer.address(),
                                                peer.key(),
                                                peer.requiresEncryption()
                                                        ? SEND_ENCRYPTED_TOKEN
                                                        : RECEIVE_ONLY_TOKEN,
                                                peer.nextKey()
                                                        .map(nextKey -> " " + nextKey)
                                                        .orElse("")))
                        .collect(joining());
        DurableFile.write(
                file,
                "# Generated by Belay: this node's encrypted tunnel peers.\n"
                        + "%s%d\n".formatted(VERSION_PREFIX, version)
                        + (portsClosed ? PORTS_CLOSED_LINE + "\n" : "")
                        + lines);
    }
}

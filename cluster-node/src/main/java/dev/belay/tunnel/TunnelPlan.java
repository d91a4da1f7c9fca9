package dev.belay.tunnel;

import dev.belay.decision.encryption.Encryption;
import dev.belay.decision.encryption.Encryption.NodeKey;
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
 * @param changes how many events of the journal it comes from: of two the one with more is newer
 * @param closed whether Belay's ports answer nobody outside of the tunnel
 */
public record TunnelPlan(long changes, List<TunnelPeer> peers, boolean closed) {
    public static final TunnelPlan NONE = new TunnelPlan(0, List.of(), false);

    /**
     * What the first node of a new cluster begins with: it wants encryption, and hears all until
     * the journal has that. Who joins before would not know it.
     */
    public static final TunnelPlan OF_A_FOUNDER = new TunnelPlan(0, List.of(), true);

    /** What a node has whose file is damaged: any word of the journal is newer than that. */
    static final TunnelPlan UNKNOWN = new TunnelPlan(-1, List.of(), true);

    private static final Comparator<TunnelPeer> BY_NAME = Comparator.comparing(TunnelPeer::name);

    private static final String CHANGES = "changes ";
    private static final String CLOSED = "closed";
    private static final String SPEAKS = "speaks";
    private static final String HEARS = "hears";
    private static final int WORDS = 4;
    private static final int WORDS_AND_NEXT = 5;
    private static final int MOST_PEERS = 1000;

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
     * @param others those nodes of the cluster that this one talks to
     * @param answered the keys of those that have answered by the tunnel
     */
    TunnelPlan following(
            Encryption journal, Collection<ServerName> others, Collection<String> answered) {
        var keys = journal.keys().stream().filter(key -> others.contains(key.node())).toList();
        if (journal.wanted()) {
            // Who has not told its key yet keeps the one that this node was given with the others.
            var untold =
                    peers.stream()
                            .filter(peer -> others.contains(new ServerName(peer.name())))
                            .filter(peer -> journal.of(new ServerName(peer.name())).isEmpty());
            var told =
                    keys.stream()
                            .map(key ->
                                    peer(
                                            key,
                                            journal.closed()
                                                    || speaksTo(key)
                                                    || answered.contains(key.key())));
            return new TunnelPlan(
                    journal.changes(),
                    Stream.concat(told, untold).sorted(BY_NAME).toList(),
                    (closed && !isOfAFounder()) || journal.closed());
        }
        boolean isOver =
                peers.stream().noneMatch(TunnelPeer::speaks)
                        && keys.stream().noneMatch(key -> key.speaks() || key.closed());
        boolean someoneIsClosed = keys.stream().anyMatch(NodeKey::closed);
        return new TunnelPlan(
                journal.changes(),
                isOver
                        ? List.of()
                        : keys.stream()
                                .map(key -> peer(key, someoneIsClosed && speaksTo(key)))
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
    Set<ServerName> removed(Encryption journal, Collection<ServerName> nodes) {
        var taken =
                journal.keys().stream()
                        .filter(key -> nodes.contains(key.node()))
                        .map(NodeKey::address)
                        .collect(Collectors.toSet());
        return peers.stream()
                .filter(peer -> !taken.contains(peer.address()))
                .map(peer -> new ServerName(peer.name()))
                .filter(node -> !nodes.contains(node))
                .collect(Collectors.toUnmodifiableSet());
    }

    boolean isOfAFounder() {
        return equals(OF_A_FOUNDER);
    }

    private TunnelPeer peer(NodeKey told, boolean speaks) {
        var peer =
                new TunnelPeer(
                        told.node().value(), told.address(), told.key(), speaks, told.next());
        // Whoever has been heard by its next key has no other one any more, and tells that soon.
        return peers.stream()
                        .anyMatch(one ->
                                one.name().equals(peer.name())
                                        && told.next().equals(Optional.of(one.key())))
                ? peer.renewed()
                : peer;
    }

    /**
     * What follows when some have been heard by their next keys.
     *
     * @param heard these keys
     */
    TunnelPlan renewed(Collection<String> heard) {
        return new TunnelPlan(
                changes,
                peers.stream()
                        .map(peer ->
                                peer.next().filter(heard::contains).isPresent()
                                        ? peer.renewed()
                                        : peer)
                        .toList(),
                closed);
    }

    private boolean speaksTo(NodeKey other) {
        return peers.stream()
                .anyMatch(peer -> peer.speaks() && peer.name().equals(other.node().value()));
    }

    public static TunnelPlan read(Path file) throws IOException {
        if (!Files.exists(file)) {
            return NONE;
        }
        var peers = new ArrayList<TunnelPeer>();
        long changes = 0;
        var closed = false;
        for (var line : Files.readAllLines(file)) {
            var words = line.strip().split("\\s+");
            if (line.isBlank() || line.startsWith("#")) {
                continue;
            }
            if (line.matches(CHANGES + "\\d{1,18}")) {
                changes = Long.parseLong(line.substring(CHANGES.length()));
            } else if (line.equals(CLOSED)) {
                closed = true;
            } else if ((words.length == WORDS || words.length == WORDS_AND_NEXT)
                    && TunnelKey.isKey(words[2])
                    && TunnelKey.isKey(words[words.length == WORDS ? 2 : WORDS])
                    && peers.size() < MOST_PEERS) {
                peers.add(
                        new TunnelPeer(
                                words[0],
                                words[1],
                                words[2],
                                words[3].equals(SPEAKS),
                                Stream.of(words).skip(WORDS).findFirst()));
            } else {
                throw new IOException(
                        "%s contains an invalid line; each peer needs a name, address, key, and '%s' or '%s'"
                                .formatted(file, SPEAKS, HEARS));
            }
        }
        return new TunnelPlan(changes, peers, closed);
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
                                                peer.speaks() ? SPEAKS : HEARS,
                                                peer.next().map(next -> " " + next).orElse("")))
                        .collect(Collectors.joining());
        DurableFile.write(
                file,
                "# Generated by Belay: this node's encrypted tunnel peers.\n"
                        + "%s%d\n".formatted(CHANGES, changes)
                        + (closed ? CLOSED + "\n" : "")
                        + lines);
    }
}

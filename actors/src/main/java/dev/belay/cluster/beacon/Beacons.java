package dev.belay.cluster.beacon;

import static dev.belay.cluster.beacon.Contact.SILENT_AFTER_MISSED;

import dev.belay.cluster.NodeDirectory;
import dev.belay.cluster.PeerHints;
import dev.belay.model.ServerName;
import dev.belay.os.Await;
import dev.belay.os.Threads;
import dev.belay.os.TimeMark;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.net.StandardSocketOptions;
import java.nio.ByteBuffer;
import java.nio.channels.DatagramChannel;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.apache.pekko.cluster.UniqueAddress;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Exchanges a {@link Beacon} with every other node five times a second, over UDP. One thread reads
 * and sends them all in a single wakeup, so that twenty nodes cost little more than three.
 *
 * <p>Beacons only save work (safety rule 42). Without them, as with a closed port, each caller
 * probes or polls over TCP.
 */
public final class Beacons implements PeerHints, AutoCloseable {
    public static final Duration INTERVAL = Duration.ofMillis(200);

    private static final Logger LOG = LoggerFactory.getLogger(Beacons.class);

    /** Keeps a flood of datagrams from delaying the tick. */
    private static final int MAX_DATAGRAMS_PER_TICK = 4096;

    /** Datagrams for dead nodes occupy the send buffer while the kernel waits for ARP replies. */
    private static final int SOCKET_BUFFER_BYTES = 1 << 20;

    private static final int RESOLVE_EVERY_TICKS = 150;
    private static final int FORGET_AFTER_MISSED = 25;

    private final NodeDirectory nodes;
    private final int port;
    private final long session = new SecureRandom().nextLong();
    private final Map<ServerName, Contact> contacts = new ConcurrentHashMap<>();
    private final List<Runnable> listeners = new CopyOnWriteArrayList<>();
    private volatile Map<SocketAddress, ServerName> peersByAddress = Map.of();
    private volatile boolean isClosed;
    private volatile long lastSent = session;
    private volatile int allowance;

    // Used only by the beacon thread.
    private final ByteBuffer buffer = ByteBuffer.allocateDirect(Beacon.MAX_SIZE);
    private final StarvationMeter starvation = new StarvationMeter();
    private int ticksSinceStall;
    private TimeMark nextWarningAt = TimeMark.now();
    private List<NodeDirectory.Node> resolvedNodes = List.of();

    public Beacons(NodeDirectory nodes, int port) {
        this.nodes = nodes;
        this.port = port;
    }

    /** Starts the exchange. The supplier must never block. */
    public void start(Supplier<NodeSummary> ownSummary) {
        Threads.daemon("beacons").start(() -> run(ownSummary));
    }

    /** Adds a listener that runs at each tick and must never block. Returns its removal. */
    public Runnable onTick(Runnable listener) {
        listeners.add(listener);
        return () -> listeners.remove(listener);
    }

    /** Returns the summary of a peer that has responded in the last few seconds. */
    public Optional<NodeSummary> summaryOf(ServerName peer) {
        return contact(peer)
                .filter(contact -> contact.missed() < FORGET_AFTER_MISSED)
                .map(contact -> contact.latest().summary());
    }

    /** Returns whether beacons pass in both directions without loss or delay. */
    public boolean isPrompt(ServerName peer) {
        return contact(peer).filter(Contact::isPrompt).isPresent();
    }

    @Override
    public boolean isAlive(ServerName peer) {
        return contact(peer)
                .filter(contact -> contact.isLossless() && contact.missed() < SILENT_AFTER_MISSED)
                .isPresent();
    }

    /** Returns whether the peer is silent, and only its lack of CPU time excuses that. */
    public boolean isExcused(ServerName peer) {
        return contact(peer)
                .filter(contact ->
                        !contact.isOverdue()
                                && lastSent - contact.latest().echo()
                                        > Contact.OVERDUE_AFTER_MISSED)
                .isPresent();
    }

    @Override
    public boolean isQuorumStarved() {
        return holdsForMostVoters(this::isStarved);
    }

    @Override
    public boolean isQuorumBusy() {
        return isQuorumStarved()
                || (contacts.values().stream().anyMatch(Contact::wasJustLost)
                        && holdsForMostVoters(voter ->
                                voter.equals(nodes.self())
                                        || (isAlive(voter) && !isOverdue(voter))));
    }

    private boolean holdsForMostVoters(Predicate<ServerName> condition) {
        int balance = 0;
        for (var node : nodes.nodes()) {
            if (node.voter()) {
                balance += condition.test(node.name()) ? 1 : -1;
            }
        }
        return balance > 0;
    }

    public boolean isStarved(ServerName node) {
        return node.equals(nodes.self())
                ? allowance > 0
                : contact(node).filter(Contact::isStarved).isPresent() && isAlive(node);
    }

    public boolean isOverdue(ServerName peer) {
        return contact(peer).filter(Contact::isOverdue).isPresent();
    }

    @Override
    public OptionalLong logProgress() {
        var voters = nodes.nodes().stream().filter(NodeDirectory.Node::voter).toList();
        var summaries = voters.stream().flatMap(voter -> summaryOf(voter.name()).stream()).toList();
        return 2 * summaries.size() > voters.size()
                ? summaries.stream().mapToLong(NodeSummary::logProgress).max()
                : OptionalLong.empty();
    }

    /**
     * Returns the UIDs of the members that a member cannot reach right now, or empty if its beacons
     * do not tell.
     */
    public Optional<Set<Long>> unreachableFrom(UniqueAddress observer) {
        return contactWith(observer)
                .filter(contact -> !contact.isOverdue())
                .map(contact -> contact.latest().summary().unreachableUids());
    }

    /** Ignores the beacons of an earlier or later process at the member's address. */
    Optional<Contact> contactWith(UniqueAddress member) {
        return member.address()
                .getHost()
                .flatMap(nodes::nodeAt)
                .flatMap(node -> contact(node.name()))
                .filter(contact -> contact.latest().summary().memberUid() == member.longUid());
    }

    private Optional<Contact> contact(ServerName peer) {
        return Optional.ofNullable(contacts.get(peer));
    }

    @Override
    public void close() {
        isClosed = true;
    }

    private void run(Supplier<NodeSummary> ownSummary) {
        try (var channel = DatagramChannel.open()) {
            channel.setOption(StandardSocketOptions.SO_SNDBUF, SOCKET_BUFFER_BYTES)
                    .setOption(StandardSocketOptions.SO_RCVBUF, SOCKET_BUFFER_BYTES)
                    .bind(new InetSocketAddress(nodes.selfNode().address(), port))
                    .configureBlocking(false);
            tickUntilClosed(() -> receive(channel), () -> sendAll(channel, ownSummary.get()));
        } catch (IOException e) {
            LOG.warn(
                    "cannot use UDP port {} ({}); monitoring the other nodes over TCP, which takes more CPU time",
                    port,
                    e.getMessage());
            tickUntilClosed(() -> {}, () -> {});
        }
    }

    private void tickUntilClosed(Runnable receive, Runnable send) {
        do {
            runAndLogFailure(receive);
            listeners.forEach(Beacons::runAndLogFailure);
            runAndLogFailure(send);
        } while (awaitNextTick() && !isClosed);
    }

    private boolean awaitNextTick() {
        var dueAt = TimeMark.after(INTERVAL);
        boolean hasSlept = Await.sleepMillis(INTERVAL.toMillis());
        ticksSinceStall =
                dueAt.isOlderThan(Duration.ofSeconds(1))
                        ? 0
                        : Math.min(ticksSinceStall + 1, SILENT_AFTER_MISSED);
        allowance = starvation.allowanceAfter(dueAt.elapsed());
        if (allowance > SILENT_AFTER_MISSED && nextWarningAt.hasPassed()) {
            nextWarningAt = TimeMark.after(Duration.ofMinutes(1));
            LOG.warn(
                    "this node is short of CPU time; the others will wait {} s longer before they consider it unreachable",
                    INTERVAL.multipliedBy(allowance).toSeconds());
        }
        return hasSlept;
    }

    /** Survives errors too, because no member could become unreachable without this thread. */
    private static void runAndLogFailure(Runnable step) {
        try {
            step.run();
        } catch (OutOfMemoryError e) {
            throw e; // Ends the process.
        } catch (RuntimeException | Error e) {
            LOG.error("cannot process beacons", e);
        }
    }

    private void receive(DatagramChannel channel) {
        receiveAll(channel);
        contacts.replaceAll((_, contact) -> contact.afterTick(lastSent));
    }

    private void sendAll(DatagramChannel channel, NodeSummary ownSummary) {
        long sequence = lastSent + 1;
        lastSent = sequence;
        peersByAddress.forEach(
                (address, peer) -> send(channel, address, contacts.get(peer), ownSummary));
        if (lastSent % RESOLVE_EVERY_TICKS == 0 || !resolvedNodes.equals(nodes.nodes())) {
            resolvedNodes = nodes.nodes();
            // A name server may not answer.
            Threads.daemon("beacon-addresses").start(this::resolveAddresses);
        }
    }

    private void receiveAll(DatagramChannel channel) {
        try {
            for (int i = 0; i < MAX_DATAGRAMS_PER_TICK; i++) {
                var source = channel.receive(buffer.clear());
                if (source == null) {
                    return;
                }
                var peer = peersByAddress.get(source);
                if (peer != null) {
                    Beacon.parse(buffer.flip()).ifPresent(beacon -> record(peer, beacon));
                }
            }
        } catch (IOException e) {
            LOG.debug("cannot receive beacons", e);
        }
    }

    private void record(ServerName peer, Beacon beacon) {
        // The receive buffer can overflow during a stall, which is no fault of the network.
        boolean expectsGaps = allowance > 0 && ticksSinceStall < SILENT_AFTER_MISSED;
        contacts.compute(
                peer,
                (_, known) ->
                        known == null
                                ? Contact.first(beacon)
                                : known.afterReceiving(beacon, expectsGaps));
    }

    private void send(
            DatagramChannel channel,
            SocketAddress address,
            @Nullable Contact contact,
            NodeSummary ownSummary) {
        var beacon =
                contact == null
                        ? new Beacon(session, lastSent, 0, true, allowance, ownSummary)
                        : new Beacon(
                                session,
                                lastSent,
                                contact.latest().sequence(),
                                contact.probation() == 0,
                                allowance,
                                ownSummary);
        try {
            channel.send(beacon.writeTo(buffer.clear()).flip(), address);
        } catch (IOException _) {
            // The peer sees this as a lost beacon.
        }
    }

    private void resolveAddresses() {
        var resolved = new HashMap<SocketAddress, ServerName>();
        for (var node : nodes.nodes()) {
            var address = new InetSocketAddress(node.address(), port);
            if (!node.name().equals(nodes.self()) && !address.isUnresolved()) {
                resolved.put(address, node.name());
            }
        }
        peersByAddress = resolved;
    }
}

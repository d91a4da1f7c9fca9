package dev.belay.tunnel;

import dev.belay.decision.encryption.Encryption;
import dev.belay.decision.encryption.Encryption.NodeKey;
import dev.belay.model.ServerName;
import dev.belay.os.TimeMark;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * This node's end of the tunnel. A node starts with or without it: what cannot be done is said in
 * the log, and tried again each second.
 */
public final class Tunnel {
    private static final Logger LOG = LoggerFactory.getLogger(Tunnel.class);

    /**
     * Who was not heard in so many looks is forgotten. That is longer than any VM waits: a machine
     * that only stood still goes on with the keys that it has.
     */
    private static final int LOOKS_BETWEEN = 5;

    /**
     * For so many seconds the others may read in the journal which key this node will have. Who
     * does not get there hears it again once it has read that.
     */
    private static final int LOOKS_BEFORE_CHANGE = 10;

    /** When nobody has answered by then, a firewall may be in the way. */
    private static final int LOOKS_UNTIL_MET = 3 * LOOKS_BETWEEN;

    /** The first probes may arrive while the peer is still setting up its tunnel. */
    private static final int PROBES_BEFORE_ERROR = 5;

    private static final Duration OFTEN = Duration.ofMillis(900);
    private static final long SHORTLY_MILLIS = 30;

    /**
     * Where the tunnel leads, and by what.
     *
     * @param folder of this node's key and its peers
     * @param address this node's own, which may have to be looked up
     * @param port UDP, of all nodes
     * @param lifeline the port on which each node listens for TCP
     * @param joinPort that at which machines join: they have no tunnel yet
     * @param program does WireGuard's work where the kernel has none
     */
    public record Site(
            Path folder,
            Supplier<String> address,
            int port,
            int lifeline,
            int joinPort,
            String program) {
        Path key() {
            return folder.resolve("key");
        }

        /** While the others do not know the next key yet. */
        Path nextKey() {
            return folder.resolve("key.next");
        }

        Path peers() {
            return folder.resolve("peers");
        }
    }

    private final Site site;
    private final SystemTools tools;
    private final TunnelDevice device;
    private final TunnelFirewall firewall;
    private TunnelPlan plan = TunnelPlan.NONE;
    private Optional<TunnelKey> key = Optional.empty();
    private Optional<TunnelKey> nextKey = Optional.empty();
    private int looksWithNextKey;

    /** Whether this process has given the kernel what is planned. */
    private boolean isMade;

    /** To whom packets take another way than the tunnel, as the log says already. */
    private String strays = "";

    private boolean hasFailed;
    private int looks;
    private final Map<String, Long> heard = new HashMap<>();

    /** Consecutive failed connections through the tunnel, by node name. */
    private final Map<String, Integer> failedProbes = new HashMap<>();

    private String half = "";

    public Tunnel(Site site, SystemTools tools, TunnelFirewall firewall) {
        this.site = site;
        this.tools = tools;
        this.device =
                new TunnelDevice(
                        tools, site.port(), site.joinPort(), site.program(), site.address());
        this.firewall = firewall;
    }

    /**
     * Takes away what a node that was on this machine before has left in the kernel: nobody hears
     * it by that any more.
     */
    public static void clear(SystemTools tools) {
        TunnelDevice.remove(tools);
        TunnelFirewall.remove(tools);
    }

    /** Makes this node's key at its first start, and the tunnel if there is a plan for one. */
    public synchronized void start() {
        try {
            plan = TunnelPlan.read(site.peers());
        } catch (IOException e) {
            LOG.error(
                    "cannot read the tunnel peer list, so this node's ports are closed: {}. If cluster traffic is not encrypted, delete that file; otherwise see the section on keys in security.md",
                    e.getMessage());
            plan = TunnelPlan.UNKNOWN;
        }
        try {
            key = Optional.of(TunnelKey.of(site.key()));
            nextKey = begunBefore();
        } catch (IOException e) {
            LOG.error("tunnel unavailable: {}", e.getMessage());
        }
        if (key.isEmpty() || plan.equals(TunnelPlan.UNKNOWN)) {
            // A tunnel that the kernel still has lets this node read in the journal what it lacks.
            keepPorts();
            return;
        }
        if (plan.peers().isEmpty()) {
            TunnelDevice.remove(tools);
        }
        // A process that starts anew finds it, and looks at it later: VMs wait for its lease.
        if (!device.isThere()) {
            look();
        }
    }

    /** The next key, unless the power failed when it had just taken the old one's place. */
    private Optional<TunnelKey> begunBefore() throws IOException {
        if (!Files.exists(site.nextKey())) {
            return Optional.empty();
        }
        var begun = TunnelKey.of(site.nextKey());
        if (key.map(TunnelKey::inPublic).equals(Optional.of(begun.inPublic()))) {
            Files.delete(site.nextKey());
            return Optional.empty();
        }
        return Optional.of(begun);
    }

    /** Makes what the plan has, and mends it; to be called each second. */
    public synchronized void look() {
        if (key.isEmpty()) {
            return;
        }
        keepPorts();
        if (plan.peers().isEmpty()) {
            return;
        }
        if (!isMade || !device.strays(plan.peers()).isEmpty()) {
            mend();
        } else if (device.hasStaleMtu()) {
            LOG.info("cluster network MTU changed; adjusting the tunnel");
            make();
        } else {
            strays = "";
            if (++looks % LOOKS_BETWEEN == 0) {
                meetTheSilentAnew();
            }
        }
    }

    private void keepPorts() {
        if (plan.closed() && !plan.isOfAFounder()) {
            firewall.close();
        } else {
            firewall.open();
        }
    }

    private void mend() {
        if (isMade && strays.isEmpty()) {
            LOG.warn("tunnel device, route or rule is missing from the kernel; restoring it");
        }
        make();
        var now = isMade ? names(device.strays(plan.peers())) : "";
        if (!now.isEmpty() && !now.equals(strays)) {
            LOG.error(
                    "traffic to {} bypasses the tunnel because another routing rule takes precedence over Belay's. Give that rule a priority number above {} (see: ip rule)",
                    now,
                    TunnelDevice.BY_TABLE);
        }
        strays = now;
    }

    /**
     * Looks, and goes on looking for most of a second while others are about to take another key:
     * until this node notices that, it does not hear them.
     */
    public synchronized void watch() throws InterruptedException {
        look();
        var end = TimeMark.after(OFTEN);
        while (isMade
                && plan.peers().stream().anyMatch(peer -> peer.next().isPresent())
                && !end.hasPassed()) {
            var contacts = TunnelDevice.contacts(tools);
            var heardBy =
                    plan.peers().stream()
                            .flatMap(peer -> peer.next().stream())
                            .filter(next ->
                                    Optional.ofNullable(contacts.get(next))
                                            .filter(TunnelDevice.Contact::hasKey)
                                            .isPresent())
                            .toList();
            if (!heardBy.isEmpty() && isKept(plan.renewed(heardBy))) {
                make();
            }
            wait(SHORTLY_MILLIS);
        }
    }

    /** Whether it is on the disk, and the plan from now on. */
    private boolean isKept(TunnelPlan next) {
        try {
            next.write(site.peers());
            plan = next;
            return true;
        } catch (IOException e) {
            LOG.warn("tunnel unchanged, cannot save the peer list: {}", e.getMessage());
            return false;
        }
    }

    private void make() {
        try {
            device.make(key.orElseThrow(), plan.peers());
            if (!isMade) {
                LOG.info("tunnel to {} is set up", names(plan.peers()));
            }
            isMade = true;
            hasFailed = false;
        } catch (IOException e) {
            if (!hasFailed) {
                LOG.error(
                        "cannot set up the tunnel to {}, retrying every second: {}",
                        names(plan.peers()),
                        e.getMessage());
            }
            isMade = false;
            hasFailed = true;
        }
    }

    private static String names(List<TunnelPeer> peers) {
        return String.join(", ", peers.stream().map(TunnelPeer::name).toList());
    }

    /** A machine that boots with its clock behind would be refused for as long as it is. */
    private void meetTheSilentAnew() {
        var contacts = TunnelDevice.contacts(tools);
        if (looks == LOOKS_UNTIL_MET && !isMet(contacts)) {
            LOG.error(
                    "no other node is responding through the tunnel. If any is up, allow UDP port {} between all nodes",
                    site.port());
        }
        for (var peer : plan.peers()) {
            var contact = Optional.ofNullable(contacts.get(peer.key()));
            if (contact.isPresent()) {
                long now = contact.get().heard();
                var before = heard.put(peer.key(), now);
                if (before != null && before == now) {
                    device.meetAnew(peer);
                    heard.put(peer.key(), 0L);
                }
            }
        }
    }

    private static boolean isMet(Map<String, TunnelDevice.Contact> contacts) {
        return contacts.values().stream().anyMatch(TunnelDevice.Contact::hasKey);
    }

    /**
     * What a firewall may have done if the node on this machine hears nobody, with the remedy;
     * empty: it has no tunnel.
     */
    public static Optional<String> suspicion(SystemTools tools, int port) {
        var contacts = TunnelDevice.contacts(tools);
        if (contacts.isEmpty()) {
            return Optional.empty();
        }
        return Optional.of(
                isMet(contacts)
                        ? "Other nodes are responding through the encrypted tunnel. If the firewall has per-interface rules, allow all incoming traffic on "
                                + TunnelDevice.NAME
                        : "No other node is responding through the encrypted tunnel. Allow UDP port %d between all nodes"
                                .formatted(port));
    }

    // --- What the journal says ------------------------------------------------------------------

    /** The names of peers that are no nodes any more, see {@link TunnelPlan#removed}. */
    public synchronized Set<ServerName> removed(Encryption journal, Collection<ServerName> nodes) {
        return plan.removed(journal, nodes);
    }

    /**
     * Goes one step on the way that the journal wants, if there is one.
     *
     * @param self this node
     * @param others the nodes that it shall hear
     * @param allRead whether all nodes are up, and so read the journal
     */
    public synchronized void follow(
            ServerName self, Encryption journal, Collection<ServerName> others, boolean allRead) {
        if (key.isEmpty()) {
            return;
        }
        // What it tells after this is so.
        keepPorts();
        // An older state is what this process has read so far.
        if (journal.changes() < plan.changes()) {
            return;
        }
        renew(self, journal, allRead);
        boolean waits = journal.wanted() && plan.peers().stream().anyMatch(peer -> !peer.speaks());
        var next = plan.following(journal, others, waits && isMade ? answered() : List.of());
        if (next.equals(plan)) {
            return;
        }
        var before = plan;
        if (!isKept(next)) {
            return;
        }
        if (!next.closed()) {
            // Before the others may speak readably.
            keepPorts();
        }
        if (next.peers().isEmpty() && !before.peers().isEmpty()) {
            TunnelDevice.remove(tools);
            isMade = false;
            LOG.info("tunnel removed");
        } else if (!next.peers().equals(before.peers())) {
            make();
        }
        look();
    }

    /**
     * Takes another key, if the journal wants that: as soon as the others know it. Who is off for a
     * moment has to read it, too, and if this node leads the journal, nobody else could tell.
     */
    private void renew(ServerName self, Encryption journal, boolean allRead) {
        try {
            if (nextKey.isEmpty() && journal.renewals().contains(self)) {
                nextKey = Optional.of(TunnelKey.of(site.nextKey()));
            }
            boolean isTold =
                    nextKey.isPresent()
                            && journal.of(self)
                                    .flatMap(NodeKey::next)
                                    .equals(nextKey.map(TunnelKey::inPublic));
            looksWithNextKey = isTold && allRead ? looksWithNextKey + 1 : 0;
            if (looksWithNextKey > LOOKS_BEFORE_CHANGE) {
                nextKey.orElseThrow().write(site.key());
                Files.delete(site.nextKey());
                key = nextKey;
                nextKey = Optional.empty();
                half = "";
                LOG.info("tunnel key rotated");
                if (isMade) {
                    make();
                }
            }
        } catch (IOException e) {
            LOG.warn("tunnel key rotation failed, keeping the current key: {}", e.getMessage());
        }
    }

    private List<String> answered() {
        var contacts = TunnelDevice.contacts(tools);
        var met =
                plan.peers().stream()
                        .filter(peer -> !peer.speaks())
                        .filter(peer ->
                                Optional.ofNullable(contacts.get(peer.key()))
                                        .filter(TunnelDevice.Contact::hasKey)
                                        .isPresent())
                        .toList();
        // A trial that goes by the wire succeeds, too.
        var astray = met.isEmpty() ? met : device.strays(met);
        return met.stream()
                .filter(peer -> !astray.contains(peer))
                .filter(this::isLetThrough)
                .map(TunnelPeer::key)
                .toList();
    }

    private boolean isLetThrough(TunnelPeer peer) {
        boolean isSo = device.isLetThroughTo(peer, site.lifeline());
        if (isSo) {
            failedProbes.remove(peer.name());
        } else if (failedProbes.merge(peer.name(), 1, Integer::sum) == PROBES_BEFORE_ERROR) {
            LOG.error(
                    "{} drops packets that arrive through the tunnel, so traffic to it is not encrypted. Allow incoming traffic on belay0 on that node",
                    peer.name());
        }
        return isSo;
    }

    /** This node was removed from its cluster: nothing is left of its tunnel. */
    public synchronized void end() {
        key = Optional.empty();
        isMade = false;
        boolean _ = isKept(TunnelPlan.NONE);
        clear(tools);
    }

    /** Whether this is the first node of a cluster that shall be encrypted from the start. */
    public synchronized boolean begins() {
        return plan.changes() == 0 && plan.closed();
    }

    /**
     * What this node tells of itself; empty: it has no key, as its disk is full, say.
     *
     * @param others how many other nodes there are
     * @param wanted whether the cluster is to speak encrypted
     */
    public synchronized Optional<NodeKey> told(ServerName self, int others, boolean wanted) {
        boolean speaksToAll =
                others == 0
                        ? wanted
                        : (isMade
                                && plan.peers().size() == others
                                && plan.peers().stream().allMatch(TunnelPeer::speaks));
        if (half.isEmpty()) {
            half = key.map(TunnelKey::inPublic).orElse("");
        }
        return key.map(_ ->
                new NodeKey(
                        self,
                        site.address().get(),
                        half,
                        speaksToAll && plan.changes() > 0,
                        firewall.isClosed(),
                        nextKey.map(TunnelKey::inPublic)));
    }
}

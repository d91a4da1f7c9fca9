package dev.belay.qemu.network;

import dev.belay.os.BootClock;
import dev.belay.os.Tool;
import dev.belay.qemu.host.KernelDelay;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.LongUnaryOperator;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The kernel's own lock on what guests send (safety.md 10). An ingress chain on each tap drops
 * everything unless the tap is in the set {@code open}, whose elements time out by themselves. So a
 * QEMU that was stopped beyond its lease and resumes is mute, whatever its leash does.
 *
 * <p>The family is {@code netdev}, which every kernel with nftables has; packets are dropped before
 * the bridge sees them.
 */
public final class Gate {
    private static final Logger log = LoggerFactory.getLogger(Gate.class);
    private static final Duration LIMIT = Duration.ofSeconds(5);
    private static final long NANOS_PER_MILLI = 1_000_000;

    public static final String REMEDY =
            "Install the nftables package, run the node as root, and use a kernel with NF_TABLES_NETDEV.";

    private static final int ATTEMPTS = 3;

    /** QEMU announces with it where a guest went. */
    private static final String RARP = "0x8035";

    /** Instead of a deadline: closed, and no grant opens it. */
    private static final long MUTE = -1;

    private static final long CLOSED = 0;

    /** Not virtual: a grant must not wait for a carrier, as in Leash. */
    private static final Executor RENEWER =
            Executors.newCachedThreadPool(Thread.ofPlatform().daemon().name("gate").factory());

    private final String table;
    private final OpenSet open;

    /** Every tap under guard, with the deadline until which it may be open. */
    private final Map<String, Long> deadlines = new ConcurrentHashMap<>();

    /**
     * Whether only what COLO compares gets out, and what tells switches and neighbours where the
     * guest is: the rest it does not hold back (safety.md 23). Nothing for a tap: as an earlier
     * process of the node had it.
     */
    private final Map<String, Boolean> comparedOnly = new ConcurrentHashMap<>();

    private final Map<String, Ipv6Rule> ipv6 = new ConcurrentHashMap<>();
    private final Map<String, ClosingAtExit> closings = new ConcurrentHashMap<>();

    private final AtomicBoolean renewalWanted = new AtomicBoolean();
    private final ReentrantLock changing = new ReentrantLock();

    /** Guarded by the lock. */
    private final KernelDelay delay;

    public Gate(String table, Duration margin) {
        this.table = table;
        this.open = new OpenSet(table, "open");
        this.delay = new KernelDelay(margin.toNanos());
    }

    /** Why there can be no gate on this server; {@link #REMEDY} helps. */
    public static Optional<String> problem() {
        var result =
                Tool.run(
                        LIMIT,
                        "add table netdev belay_probe\n"
                                + "add set netdev belay_probe open { type ifname; flags timeout; }\n",
                        // -c: the kernel tries it and takes it back.
                        List.of("nft", "-c", "-f", "-"));
        return result.ok()
                ? Optional.empty()
                : Optional.of(
                        "Cannot set up the packet filter for VMs: nft reported '"
                                + result.complaint()
                                + "'.");
    }

    /**
     * Guards the taps, closed. They must exist.
     *
     * @param onlyCompared nothing gets out that COLO does not compare
     */
    public void guard(Collection<String> taps, boolean onlyCompared) {
        if (taps.isEmpty()) {
            return;
        }
        taps.forEach(tap -> {
            deadlines.put(tap, CLOSED);
            comparedOnly.put(tap, onlyCompared);
        });
        changing.lock();
        try {
            var result = nft(chains(taps));
            if (!result.ok()) {
                taps.forEach(deadlines::remove);
                taps.forEach(comparedOnly::remove);
                throw new HypervisorException(
                        "Cannot set up the VM's packet filter: " + result.complaint(), true);
            }
        } finally {
            changing.unlock();
        }
    }

    /** Whether this process knows the tap to be guarded so. */
    public boolean guards(String tap, boolean onlyCompared) {
        return deadlines.containsKey(tap)
                && Boolean.valueOf(onlyCompared).equals(comparedOnly.get(tap));
    }

    /** Lets nothing through, until it is opened again; the guard stays. */
    public void close(Collection<String> taps) {
        stayOpenAtExit(taps);
        close(taps, _ -> CLOSED);
    }

    /** Lets nothing through until the next grant. What is mute stays so, whatever is granted. */
    public void closeUntilGrant(Collection<String> taps) {
        close(taps, old -> old == MUTE ? old : CLOSED);
    }

    private void close(Collection<String> taps, LongUnaryOperator deadline) {
        if (taps.isEmpty()) {
            return;
        }
        changing.lock();
        try {
            taps.forEach(
                    tap -> deadlines.computeIfPresent(tap, (_, old) -> deadline.applyAsLong(old)));
            open.remove(taps)
                    .ifPresent(
                            problem -> log.debug("Could not close the packet filter: {}", problem));
        } finally {
            changing.unlock();
        }
    }

    /** Counts taps as guarded that an earlier process of the node guarded. Opens nothing. */
    public void adopt(Collection<String> taps) {
        taps.forEach(tap -> deadlines.putIfAbsent(tap, CLOSED));
    }

    /** Closes the taps until {@link #unmute}, whatever is granted. Returns at once. */
    public void mute(Collection<String> taps) {
        if (taps.isEmpty()) {
            return;
        }
        taps.forEach(tap -> deadlines.computeIfPresent(tap, (_, _) -> MUTE));
        Thread.ofPlatform()
                .daemon()
                .name("gate-mute")
                .start(() -> {
                    changing.lock();
                    try {
                        // Some may have been unmuted and opened again since.
                        closeInKernel(taps.stream().filter(tap -> !isOpen(tap)).toList());
                    } finally {
                        changing.unlock();
                    }
                });
    }

    /**
     * Has the taps closed as soon as this process ends, and not only when their lease does. That
     * holds until {@link #stayOpenAtExit}, or until their guest has ended.
     */
    public void closeAtExit(Collection<String> taps) {
        stayOpenAtExit(taps);
        if (taps.isEmpty()) {
            return;
        }
        try {
            var closing = ClosingAtExit.of(table, taps);
            taps.forEach(tap -> closings.put(tap, closing));
        } catch (IOException e) {
            log.warn(
                    "Packet filter for {} will stay open until the lease expires if this process exits",
                    taps,
                    e);
        }
    }

    /** Lets the taps stay open for their lease, even if this process ends. Returns at once. */
    public void stayOpenAtExit(Collection<String> taps) {
        taps.stream().map(closings::remove).filter(Objects::nonNull).forEach(ClosingAtExit::revoke);
    }

    private boolean isOpen(String tap) {
        return deadlines.getOrDefault(tap, CLOSED) > CLOSED;
    }

    /** What fails closes by itself when the lease is over, which is later than wanted. */
    private void closeInKernel(Collection<String> taps) {
        if (taps.isEmpty()) {
            return;
        }
        for (var attempt = 1; attempt <= ATTEMPTS; attempt++) {
            var problem = open.remove(taps);
            if (problem.isEmpty()) {
                return;
            }
            log.warn("Could not close the packet filter for {}: {}", taps, problem.get());
        }
    }

    /** Grants count again for the taps; they stay closed until the next. */
    public void unmute(Collection<String> taps) {
        taps.forEach(tap ->
                deadlines.computeIfPresent(
                        tap, (_, old) -> old == MUTE ? Long.valueOf(CLOSED) : old));
    }

    /** From here on guarded taps let out only what COLO compares, or everything. */
    public void letOut(Collection<String> taps, boolean onlyCompared) {
        changing.lock();
        try {
            var others =
                    taps.stream()
                            .filter(deadlines::containsKey)
                            .filter(tap -> !guards(tap, onlyCompared))
                            .toList();
            if (others.isEmpty()) {
                return;
            }
            var result = nft(chains(others, _ -> onlyCompared));
            if (!result.ok()) {
                throw new HypervisorException(
                        "Cannot change which traffic (such as IPv6) the VM's packet filter allows: "
                                + result.complaint(),
                        true);
            }
            others.forEach(tap -> comparedOnly.put(tap, onlyCompared));
        } finally {
            changing.unlock();
        }
    }

    /** Applies while the tap lets out only what is compared, also if that begins later. */
    public void setIpv6(String tap, Ipv6Rule rule) {
        changing.lock();
        try {
            var before = ipv6.getOrDefault(tap, Ipv6Rule.DROP);
            ipv6.put(tap, rule);
            // The rules of an adopted tap are unknown, but one that holds IPv6 is in lockstep.
            if (before == rule || !(guards(tap, true) || before == Ipv6Rule.HOLD)) {
                return;
            }
            var result = nft(chains(List.of(tap)));
            if (!result.ok()) {
                ipv6.put(tap, before);
                throw new HypervisorException(
                        "Cannot change the IPv6 rules of the VM's packet filter: "
                                + result.complaint(),
                        true);
            }
        } finally {
            changing.unlock();
        }
    }

    /** Opens the taps until the deadline, and returns once the kernel knows. */
    public void openNow(Collection<String> taps, long deadline) {
        if (taps.isEmpty()) {
            return;
        }
        permit(taps, deadline);
        if (!renew()) {
            throw new HypervisorException("Timed out opening the VM's packet filter.", true);
        }
    }

    /** Like openNow, but returns at once. */
    public void open(Collection<String> taps, long deadline) {
        if (taps.isEmpty()) {
            return;
        }
        permit(taps, deadline);
        if (renewalWanted.compareAndSet(false, true)) {
            RENEWER.execute(this::renew);
        }
    }

    private void permit(Collection<String> taps, long deadline) {
        taps.forEach(tap ->
                deadlines.computeIfPresent(
                        tap,
                        (_, old) -> old == MUTE ? old : Long.valueOf(Math.max(old, deadline))));
    }

    /** Under load this itself takes long, and more of the lease must be given away for it. */
    private boolean renew() {
        changing.lock();
        try {
            renewalWanted.set(false);
            for (var attempt = 1; attempt <= ATTEMPTS; attempt++) {
                var begun = BootClock.nanos();
                var allowance = delay.allowance(longest() - begun);
                var timeouts = timeouts(begun, allowance);
                if (timeouts.isEmpty()) {
                    return false;
                }
                var problem = open.renew(timeouts);
                var duration = BootClock.nanos() - begun;
                delay.took(duration);
                // The kernel counts from when it got the order, now at the latest.
                if (problem.isEmpty() && duration <= allowance) {
                    return true;
                }
                problem.ifPresent(this::rebuild);
            }
            log.warn(
                    "Packet filter renewal took too long; VM output is blocked until the next lease renewal");
            open.remove(deadlines.keySet());
            return false;
        } finally {
            changing.unlock();
        }
    }

    /** Somebody flushed the rules, a firewall's restart for one: nothing guards. */
    private void rebuild(String problem) {
        log.warn("Packet filter is missing or broken; rebuilding it: {}", problem);
        var result = nft(chains(deadlines.keySet()));
        if (!result.ok()) {
            log.error("Could not rebuild the packet filter: {}", result.complaint());
        }
    }

    private long longest() {
        return deadlines.values().stream().mapToLong(Long::longValue).max().orElse(MUTE);
    }

    /** How many milliseconds each tap may stay open from now on. */
    private Map<String, Long> timeouts(long now, long allowance) {
        var timeouts = new HashMap<String, Long>();
        deadlines.forEach((tap, deadline) -> {
            var millis = (deadline - allowance - now) / NANOS_PER_MILLI;
            if (millis > 0) {
                timeouts.put(tap, millis);
            }
        });
        return timeouts;
    }

    private String chains(Collection<String> taps) {
        return chains(taps, tap -> comparedOnly.getOrDefault(tap, true));
    }

    private String chains(Collection<String> taps, Predicate<String> onlyCompared) {
        var lines = new StringBuilder();
        lines.append("add table netdev %s\n".formatted(table));
        lines.append("add set netdev %s open { type ifname; flags timeout; }\n".formatted(table));
        for (var tap : taps) {
            lines.append(
                    """
                    add chain netdev %1$s %2$s { type filter hook ingress device "%2$s" priority -500; policy drop; }
                    flush chain netdev %1$s %2$s
                    %3$sadd rule netdev %1$s %2$s iifname @open accept
                    """
                            .formatted(table, tap, onlyCompared.test(tap) ? noOther(tap) : ""));
        }
        return lines.toString();
    }

    /** IPv4 with a VLAN tag is not compared either, and its type is that of the tag. */
    private String noOther(String tap) {
        return Stream.concat(
                        ipv6.getOrDefault(tap, Ipv6Rule.DROP).rules().stream(),
                        Stream.of(
                                "ether type != ip ether type != arp ether type != %s counter drop"
                                        .formatted(RARP)))
                .map(rule -> "add rule netdev %s %s %s\n".formatted(table, tap, rule))
                .collect(Collectors.joining());
    }

    /** Forgets the taps; to be called when they are gone or nobody can send through them. */
    public void release(Collection<String> taps) {
        stayOpenAtExit(taps);
        changing.lock();
        try {
            for (var tap : taps) {
                deadlines.remove(tap);
                comparedOnly.remove(tap);
                ipv6.remove(tap);
                // Either may be gone with the tap, depending on the kernel.
                open.remove(List.of(tap));
                open.deleteChain(tap);
            }
        } finally {
            changing.unlock();
        }
    }

    public void destroy() {
        stayOpenAtExit(closings.keySet());
        changing.lock();
        try {
            deadlines.clear();
            comparedOnly.clear();
            ipv6.clear();
            nft("add table netdev %1$s\ndelete table netdev %1$s\n".formatted(table));
        } finally {
            changing.unlock();
        }
    }

    private static Tool.Result nft(String commands) {
        return Tool.run(LIMIT, commands, List.of("nft", "-f", "-"));
    }
}

package dev.belay.qemu.network;

import dev.belay.os.BootClock;
import dev.belay.os.Tool;
import dev.belay.qemu.host.FilterDelayEstimator;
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
public final class PacketFilter {
    private static final Logger log = LoggerFactory.getLogger(PacketFilter.class);
    private static final Duration NFT_TIMEOUT = Duration.ofSeconds(5);
    private static final long NANOS_PER_MILLI = 1_000_000;

    public static final String SETUP_HINT =
            "Install the nftables package, run the node as root, and use a kernel with NF_TABLES_NETDEV.";

    private static final int MAX_ATTEMPTS = 3;

    /** QEMU announces with it where a guest went. */
    private static final String ETHERTYPE_RARP = "0x8035";

    /** Instead of a deadline: closed, and no grant opens it. */
    private static final long MUTED = -1;

    private static final long CLOSED = 0;

    /** Not virtual: a grant must not wait for a carrier, as in Leash. */
    private static final Executor RENEWAL_EXECUTOR =
            Executors.newCachedThreadPool(Thread.ofPlatform().daemon().name("gate").factory());

    private final String table;
    private final OpenTapSet openSet;

    /** Every tap under guard, with the deadline until which it may be open. */
    private final Map<String, Long> deadlines = new ConcurrentHashMap<>();

    /**
     * Whether only what COLO compares gets out, and what tells switches and neighbours where the
     * guest is: the rest it does not hold back (safety.md 23). Nothing for a tap: as an earlier
     * process of the node had it.
     */
    private final Map<String, Boolean> comparedOnlyByTap = new ConcurrentHashMap<>();

    private final Map<String, Ipv6Rule> ipv6Rules = new ConcurrentHashMap<>();
    private final Map<String, PacketFilterExitHook> exitHooks = new ConcurrentHashMap<>();

    private final AtomicBoolean renewalRequested = new AtomicBoolean();
    private final ReentrantLock lock = new ReentrantLock();

    /** Guarded by the lock. */
    private final FilterDelayEstimator kernelDelay;

    public PacketFilter(String table, Duration margin) {
        this.table = table;
        this.openSet = new OpenTapSet(table, "open");
        this.kernelDelay = new FilterDelayEstimator(margin.toNanos());
    }

    /** Why there can be no gate on this server; {@link #SETUP_HINT} helps. */
    public static Optional<String> checkSupport() {
        var result =
                Tool.run(
                        NFT_TIMEOUT,
                        "add table netdev belay_probe\n"
                                + "add set netdev belay_probe open { type ifname; flags timeout; }\n",
                        // -c: the kernel tries it and takes it back.
                        List.of("nft", "-c", "-f", "-"));
        return result.isSuccess()
                ? Optional.empty()
                : Optional.of(
                        "Cannot set up the packet filter for VMs: nft reported '"
                                + result.errorMessage()
                                + "'.");
    }

    /**
     * Guards the taps, closed. They must exist.
     *
     * @param comparedOnly nothing gets out that COLO does not compare
     */
    public void install(Collection<String> taps, boolean comparedOnly) {
        if (taps.isEmpty()) {
            return;
        }
        taps.forEach(tap -> {
            deadlines.put(tap, CLOSED);
            comparedOnlyByTap.put(tap, comparedOnly);
        });
        lock.lock();
        try {
            var result = runNft(chainCommands(taps));
            if (!result.isSuccess()) {
                taps.forEach(deadlines::remove);
                taps.forEach(comparedOnlyByTap::remove);
                throw new HypervisorException(
                        "Cannot set up the VM's packet filter: " + result.errorMessage(), true);
            }
        } finally {
            lock.unlock();
        }
    }

    /** Whether this process knows the tap to be guarded so. */
    public boolean isInstalled(String tap, boolean comparedOnly) {
        return deadlines.containsKey(tap)
                && Boolean.valueOf(comparedOnly).equals(comparedOnlyByTap.get(tap));
    }

    /** Lets nothing through, until it is opened again; the guard stays. */
    public void close(Collection<String> taps) {
        cancelCloseAtExit(taps);
        close(taps, _ -> CLOSED);
    }

    /** Lets nothing through until the next grant. What is mute stays so, whatever is granted. */
    public void closeUntilGrant(Collection<String> taps) {
        close(taps, oldDeadline -> oldDeadline == MUTED ? oldDeadline : CLOSED);
    }

    private void close(Collection<String> taps, LongUnaryOperator deadlineUpdate) {
        if (taps.isEmpty()) {
            return;
        }
        lock.lock();
        try {
            taps.forEach(
                    tap -> deadlines.computeIfPresent(tap, (_, oldDeadline) -> deadlineUpdate.applyAsLong(oldDeadline)));
            openSet.remove(taps)
                    .ifPresent(
                            problem -> log.debug("Could not close the packet filter: {}", problem));
        } finally {
            lock.unlock();
        }
    }

    /** Counts taps as guarded that an earlier process of the node guarded. Opens nothing. */
    public void reattach(Collection<String> taps) {
        taps.forEach(tap -> deadlines.putIfAbsent(tap, CLOSED));
    }

    /** Closes the taps until {@link #unmute}, whatever is granted. Returns at once. */
    public void mute(Collection<String> taps) {
        if (taps.isEmpty()) {
            return;
        }
        taps.forEach(tap -> deadlines.computeIfPresent(tap, (_, _) -> MUTED));
        Thread.ofPlatform()
                .daemon()
                .name("gate-mute")
                .start(() -> {
                    lock.lock();
                    try {
                        // Some may have been unmuted and opened again since.
                        closeInKernel(taps.stream().filter(tap -> !isOpen(tap)).toList());
                    } finally {
                        lock.unlock();
                    }
                });
    }

    /**
     * Has the taps closed as soon as this process ends, and not only when their lease does. That
     * holds until {@link #cancelCloseAtExit}, or until their guest has ended.
     */
    public void closeAtExit(Collection<String> taps) {
        cancelCloseAtExit(taps);
        if (taps.isEmpty()) {
            return;
        }
        try {
            var exitHook = PacketFilterExitHook.install(table, taps);
            taps.forEach(tap -> exitHooks.put(tap, exitHook));
        } catch (IOException e) {
            log.warn(
                    "Packet filter for {} will stay open until the lease expires if this process exits",
                    taps,
                    e);
        }
    }

    /** Lets the taps stay open for their lease, even if this process ends. Returns at once. */
    public void cancelCloseAtExit(Collection<String> taps) {
        taps.stream().map(exitHooks::remove).filter(Objects::nonNull).forEach(PacketFilterExitHook::cancel);
    }

    private boolean isOpen(String tap) {
        return deadlines.getOrDefault(tap, CLOSED) > CLOSED;
    }

    /** What fails closes by itself when the lease is over, which is later than wanted. */
    private void closeInKernel(Collection<String> taps) {
        if (taps.isEmpty()) {
            return;
        }
        for (var attempt = 1; attempt <= MAX_ATTEMPTS; attempt++) {
            var problem = openSet.remove(taps);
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
                        tap, (_, oldDeadline) -> oldDeadline == MUTED ? Long.valueOf(CLOSED) : oldDeadline));
    }

    /** From here on guarded taps let out only what COLO compares, or everything. */
    public void setComparedOnly(Collection<String> taps, boolean comparedOnly) {
        lock.lock();
        try {
            var tapsToChange =
                    taps.stream()
                            .filter(deadlines::containsKey)
                            .filter(tap -> !isInstalled(tap, comparedOnly))
                            .toList();
            if (tapsToChange.isEmpty()) {
                return;
            }
            var result = runNft(chainCommands(tapsToChange, _ -> comparedOnly));
            if (!result.isSuccess()) {
                throw new HypervisorException(
                        "Cannot change which traffic (such as IPv6) the VM's packet filter allows: "
                                + result.errorMessage(),
                        true);
            }
            tapsToChange.forEach(tap -> comparedOnlyByTap.put(tap, comparedOnly));
        } finally {
            lock.unlock();
        }
    }

    /** Applies while the tap lets out only what is compared, also if that begins later. */
    public void setIpv6(String tap, Ipv6Rule rule) {
        lock.lock();
        try {
            var previousRule = ipv6Rules.getOrDefault(tap, Ipv6Rule.DROP);
            ipv6Rules.put(tap, rule);
            // The rules of an adopted tap are unknown, but one that holds IPv6 is in lockstep.
            if (previousRule == rule || !(isInstalled(tap, true) || previousRule == Ipv6Rule.HOLD)) {
                return;
            }
            var result = runNft(chainCommands(List.of(tap)));
            if (!result.isSuccess()) {
                ipv6Rules.put(tap, previousRule);
                throw new HypervisorException(
                        "Cannot change the IPv6 rules of the VM's packet filter: "
                                + result.errorMessage(),
                        true);
            }
        } finally {
            lock.unlock();
        }
    }

    /** Opens the taps until the deadline, and returns once the kernel knows. */
    public void openAndWait(Collection<String> taps, long deadline) {
        if (taps.isEmpty()) {
            return;
        }
        extendDeadlines(taps, deadline);
        if (!renew()) {
            throw new HypervisorException("Timed out opening the VM's packet filter.", true);
        }
    }

    /** Like openNow, but returns at once. */
    public void openAsync(Collection<String> taps, long deadline) {
        if (taps.isEmpty()) {
            return;
        }
        extendDeadlines(taps, deadline);
        if (renewalRequested.compareAndSet(false, true)) {
            RENEWAL_EXECUTOR.execute(this::renew);
        }
    }

    private void extendDeadlines(Collection<String> taps, long deadline) {
        taps.forEach(tap ->
                deadlines.computeIfPresent(
                        tap,
                        (_, oldDeadline) -> oldDeadline == MUTED ? oldDeadline : Long.valueOf(Math.max(oldDeadline, deadline))));
    }

    /** Under load this itself takes long, and more of the lease must be given away for it. */
    private boolean renew() {
        lock.lock();
        try {
            renewalRequested.set(false);
            for (var attempt = 1; attempt <= MAX_ATTEMPTS; attempt++) {
                var startNanos = BootClock.nanos();
                var allowance = kernelDelay.allowance(latestDeadline() - startNanos);
                var timeouts = timeoutsMillis(startNanos, allowance);
                if (timeouts.isEmpty()) {
                    return false;
                }
                var problem = openSet.renew(timeouts);
                var duration = BootClock.nanos() - startNanos;
                kernelDelay.recordDuration(duration);
                // The kernel counts from when it got the order, now at the latest.
                if (problem.isEmpty() && duration <= allowance) {
                    return true;
                }
                problem.ifPresent(this::rebuild);
            }
            log.warn(
                    "Packet filter renewal took too long; VM output is blocked until the next lease renewal");
            openSet.remove(deadlines.keySet());
            return false;
        } finally {
            lock.unlock();
        }
    }

    /** Somebody flushed the rules, a firewall's restart for one: nothing guards. */
    private void rebuild(String problem) {
        log.warn("Packet filter is missing or broken; rebuilding it: {}", problem);
        var result = runNft(chainCommands(deadlines.keySet()));
        if (!result.isSuccess()) {
            log.error("Could not rebuild the packet filter: {}", result.errorMessage());
        }
    }

    private long latestDeadline() {
        return deadlines.values().stream().mapToLong(Long::longValue).max().orElse(MUTED);
    }

    /** How many milliseconds each tap may stay open from now on. */
    private Map<String, Long> timeoutsMillis(long now, long allowance) {
        var timeouts = new HashMap<String, Long>();
        deadlines.forEach((tap, deadline) -> {
            var millis = (deadline - allowance - now) / NANOS_PER_MILLI;
            if (millis > 0) {
                timeouts.put(tap, millis);
            }
        });
        return timeouts;
    }

    private String chainCommands(Collection<String> taps) {
        return chainCommands(taps, tap -> comparedOnlyByTap.getOrDefault(tap, true));
    }

    private String chainCommands(Collection<String> taps, Predicate<String> comparedOnly) {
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
                            .formatted(table, tap, comparedOnly.test(tap) ? uncomparedTrafficRules(tap) : ""));
        }
        return lines.toString();
    }

    /** IPv4 with a VLAN tag is not compared either, and its type is that of the tag. */
    private String uncomparedTrafficRules(String tap) {
        return Stream.concat(
                        ipv6Rules.getOrDefault(tap, Ipv6Rule.DROP).rules().stream(),
                        Stream.of(
                                "ether type != ip ether type != arp ether type != %s counter drop"
                                        .formatted(ETHERTYPE_RARP)))
                .map(rule -> "add rule netdev %s %s %s\n".formatted(table, tap, rule))
                .collect(Collectors.joining());
    }

    /** Forgets the taps; to be called when they are gone or nobody can send through them. */
    public void release(Collection<String> taps) {
        cancelCloseAtExit(taps);
        lock.lock();
        try {
            for (var tap : taps) {
                deadlines.remove(tap);
                comparedOnlyByTap.remove(tap);
                ipv6Rules.remove(tap);
                // Either may be gone with the tap, depending on the kernel.
                openSet.remove(List.of(tap));
                openSet.deleteChain(tap);
            }
        } finally {
            lock.unlock();
        }
    }

    public void destroy() {
        cancelCloseAtExit(exitHooks.keySet());
        lock.lock();
        try {
            deadlines.clear();
            comparedOnlyByTap.clear();
            ipv6Rules.clear();
            runNft("add table netdev %1$s\ndelete table netdev %1$s\n".formatted(table));
        } finally {
            lock.unlock();
        }
    }

    private static Tool.Result runNft(String commands) {
        return Tool.run(NFT_TIMEOUT, commands, List.of("nft", "-f", "-"));
    }
}

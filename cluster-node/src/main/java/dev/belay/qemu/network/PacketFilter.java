package dev.belay.qemu.network;

import dev.belay.os.BootClock;
import dev.belay.os.Threads;
import dev.belay.os.Tool;
import dev.belay.qemu.host.FilterDelayEstimator;
import dev.belay.replica.HypervisorException;
import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.BooleanSupplier;
import java.util.function.LongUnaryOperator;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Drops a guest's outgoing packets in the kernel unless the guest's server holds a valid lease
 * (safety rule 10). A lease is the short-lived permission to run VMs. A lockstep peer can extend
 * that permission for its own VM (safety rule 14).
 *
 * <p>An ingress chain on each tap device drops all packets unless the tap is in the nftables set
 * {@code open}. The kernel removes each tap from that set by the time the permission expires. A
 * QEMU that resumes after that time cannot transmit, even before its watchdog reacts.
 *
 * <p>The rules use the {@code netdev} family, whose ingress hook sees packets before the bridge
 * does. Every kernel with nftables has that family.
 */
public final class PacketFilter {
    private static final Logger log = LoggerFactory.getLogger(PacketFilter.class);
    private static final Duration NFT_TIMEOUT = Duration.ofSeconds(5);
    private static final long NANOS_PER_MILLI = 1_000_000;

    public static final String SETUP_HINT =
            "Install the nftables package, run the node as root, and use a kernel with NF_TABLES_NETDEV.";

    private static final int MAX_ATTEMPTS = 3;

    /** A special deadline that marks a tap as closed regardless of lease grants. */
    private static final long MUTED = -1;

    private static final long CLOSED = 0;

    /** A special deadline that marks a tap as open without a lease (safety rule 34). */
    private static final long HELD_OPEN = Long.MAX_VALUE;

    /**
     * Uses platform threads, because waiting for a free carrier thread would delay a lease grant.
     */
    private static final Executor RENEWAL_EXECUTOR =
            Executors.newCachedThreadPool(Threads.daemon("gate").factory());

    private final String table;
    private final OpenTapSet openSet;

    /**
     * Maps each filtered tap to the {@link BootClock} time until which it may be open, or to {@link
     * #CLOSED} or {@link #MUTED}.
     */
    private final Map<String, Long> deadlines = new ConcurrentHashMap<>();

    /** The taps whose rules this process has written, as opposed to the previous node process. */
    private final Set<String> installedTaps = ConcurrentHashMap.newKeySet();

    private final AtomicBoolean renewalRequested = new AtomicBoolean();
    private final ReentrantLock lock = new ReentrantLock();

    /** Guarded by the lock. */
    private final FilterDelayEstimator delayEstimator;

    public PacketFilter(String table, Duration minDelayAllowance) {
        this.table = table;
        this.openSet = new OpenTapSet(table, "open");
        this.delayEstimator = new FilterDelayEstimator(minDelayAllowance.toNanos());
    }

    /**
     * Returns the reason why this server cannot run the filter, if any. See {@link #SETUP_HINT}.
     */
    public static Optional<String> unsupportedReason() {
        var result =
                Tool.run(
                        NFT_TIMEOUT,
                        "add table netdev belay_probe\n"
                                + "add set netdev belay_probe open { type ifname; flags timeout; }\n",
                        // With -c, the kernel validates the commands and rolls them back.
                        List.of("nft", "-c", "-f", "-"));
        return result.isSuccess()
                ? Optional.empty()
                : Optional.of(
                        "Cannot set up the packet filter for VMs: nft reported '"
                                + result.errorMessage()
                                + "'.");
    }

    /** Installs the filter on existing taps, which start out closed. */
    public void install(Collection<String> taps) {
        if (taps.isEmpty()) {
            return;
        }
        taps.forEach(tap -> {
            deadlines.put(tap, CLOSED);
            installedTaps.add(tap);
        });
        lock.lock();
        try {
            var result = runNft(chainCommands(taps));
            if (!result.isSuccess()) {
                taps.forEach(deadlines::remove);
                taps.forEach(installedTaps::remove);
                throw new HypervisorException(
                        "Cannot set up the VM's packet filter: " + result.errorMessage(), true);
            }
        } finally {
            lock.unlock();
        }
    }

    /** Returns whether this process has set up the filter on the tap. */
    public boolean isInstalled(String tap) {
        return installedTaps.contains(tap);
    }

    /** Blocks all output until the taps are opened again. The filter stays installed. */
    public void closeTaps(Collection<String> taps) {
        close(taps, _ -> CLOSED);
    }

    /** Blocks all output until the next lease grant. Muted taps stay muted. */
    public void closeUntilLeaseGranted(Collection<String> taps) {
        close(taps, oldDeadline -> oldDeadline == MUTED ? oldDeadline : CLOSED);
    }

    private void close(Collection<String> taps, LongUnaryOperator deadlineUpdate) {
        if (taps.isEmpty()) {
            return;
        }
        lock.lock();
        try {
            taps.forEach(tap ->
                    deadlines.computeIfPresent(
                            tap, (_, oldDeadline) -> deadlineUpdate.applyAsLong(oldDeadline)));
            openSet.remove(taps)
                    .ifPresent(
                            problem -> log.debug("Could not close the packet filter: {}", problem));
        } finally {
            lock.unlock();
        }
    }

    /**
     * Registers taps whose filter was installed by the previous node process. Does not open the
     * taps.
     */
    public void reattach(Collection<String> taps) {
        taps.forEach(tap -> deadlines.putIfAbsent(tap, CLOSED));
    }

    /** Closes the taps until {@link #unmute}, regardless of lease grants. Returns immediately. */
    public void mute(Collection<String> taps) {
        if (taps.isEmpty()) {
            return;
        }
        taps.forEach(tap -> deadlines.computeIfPresent(tap, (_, _) -> MUTED));
        Threads.daemon("gate-mute")
                .start(() -> {
                    lock.lock();
                    try {
                        // Some taps may have been unmuted and reopened in the meantime.
                        closeInKernel(taps.stream().filter(tap -> !isOpen(tap)).toList());
                    } finally {
                        lock.unlock();
                    }
                });
    }

    private boolean isOpen(String tap) {
        return deadlines.getOrDefault(tap, CLOSED) > CLOSED;
    }

    /**
     * Closes the taps, retrying on failure. If every attempt fails, the taps stay open until the
     * lease expires.
     */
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

    /** Allows lease grants to open the taps again. The taps stay closed until the next grant. */
    public void unmute(Collection<String> taps) {
        taps.forEach(tap ->
                deadlines.computeIfPresent(
                        tap,
                        (_, oldDeadline) ->
                                oldDeadline == MUTED ? Long.valueOf(CLOSED) : oldDeadline));
    }

    /**
     * Rewrites the rules of reattached taps, without opening or closing them. The rules of Belay
     * 0.3.0 drop IPv6 and VLAN traffic at level system.
     */
    public void updateRules(Collection<String> taps) {
        lock.lock();
        try {
            var outdatedTaps =
                    taps.stream()
                            .filter(deadlines::containsKey)
                            .filter(tap -> !isInstalled(tap))
                            .toList();
            if (outdatedTaps.isEmpty()) {
                return;
            }
            var result = runNft(chainCommands(outdatedTaps));
            if (!result.isSuccess()) {
                throw new HypervisorException(
                        "Cannot update the VM's packet filter: " + result.errorMessage(), true);
            }
            installedTaps.addAll(outdatedTaps);
        } finally {
            lock.unlock();
        }
    }

    /** Opens the taps until the deadline, and returns once the kernel has applied the change. */
    public void allowOutputAndWait(Collection<String> taps, long deadline) {
        if (taps.isEmpty()) {
            return;
        }
        extendDeadlines(taps, deadline);
        if (renewKernelTimeouts().isEmpty()) {
            throw new HypervisorException("Timed out opening the VM's packet filter.", true);
        }
    }

    /** Opens the taps until the deadline, without waiting for the kernel. */
    public void allowOutputAsync(Collection<String> taps, long deadline) {
        if (taps.isEmpty()) {
            return;
        }
        extendDeadlines(taps, deadline);
        if (renewalRequested.compareAndSet(false, true)) {
            RENEWAL_EXECUTOR.execute(this::renewKernelTimeouts);
        }
    }

    /**
     * Keeps the taps open without a lease, even after this process exits. Closing or muting a tap
     * ends that, and a muted tap is not opened.
     *
     * @param isGuestAlive checked under the lock, because the VM's next replica reuses the taps
     * @return whether all taps are now held open
     */
    public boolean holdOpen(Collection<String> taps, BooleanSupplier isGuestAlive) {
        lock.lock();
        try {
            if (!taps.isEmpty() && isGuestAlive.getAsBoolean()) {
                extendDeadlines(taps, HELD_OPEN);
                renewKernelTimeouts();
            }
            return isHeldOpen(taps);
        } finally {
            lock.unlock();
        }
    }

    public boolean isHeldOpen(Collection<String> taps) {
        return taps.stream().allMatch(this::isHeldOpen);
    }

    private boolean isHeldOpen(String tap) {
        return deadlines.getOrDefault(tap, CLOSED) == HELD_OPEN;
    }

    /**
     * Undoes {@link #holdOpen}, and throws unless the kernel will close the taps by the deadline.
     */
    public void stopHoldingOpen(Collection<String> taps, long deadline) {
        if (taps.isEmpty()) {
            return;
        }
        lock.lock();
        try {
            taps.forEach(tap ->
                    deadlines.computeIfPresent(tap, (_, old) -> old == MUTED ? MUTED : deadline));
            // A renewal skips taps that are muted or about to expire, which would leave them open.
            if (!renewKernelTimeouts().containsAll(taps)) {
                var problem = openSet.remove(taps);
                if (problem.isPresent()) {
                    throw new HypervisorException(
                            "Cannot change the VM's packet filter: " + problem.get(), false);
                }
            }
        } finally {
            lock.unlock();
        }
    }

    private void extendDeadlines(Collection<String> taps, long deadline) {
        taps.forEach(tap ->
                deadlines.computeIfPresent(
                        tap,
                        (_, oldDeadline) ->
                                oldDeadline == MUTED
                                        ? oldDeadline
                                        : Long.valueOf(Math.max(oldDeadline, deadline))));
    }

    /**
     * Writes the current deadlines to the kernel as timeouts. A timeout starts only when the kernel
     * applies the update, so each timeout is shortened by an allowance for that delay. The
     * allowance grows under load. Returns the renewed taps, or none if the update failed or took
     * longer than the allowance.
     */
    private Set<String> renewKernelTimeouts() {
        lock.lock();
        try {
            renewalRequested.set(false);
            for (var attempt = 1; attempt <= MAX_ATTEMPTS; attempt++) {
                var startNanos = BootClock.nanos();
                var allowanceNanos = delayEstimator.allowance(latestDeadline() - startNanos);
                var timeouts = timeoutsMillis(startNanos, allowanceNanos);
                if (timeouts.isEmpty()) {
                    return Set.of();
                }
                var problem = openSet.renew(timeouts);
                var durationNanos = BootClock.nanos() - startNanos;
                delayEstimator.recordDuration(durationNanos);
                // The kernel starts the timeouts at some point during the update. If the update
                // took longer than the allowance, a tap might stay open past its deadline.
                if (problem.isEmpty() && durationNanos <= allowanceNanos) {
                    return timeouts.keySet();
                }
                problem.ifPresent(this::rebuild);
            }
            log.warn(
                    "Packet filter renewal took too long; VM output is blocked until the next lease renewal");
            var leasedTaps = deadlines.keySet().stream().filter(tap -> !isHeldOpen(tap)).toList();
            closeInKernel(leasedTaps);
            return Set.of();
        } finally {
            lock.unlock();
        }
    }

    /** Restores the rules after they were flushed externally, for example by a firewall restart. */
    private void rebuild(String problem) {
        log.warn("Packet filter is missing or broken; rebuilding it: {}", problem);
        var result = runNft(chainCommands(deadlines.keySet()));
        if (!result.isSuccess()) {
            log.error("Could not rebuild the packet filter: {}", result.errorMessage());
        }
    }

    private long latestDeadline() {
        return deadlines.values().stream()
                .mapToLong(Long::longValue)
                .filter(deadline -> deadline != HELD_OPEN)
                .max()
                .orElse(MUTED);
    }

    private Map<String, Long> timeoutsMillis(long now, long allowanceNanos) {
        var timeouts = new HashMap<String, Long>();
        deadlines.forEach((tap, deadline) -> {
            var millis = (deadline - allowanceNanos - now) / NANOS_PER_MILLI;
            if (deadline == HELD_OPEN) {
                timeouts.put(tap, OpenTapSet.NO_TIMEOUT);
            } else if (millis > 0) {
                timeouts.put(tap, millis);
            }
        });
        return timeouts;
    }

    private String chainCommands(Collection<String> taps) {
        var lines = new StringBuilder();
        lines.append("add table netdev %s\n".formatted(table));
        lines.append("add set netdev %s open { type ifname; flags timeout; }\n".formatted(table));
        for (var tap : taps) {
            lines.append(
                    """
                    add chain netdev %1$s %2$s { type filter hook ingress device "%2$s" priority -500; policy drop; }
                    flush chain netdev %1$s %2$s
                    add rule netdev %1$s %2$s iifname @open accept
                    """
                            .formatted(table, tap));
        }
        return lines.toString();
    }

    /**
     * Removes the filter from the taps. Call this only after the taps are deleted or no process can
     * send through them.
     */
    public void uninstall(Collection<String> taps) {
        lock.lock();
        try {
            for (var tap : taps) {
                deadlines.remove(tap);
                installedTaps.remove(tap);
                // Errors are ignored, because some kernels remove a tap's chain and its entry in
                // the "open" set when the tap is deleted.
                openSet.remove(List.of(tap));
                openSet.deleteChain(tap);
            }
        } finally {
            lock.unlock();
        }
    }

    public void destroy() {
        lock.lock();
        try {
            deadlines.clear();
            installedTaps.clear();
            runNft("add table netdev %1$s\ndelete table netdev %1$s\n".formatted(table));
        } finally {
            lock.unlock();
        }
    }

    private static Tool.Result runNft(String commands) {
        return Tool.run(NFT_TIMEOUT, commands, List.of("nft", "-f", "-"));
    }
}

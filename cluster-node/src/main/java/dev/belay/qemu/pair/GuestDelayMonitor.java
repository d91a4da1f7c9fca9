package dev.belay.qemu.pair;

import dev.belay.os.Await;
import dev.belay.replica.ReplicaEvent;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.MissingNode;

/**
 * Reports that mirrored writes or checkpoints repeatedly delay a primary's guest. The guest may
 * just be busy, so a report alone never ends the pair (safety rule 37).
 */
final class GuestDelayMonitor {
    private static final Duration INTERVAL = Duration.ofSeconds(1);
    private static final Duration WRITE_BUDGET = Duration.ofMillis(50);
    private static final Duration CHECKPOINT_BUDGET = Duration.ofMillis(300);
    private static final Duration QUERY_TIMEOUT = Duration.ofMinutes(1);
    private static final int WINDOW_SECONDS = 10;
    private static final int MIN_DELAYED_SECONDS = 3;

    /** The totals of the guest's completed writes, and the time spent on them and on flushes. */
    private record Writes(long count, long nanos) {}

    private final PairMember member;
    private final Consumer<ReplicaEvent> listener;
    private final List<Long> delayedSeconds = new ArrayList<>();
    private Optional<Writes> lastWrites = Optional.empty();
    private CompletableFuture<JsonNode> query =
            CompletableFuture.completedFuture(MissingNode.getInstance());
    private volatile boolean overBudget;

    GuestDelayMonitor(PairMember member, Consumer<ReplicaEvent> listener) {
        this.member = member;
        this.listener = listener;
    }

    boolean isOverBudget() {
        return overBudget;
    }

    /** Blocks until the pair ends. */
    void run() {
        while (Await.sleepMillis(INTERVAL.toMillis())
                && member.replica().isConsideredRunning()
                && !member.peerLossHandler().isLeavingPair()) {
            var write = meanWriteTime();
            var checkpoint = member.checkpoints().takeLongestCheckpoint();
            overBudget =
                    write.compareTo(WRITE_BUDGET) > 0
                            || checkpoint.compareTo(CHECKPOINT_BUDGET) > 0;
            // QEMU counts a write only when it completes, so a long write stands for several
            // samples.
            delayedSeconds.add(overBudget ? Math.max(1, write.toSeconds()) : 0);
            if (delayedSeconds.size() > WINDOW_SECONDS) {
                delayedSeconds.removeFirst();
            }
            if (delayedSeconds.stream().mapToLong(Long::longValue).sum() >= MIN_DELAYED_SECONDS) {
                listener.accept(
                        new ReplicaEvent.GuestDelayed(
                                member.replica().replicaId(), member.state().peer()));
            }
        }
        overBudget = false;
    }

    /**
     * Keeps at most one query pending. QEMU stops reading commands once a few are queued, even the
     * command that would disconnect it from a hung peer.
     */
    private Duration meanWriteTime() {
        var client = member.replica().qmp();
        if (client == null) {
            return Duration.ZERO;
        }
        if (query.isDone()) {
            query = client.execute("query-blockstats", QUERY_TIMEOUT).toCompletableFuture();
        }
        try {
            var writes = parse(query.get(INTERVAL.toMillis(), TimeUnit.MILLISECONDS));
            var earlier = lastWrites.orElse(writes);
            lastWrites = Optional.of(writes);
            return Duration.ofNanos(
                    (writes.nanos() - earlier.nanos())
                            / Math.max(1, writes.count() - earlier.count()));
        } catch (TimeoutException _) {
            // QEMU may be blocked on its peer.
            return INTERVAL;
        } catch (ExecutionException _) {
            // Failures of QEMU are detected elsewhere.
            return Duration.ZERO;
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
            return Duration.ZERO;
        }
    }

    private static Writes parse(JsonNode disks) {
        long count = 0;
        long nanos = 0;
        for (var disk : disks) {
            var stats = disk.path("stats");
            count += stats.path("wr_operations").asLong(0);
            nanos +=
                    stats.path("wr_total_time_ns").asLong(0)
                            + stats.path("flush_total_time_ns").asLong(0);
        }
        return new Writes(count, nanos);
    }
}

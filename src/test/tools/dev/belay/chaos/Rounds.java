package dev.belay.chaos;

import dev.belay.chaos.Schedule.Moment;
import dev.belay.chaos.Schedule.Round;
import dev.belay.chaos.Schedule.Step;
import dev.belay.lab.LabException;
import dev.belay.lab.LabOptions.Progress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;

/** Carries out one round after the other: faults, mending, and rest until all is protected. */
final class Rounds {
    private static final Duration FOR_THE_MOMENT = Duration.ofSeconds(10);
    private static final Duration LASTS = Duration.ofSeconds(6);

    private static final Duration POWER_AGAIN = Duration.ofSeconds(5);

    /** Longer than the judge allows, so that it sees what did not come back. */
    private static final Duration MOST_REST = Duration.ofSeconds(160);

    private final TestedCluster cluster;
    private final List<String> vms;
    private final Claims claims;
    private final Recorder recorder;
    private final Patience patience;
    private final Progress progress;
    private final Breaker breaker;
    private final AtomicLong faults = new AtomicLong();
    private final AtomicLong refused = new AtomicLong();

    Rounds(
            TestedCluster cluster,
            List<String> vms,
            Claims claims,
            Recorder recorder,
            Patience patience,
            Progress progress) {
        this.cluster = cluster;
        this.vms = List.copyOf(vms);
        this.claims = claims;
        this.recorder = recorder;
        this.patience = patience;
        this.progress = progress;
        this.breaker = new Breaker(cluster, cluster.diskActions(recorder));
    }

    /** How many faults came to pass. Orders may be refused, and do not count then. */
    long faults() {
        return faults.get() - refused.get();
    }

    /**
     * @return whether all was protected again in the end
     */
    boolean run(Round round) {
        var begun = System.nanoTime();
        var threads = new ArrayList<Thread>();
        for (var step : round.steps()) {
            threads.add(Thread.ofPlatform().name(step.kind().word()).start(() -> run(step, begun)));
        }
        threads.forEach(Rounds::join);
        return rest();
    }

    /** Waits for protection again: a short fault can end before the status reflects it. */
    void settle() {
        claims.forget();
        patience.await(MOST_REST, () -> claims.areFull(LASTS));
    }

    private void run(Step step, long begun) {
        var vm = vms.get(step.vm());
        patience.sleep(step.after().minusNanos(System.nanoTime() - begun));
        patience.await(FOR_THE_MOMENT, () -> isNow(step.moment(), vm));
        if (patience.isOver()) {
            return;
        }
        long id = faults.incrementAndGet();
        var node = "";
        TestedCluster.Mending mending = () -> {};
        try {
            node = node(step.role(), vm);
            note(id, step, vm, node);
            mending = breaker.begin(step.kind(), vm, node);
            recorder.note("chaos", "on", "id", id);
            patience.sleep(step.lasts());
        } catch (NotDone e) {
            // An order that is refused is an answer, too.
            mending = e.undoing();
            refused.incrementAndGet();
            recorder.note("chaos", "refused", "id", id, "text", String.valueOf(e.getMessage()));
        } catch (LabException e) {
            refused.incrementAndGet();
            recorder.note("chaos", "refused", "id", id, "text", String.valueOf(e.getMessage()));
        } finally {
            mend(mending, id);
        }
    }

    /**
     * The node with this role. While a leader is elected, nobody may know it, so that is waited
     * for.
     */
    private String node(Schedule.Role role, String vm) {
        var found = new AtomicReference<>("");
        patience.await(
                FOR_THE_MOMENT,
                () -> {
                    try {
                        found.set(breaker.node(role, vm));
                        return true;
                    } catch (LabException e) {
                        return false;
                    }
                });
        return found.get();
    }

    private void note(long id, Step step, String vm, String node) {
        progress.say("%s, %s (%s)".formatted(step.kind().word(), node, vm));
        if (Schedule.hitsTheGuest(step.kind())) {
            recorder.note(
                    "chaos", "begin", "id", id, "kind", step.kind().word(), "on", node, "vm", vm);
        } else if (step.kind() == FaultKind.LOAD || step.kind() == FaultKind.JOIN) {
            recorder.note("chaos", "begin", "id", id, "kind", step.kind().word(), "about", vm);
        } else {
            recorder.note(
                    "chaos",
                    "begin",
                    "id",
                    id,
                    "kind",
                    step.kind().word(),
                    "on",
                    node,
                    "role",
                    step.role().word(),
                    "about",
                    vm);
        }
    }

    private void mend(TestedCluster.Mending mending, long id) {
        var mended = Patience.mend(MOST_REST, mending);
        if (!mended) {
            progress.say("NOT REPAIRED: fault %d, see the history".formatted(id));
        }
        recorder.note("chaos", mended ? "off" : "stuck", "id", id);
    }

    private boolean isNow(Moment moment, String vm) {
        return switch (moment) {
            case ANY -> true;
            case FAILING_OVER ->
                    claims.says(vm, List.of("FailingOver", "Waiting", "Starting", "GoingSolo"));
            case GETTING_A_COPY -> claims.says(vm, List.of("Raising"));
        };
    }

    private boolean rest() {
        // Two faults at once may have left a node without power.
        cluster.startAll();
        var fencing = cluster.lateFencing();
        for (long left = fencing.dividedBy(POWER_AGAIN); left > 0; left--) {
            if (patience.await(POWER_AGAIN, () -> claims.areFull(LASTS))) {
                return true;
            }
            cluster.startAll();
        }
        return patience.await(MOST_REST.minus(fencing), () -> claims.areFull(LASTS));
    }

    private static void join(Thread thread) {
        try {
            thread.join();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new LabException("interrupted", e);
        }
    }
}

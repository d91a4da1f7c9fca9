package dev.belay.bench;

import dev.belay.lab.LabException;

/**
 * What Belay counted of a VM's checkpoints in a span of time.
 *
 * @param diverged how many of them came early
 * @param delayMillis the delay between them at the end
 */
record Checkpoints(double seconds, long count, long diverged, long pausedMillis, long delayMillis) {
    /**
     * Whether checkpoints come early shows only if the delay between them is this many pauses long.
     */
    private static final int TOLD_APART = 3;

    /** What the VM's first server has counted since it got into lockstep. */
    static Checkpoints soFar(PairStage stage) {
        var figures = stage.vm().path("lockstep");
        if (!figures.isObject()) {
            throw new LabException("the VM reports no lockstep statistics: " + stage.vm());
        }
        return new Checkpoints(
                System.nanoTime() / 1e9,
                figures.path("checkpoints").asLong(),
                figures.path("diverged").asLong(),
                figures.path("pausedMillis").asLong(),
                figures.path("delayMillis").asLong());
    }

    /**
     * @param before what {@link #soFar} said at the beginning
     */
    static Checkpoints since(Checkpoints before, PairStage stage) {
        return soFar(stage).minus(before);
    }

    Checkpoints minus(Checkpoints before) {
        return new Checkpoints(
                seconds - before.seconds,
                count - before.count,
                diverged - before.diverged,
                pausedMillis - before.pausedMillis,
                delayMillis);
    }

    Checkpoints and(Checkpoints more) {
        return new Checkpoints(
                seconds + more.seconds,
                count + more.count,
                diverged + more.diverged,
                pausedMillis + more.pausedMillis,
                more.delayMillis);
    }

    double perSecond() {
        return count / seconds;
    }

    /** How long the guest paused for a checkpoint, on average. */
    double pauseMillis() {
        return count == 0 ? 0 : (double) pausedMillis / count;
    }

    /** How much of the time the guest was paused. */
    double percentPaused() {
        return pausedMillis / seconds / 10;
    }

    /**
     * How many checkpoints came early. That cannot be told when the delay is hardly longer than a
     * pause, as even one that comes right after another has the pause between them.
     */
    String early() {
        return delayMillis < TOLD_APART * pauseMillis()
                ? "-"
                : "%d of %d".formatted(diverged, count);
    }
}

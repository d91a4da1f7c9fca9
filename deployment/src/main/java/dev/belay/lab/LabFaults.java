package dev.belay.lab;

import dev.belay.os.TimeMark;
import java.time.Duration;
import java.time.Instant;
import java.util.UUID;

/** What can happen to the nodes of a lab. */
record LabFaults(LabHandle lab) {
    private static final long SHORTEST_FLAP_MILLIS = 100;

    /** The same time as the TimeoutStopSec of belay-node.service. */
    private static final Duration SHUTDOWN = Duration.ofMinutes(28);

    /**
     * Cuts a node's power: its links drop first, silently, then everything that runs there gets
     * SIGKILL. Nobody receives a last word from it. Its VM disk loses what was not flushed.
     *
     * @return when the links were dropped, just before
     */
    Instant kill(String node) {
        return powerOff(node, false);
    }

    private Instant powerOff(String node, boolean synced) {
        var state = lab.state();
        var victim = state.node(node);
        if (!lab.isPowered(node)) {
            throw new LabException(node + " is already off");
        }
        var network = new LabNetwork(state);
        var at = network.dropLinks(victim);
        lab.processes(node).kill(() -> new PartFaults(lab).letDie(node));
        network.unplug(victim);
        try {
            if (synced) {
                Shell.attempt("", "sync", "--file-system", lab.disks().folder(node).toString());
            } else {
                new PartFaults(lab).dropUnflushed(node);
            }
        } finally {
            lab.files(node).markOff();
        }
        return at;
    }

    /**
     * Shuts a node down as {@code poweroff} does: its process is asked to end and takes its time,
     * then the power goes.
     */
    Instant shutDown(String node) {
        lab.requirePower(node);
        var files = lab.files(node);
        var jvm = lab.jvm(node);
        files.markStopping();
        files.supervisor().ifPresent(lab.processes(node)::kill);
        jvm.flatMap(pid -> ProcessHandle.of(pid))
                .ifPresent(process -> {
                    lab.progress().say(node + " is shutting down; evacuating its VMs first");
                    process.destroy();
                    await(process, SHUTDOWN);
                });
        return powerOff(node, true);
    }

    /**
     * Waits for the end of a process by looking again and again: if the process is not its child,
     * Java tells that only seconds later.
     */
    private static void await(ProcessHandle process, Duration limit) {
        var end = TimeMark.after(limit);
        while (process.isAlive() && !end.hasPassed()) {
            Shell.pause(20);
        }
    }

    /**
     * SIGKILL to everything on a node while its kernel and its links live on: the others hear of it
     * by FIN and RST. It is the same boot if the node is started again.
     *
     * @return just before the signals
     */
    Instant killProcesses(String node) {
        lab.requirePower(node);
        return lab.processes(node).killPrograms();
    }

    /**
     * SIGKILL to the node's JVM only; its guests go on. Its supervisor starts it again at once.
     *
     * @return just before the signal
     */
    Instant crash(String node) {
        lab.requirePower(node);
        var pid =
                lab.jvm(node)
                        .orElseThrow(
                                () -> new LabException("the JVM on " + node + " is not running"));
        var at = Instant.now();
        lab.processes(node).kill(pid);
        return at;
    }

    /** Like {@link #crash}, and the JVM stays away until {@link #start}. */
    Instant crashForGood(String node) {
        lab.requirePower(node);
        lab.files(node).supervisor().ifPresent(lab.processes(node)::kill);
        return crash(node);
    }

    /** SIGSTOP to everything on a node, JVM, QEMUs and storage daemons. */
    void pause(String node) {
        lab.requirePower(node);
        lab.processes(node).stop();
    }

    /** SIGCONT to everything on a node. */
    void resume(String node) {
        lab.requirePower(node);
        lab.processes(node).resume();
    }

    /**
     * Lets a node's cluster network silently drop packets: nobody is told, nothing is refused. This
     * adds to what is cut already, and outlasts a power cut, as a broken cable would.
     */
    void cut(String node, Lab.Direction direction) {
        var state = lab.state();
        new LabNetwork(state)
                .cut(
                        state.node(node),
                        direction != Lab.Direction.OUT,
                        direction != Lab.Direction.IN);
    }

    /**
     * As {@link #cut(String, Lab.Direction)}, but only between two nodes: everybody else hears
     * both.
     */
    void cut(String node, String other, Lab.Direction direction) {
        if (node.equals(other)) {
            throw new LabUsageException(
                    node + " cannot be cut off from itself; specify another node");
        }
        var state = lab.state();
        new LabNetwork(state)
                .cut(
                        state.node(node),
                        state.node(other),
                        direction != Lab.Direction.OUT,
                        direction != Lab.Direction.IN);
    }

    void lose(String node) {
        var state = lab.state();
        new LabNetwork(state).lose(state.node(node));
    }

    void slow(String node, int megabits) {
        lab.requirePower(node);
        var state = lab.state();
        new LabNetwork(state).slow(state.node(node), megabits);
    }

    /** Undoes every {@link #cut} of that node, and what else its cable suffers from. */
    void heal(String node) {
        var state = lab.state();
        new LabNetwork(state).heal(state.node(node));
    }

    void flap(String node, Duration every, Duration span) {
        if (every.toMillis() < SHORTEST_FLAP_MILLIS) {
            throw new LabUsageException(
                    "the flap interval must be at least " + SHORTEST_FLAP_MILLIS + " ms");
        }
        var state = lab.state();
        var cable = state.node(node);
        var end = TimeMark.after(span);
        long cut = every.toMillis();
        try {
            for (long left = span.toMillis(); left > 0; left = end.remaining().toMillis()) {
                new LabNetwork(state).cutFor(cable, Duration.ofMillis(Math.min(cut, left)));
                Shell.pause(Math.min(2 * cut, left));
            }
        } finally {
            heal(node);
        }
    }

    void clock(String node, Duration ahead) {
        var files = lab.files(lab.state().node(node).name());
        if (!files.hasClock()) {
            throw new LabException(
                    "the nodes in lab "
                            + lab.name()
                            + " use the host's clock; start the lab with `belay lab up --fake-clock`");
        }
        files.setClock(ahead);
    }

    /**
     * Starts what does not run: after a power cut as a new boot, after a crash as the same one.
     * Does not wait till it is ready.
     *
     * @return false if the node runs, and nothing was changed
     */
    boolean start(String node) {
        try (var _ = LabStore.lock()) {
            var state = lab.state();
            var known = state.node(node);
            if (!lab.isPowered(node)) {
                if (lab.processes(node).exists()) {
                    // A fence agent cut the power.
                    new PartFaults(lab).dropUnflushed(node);
                }
                var booted =
                        lab.store()
                                .update(
                                        lab.name(),
                                        current ->
                                                current.with(
                                                        node,
                                                        off ->
                                                                off.booted(
                                                                        UUID.randomUUID()
                                                                                .toString())));
                var network = new LabNetwork(booted);
                // Whatever an earlier start that was cut short has left.
                network.unplug(known);
                network.plug(known);
                new PartFaults(lab).outlastPowerCut(node);
                lab.files(node).boot(booted, booted.node(node));
                lab.files(node).launch(booted, booted.node(node));
                return true;
            }
            if (lab.supervised(node)) {
                return false;
            }
            lab.jvm(node).ifPresent(lab.processes(node)::kill);
            lab.files(node).launch(state, known);
            return true;
        }
    }
}

package dev.belay.lab;

import dev.belay.os.TimeMark;
import java.time.Duration;
import java.time.Instant;
import java.util.UUID;

/** What can happen to the nodes of a lab. */
record LabFaults(LabHandle lab) {
    private static final long MIN_FLAP_MILLIS = 100;

    /** The same time as the TimeoutStopSec of belay-node.service. */
    private static final Duration SHUTDOWN_TIMEOUT = Duration.ofMinutes(28);

    /**
     * Cuts a node's power: its links drop first, silently, then everything that runs there gets
     * SIGKILL. Nobody receives a last word from it. Its VM disk loses what was not flushed.
     *
     * @return when the links were dropped, just before
     */
    Instant kill(String node) {
        return powerOff(node, false);
    }

    private Instant powerOff(String node, boolean flushDisk) {
        var state = lab.state();
        var victim = state.node(node);
        if (!lab.isPoweredOn(node)) {
            throw new LabException(node + " is already off");
        }
        var network = new LabNetwork(state);
        var killedAt = network.dropLinks(victim);
        lab.processes(node).kill(() -> new ComponentFaultInjector(lab).thawHungDisk(node));
        network.detachNode(victim);
        try {
            if (flushDisk) {
                Shell.tryRun("", "sync", "--file-system", lab.disks().mountPoint(node).toString());
            } else {
                new ComponentFaultInjector(lab).dropUnflushedWrites(node);
            }
        } finally {
            lab.files(node).markOff();
        }
        return killedAt;
    }

    /**
     * Shuts a node down as {@code poweroff} does: its process is asked to end and takes its time,
     * then the power goes.
     */
    Instant shutDown(String node) {
        lab.requirePoweredOn(node);
        var files = lab.files(node);
        var jvmPid = lab.jvmPid(node);
        files.markStopping();
        files.supervisorPid().ifPresent(lab.processes(node)::kill);
        jvmPid.flatMap(pid -> ProcessHandle.of(pid))
                .ifPresent(process -> {
                    lab.progress().report(node + " is shutting down; evacuating its VMs first");
                    process.destroy();
                    awaitExit(process, SHUTDOWN_TIMEOUT);
                });
        return powerOff(node, true);
    }

    /**
     * Waits for the end of a process by looking again and again: if the process is not its child,
     * Java tells that only seconds later.
     */
    private static void awaitExit(ProcessHandle process, Duration timeout) {
        var deadline = TimeMark.after(timeout);
        while (process.isAlive() && !deadline.hasPassed()) {
            Shell.sleep(20);
        }
    }

    /**
     * SIGKILL to everything on a node while its kernel and its links live on: the others hear of it
     * by FIN and RST. It is the same boot if the node is started again.
     *
     * @return just before the signals
     */
    Instant killProcesses(String node) {
        lab.requirePoweredOn(node);
        return lab.processes(node).killAllExceptTunnelDaemon();
    }

    /**
     * SIGKILL to the node's JVM only; its guests go on. Its supervisor starts it again at once.
     *
     * @return just before the signal
     */
    Instant crash(String node) {
        lab.requirePoweredOn(node);
        var pid =
                lab.jvmPid(node)
                        .orElseThrow(
                                () -> new LabException("the JVM on " + node + " is not running"));
        var killedAt = Instant.now();
        lab.processes(node).kill(pid);
        return killedAt;
    }

    /** Like {@link #crash}, and the JVM stays away until {@link #start}. */
    Instant crashWithoutRestart(String node) {
        lab.requirePoweredOn(node);
        lab.files(node).supervisorPid().ifPresent(lab.processes(node)::kill);
        return crash(node);
    }

    /** SIGSTOP to everything on a node, JVM, QEMUs and storage daemons. */
    void pause(String node) {
        lab.requirePoweredOn(node);
        lab.processes(node).pause();
    }

    /** SIGCONT to everything on a node. */
    void resume(String node) {
        lab.requirePoweredOn(node);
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
    void cut(String node, String peer, Lab.Direction direction) {
        if (node.equals(peer)) {
            throw new LabUsageException(
                    node + " cannot be cut off from itself; specify another node");
        }
        var state = lab.state();
        new LabNetwork(state)
                .cut(
                        state.node(node),
                        state.node(peer),
                        direction != Lab.Direction.OUT,
                        direction != Lab.Direction.IN);
    }

    void addPacketLoss(String node) {
        var state = lab.state();
        new LabNetwork(state).addPacketLoss(state.node(node));
    }

    void limitBandwidth(String node, int megabitsPerSecond) {
        lab.requirePoweredOn(node);
        var state = lab.state();
        new LabNetwork(state).limitBandwidth(state.node(node), megabitsPerSecond);
    }

    /** Undoes every {@link #cut} of that node, and what else its cable suffers from. */
    void heal(String node) {
        var state = lab.state();
        new LabNetwork(state).heal(state.node(node));
    }

    void flap(String node, Duration interval, Duration duration) {
        if (interval.toMillis() < MIN_FLAP_MILLIS) {
            throw new LabUsageException(
                    "the flap interval must be at least " + MIN_FLAP_MILLIS + " ms");
        }
        var state = lab.state();
        var target = state.node(node);
        var end = TimeMark.after(duration);
        long intervalMillis = interval.toMillis();
        try {
            for (long remainingMillis = duration.toMillis(); remainingMillis > 0; remainingMillis = end.remaining().toMillis()) {
                new LabNetwork(state).cutFor(target, Duration.ofMillis(Math.min(intervalMillis, remainingMillis)));
                Shell.sleep(Math.min(2 * intervalMillis, remainingMillis));
            }
        } finally {
            heal(node);
        }
    }

    void shiftClock(String node, Duration offset) {
        var files = lab.files(lab.state().node(node).name());
        if (!files.hasFakeClock()) {
            throw new LabException(
                    "the nodes in lab "
                            + lab.name()
                            + " use the host's clock; start the lab with `belay lab up --fake-clock`");
        }
        files.setClockOffset(offset);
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
            var target = state.node(node);
            if (!lab.isPoweredOn(node)) {
                if (lab.processes(node).namespaceExists()) {
                    // A fence agent cut the power.
                    new ComponentFaultInjector(lab).dropUnflushedWrites(node);
                }
                var bootedState =
                        lab.store()
                                .update(
                                        lab.name(),
                                        current ->
                                                current.withUpdatedNode(
                                                        node,
                                                        stoppedNode ->
                                                                stoppedNode.withNewBoot(
                                                                        UUID.randomUUID()
                                                                                .toString())));
                var network = new LabNetwork(bootedState);
                // Whatever an earlier start that was cut short has left.
                network.detachNode(target);
                network.attachNode(target);
                new ComponentFaultInjector(lab).reinjectAfterPowerCut(node);
                lab.files(node).prepareBoot(bootedState, bootedState.node(node));
                lab.files(node).launch(bootedState, bootedState.node(node));
                return true;
            }
            if (lab.isSupervised(node)) {
                return false;
            }
            lab.jvmPid(node).ifPresent(lab.processes(node)::kill);
            lab.files(node).launch(state, target);
            return true;
        }
    }
}

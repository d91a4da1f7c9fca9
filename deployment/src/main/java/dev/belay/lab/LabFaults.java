package dev.belay.lab;

import dev.belay.os.TimeMark;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.UUID;

/**
 * Injects faults into a test cluster on one machine. {@link Lab} documents each fault. A node's
 * supervisor is the process that restarts its JVM.
 */
record LabFaults(LabHandle lab) {
    private static final long MIN_FLAP_MILLIS = 100;

    /** Matches TimeoutStopSec in belay-node.service. */
    private static final Duration SHUTDOWN_TIMEOUT = Duration.ofMinutes(28);

    /**
     * Simulates a power cut, in which the node's VM disk loses all unflushed writes.
     *
     * @return the time just before the node's network links went down
     */
    Instant cutPower(String node) {
        return powerOff(node, false);
    }

    private Instant powerOff(String node, boolean flushDisk) {
        var state = lab.state();
        var target = state.node(node);
        if (!lab.isPoweredOn(node)) {
            throw new LabException(node + " is already off");
        }
        var network = new LabNetwork(state);
        var killedAt = network.takeLinksDown(target);
        lab.processes(node).killAll(() -> new ComponentFaultInjector(lab).suspendForPowerCut(node));
        network.detachNode(target);
        try {
            if (flushDisk) {
                Shell.tryRun("", "sync", "--file-system", lab.disks().mountPoint(node).toString());
            } else {
                new ComponentFaultInjector(lab).dropUnflushedWrites(node);
            }
        } finally {
            lab.files(node).markPoweredOff();
        }
        return killedAt;
    }

    /**
     * Shuts a node down like {@code poweroff}: sends SIGTERM, waits for the JVM to exit, then cuts
     * the power.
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
     * Polls for the exit, because {@code onExit} takes seconds to detect the exit of a non-child
     * process.
     */
    private static void awaitExit(ProcessHandle process, Duration timeout) {
        var deadline = TimeMark.after(timeout);
        while (process.isAlive() && !deadline.hasPassed()) {
            Shell.sleep(20);
        }
    }

    Instant killProcesses(String node) {
        lab.requirePoweredOn(node);
        return lab.processes(node).killAllExceptTunnelDaemon();
    }

    private long requireJvmPid(String node) {
        lab.requirePoweredOn(node);
        return lab.jvmPid(node)
                .orElseThrow(() -> new LabException("the JVM on " + node + " is not running"));
    }

    Instant crashJvm(String node) {
        var pid = requireJvmPid(node);
        var killedAt = Instant.now();
        lab.processes(node).kill(pid);
        return killedAt;
    }

    Instant crashJvmWithoutRestart(String node) {
        lab.requirePoweredOn(node);
        lab.files(node).supervisorPid().ifPresent(lab.processes(node)::kill);
        return crashJvm(node);
    }

    void pause(String node) {
        lab.requirePoweredOn(node);
        lab.processes(node).pause();
    }

    void resume(String node) {
        lab.requirePoweredOn(node);
        if (!resumeHungJvm(node)) {
            lab.processes(node).resume();
        }
    }

    void pauseJvm(String node) {
        lab.processes(node).pause(requireJvmPid(node));
    }

    /**
     * Undoes {@link #pauseJvm}, and returns whether it was in effect. A guest stays paused if its
     * watchdog paused it in the meantime.
     */
    boolean resumeHungJvm(String node) {
        var hungJvm = lab.hungJvmPid(node);
        hungJvm.ifPresent(pid -> lab.processes(node).resume(pid));
        return hungJvm.isPresent();
    }

    void repairNode(String node) {
        new ComponentFaultInjector(lab).repair(node, List.of(ComponentFault.Component.values()));
        healNetwork(node);
        resumeHungJvm(node);
    }

    void setSwitchPower(boolean on) {
        // A node that starts concurrently must not miss the change.
        try (var _ = LabStore.lock()) {
            new LabNetwork(lab.state()).setSwitchPower(on);
        }
    }

    void cutNetwork(String node, Lab.Direction direction) {
        var state = lab.state();
        new LabNetwork(state)
                .cut(
                        state.node(node),
                        direction != Lab.Direction.OUT,
                        direction != Lab.Direction.IN);
    }

    void cutNetwork(String node, String peer, Lab.Direction direction) {
        if (node.equals(peer)) {
            throw new LabUsageException(
                    node + " cannot be cut off from itself; specify another node");
        }
        var state = lab.state();
        new LabNetwork(state)
                .cutBetween(
                        state.node(node),
                        state.node(peer),
                        direction != Lab.Direction.OUT,
                        direction != Lab.Direction.IN);
    }

    void limitBandwidth(String node, int megabitsPerSecond) {
        lab.requirePoweredOn(node);
        var state = lab.state();
        new LabNetwork(state).limitBandwidth(state.node(node), megabitsPerSecond);
    }

    void healNetwork(String node) {
        var state = lab.state();
        new LabNetwork(state).heal(state.node(node));
        new ComponentFaultInjector(lab).repair(node, List.of(ComponentFault.Component.LINK));
    }

    void flapNetwork(String node, Duration interval, Duration duration) {
        if (interval.toMillis() < MIN_FLAP_MILLIS) {
            throw new LabUsageException(
                    "the flap interval must be at least " + MIN_FLAP_MILLIS + " ms");
        }
        var state = lab.state();
        var target = state.node(node);
        var deadline = TimeMark.after(duration);
        long intervalMillis = interval.toMillis();
        try {
            for (long remainingMillis = duration.toMillis();
                    remainingMillis > 0;
                    remainingMillis = deadline.remaining().toMillis()) {
                new LabNetwork(state)
                        .cutFor(
                                target,
                                Duration.ofMillis(Math.min(intervalMillis, remainingMillis)));
                Shell.sleep(Math.min(2 * intervalMillis, remainingMillis));
            }
        } finally {
            healNetwork(node);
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

    /** Powers on all nodes that are off at the same time. */
    void powerOnAll() {
        try (var _ = LabStore.lock()) {
            var nodes = lab.nodes().stream().filter(node -> !lab.isPoweredOn(node)).toList();
            nodes.forEach(this::prepareBoot);
            lab.launchTogether(nodes);
            nodes.forEach(new ComponentFaultInjector(lab)::reinjectAfterLaunch);
        }
    }

    /**
     * Starts a stopped node without waiting until it is ready. Returns false if it was already
     * running.
     */
    boolean start(String node) {
        try (var _ = LabStore.lock()) {
            var state = lab.state();
            var target = state.node(node);
            if (!lab.isPoweredOn(node)) {
                var bootedState = prepareBoot(node);
                lab.files(node).launch(bootedState, bootedState.node(node));
                new ComponentFaultInjector(lab).reinjectAfterLaunch(node);
                return true;
            }
            if (lab.isSupervisorRunning(node)) {
                return false;
            }
            lab.jvmPid(node).ifPresent(lab.processes(node)::kill);
            lab.files(node).launch(state, target);
            new ComponentFaultInjector(lab).reinjectAfterLaunch(node);
            return true;
        }
    }

    private LabState prepareBoot(String node) {
        var target = lab.state().node(node);
        if (lab.processes(node).namespaceExists()) {
            // A leftover namespace means that the fence agent powered the node off. The
            // agent does not drop unflushed writes, so drop them now.
            new ComponentFaultInjector(lab).suspendForPowerCut(node);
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
                                                                UUID.randomUUID().toString())));
        var network = new LabNetwork(bootedState);
        // Remove the leftovers of an interrupted start.
        network.detachNode(target);
        network.attachNode(target);
        new ComponentFaultInjector(lab).reinjectAfterPowerCut(node);
        lab.files(node).prepareBoot(bootedState, bootedState.node(node));
        return bootedState;
    }
}

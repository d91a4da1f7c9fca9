package dev.belay.explore;

import dev.belay.decision.VmInput;
import dev.belay.explore.World.JvmState;
import java.util.List;

/**
 * Applies the simulation steps that affect nodes and their processes. Each method returns whether
 * its step was applicable. Node 0 is the witness, and node {@code n + 1} runs on server {@code n}.
 * A step's operand {@code a} selects the node or server. The meaning of operand {@code b} depends
 * on the {@link Step.Verb}.
 */
final class NodeSteps {
    private final World world;
    private final EntityRuntime entityRuntime;

    NodeSteps(World world, EntityRuntime entityRuntime) {
        this.world = world;
        this.entityRuntime = entityRuntime;
    }

    /**
     * Applies a step to node {@code a}, or for POWER_OFF and POWER_ON to server {@code a}. For
     * PARTITION, {@code b == 1} leaves the node connected to both partitions.
     */
    boolean applyNodeStep(Step step) {
        int targetIndex = step.a();
        return switch (step.verb()) {
            case CRASH ->
                    world.jvmStates[targetIndex] != JvmState.DOWN
                            && world.hasPower(targetIndex)
                            && crash(targetIndex);
            case START ->
                    world.jvmStates[targetIndex] == JvmState.DOWN
                            && world.hasPower(targetIndex)
                            && start(targetIndex);
            case FREEZE -> changeJvmState(targetIndex, JvmState.UP, JvmState.PAUSED);
            case THAW -> changeJvmState(targetIndex, JvmState.PAUSED, JvmState.UP);
            case POWER_OFF ->
                    world.servers[targetIndex].poweredOn && powerOff(world.servers[targetIndex]);
            case POWER_ON -> {
                if (world.servers[targetIndex].poweredOn) {
                    yield false;
                }
                world.servers[targetIndex].powerOn();
                yield true;
            }
            case DISCONNECT -> {
                world.outboundCut[targetIndex] |= (step.b() & 1) != 0;
                world.inboundCut[targetIndex] |= (step.b() & 2) != 0;
                yield true;
            }
            case RECONNECT -> {
                boolean wasCut =
                        world.isDisconnected(targetIndex)
                                || world.partitions[targetIndex] != World.MAIN_PARTITION;
                world.partitions[targetIndex] = World.MAIN_PARTITION;
                world.outboundCut[targetIndex] = false;
                world.inboundCut[targetIndex] = false;
                yield wasCut;
            }
            case PARTITION -> {
                int before = world.partitions[targetIndex];
                world.partitions[targetIndex] =
                        step.b() == 1
                                ? World.MAIN_PARTITION | World.ISOLATED_PARTITION
                                : World.ISOLATED_PARTITION;
                yield before != world.partitions[targetIndex];
            }
            case DRIFT_CLOCK -> driftClock(targetIndex, step.b());
            default -> throw new IllegalArgumentException(step.toString());
        };
    }

    private boolean crash(int node) {
        if (node == 0) {
            world.jvmStates[0] = JvmState.DOWN;
        } else {
            world.servers[node - 1].stopNodeProcess(world);
        }
        world.entities.removeIf(entity -> entity.node == node);
        return true;
    }

    private boolean start(int node) {
        if (node == 0) {
            world.jvmStates[0] = JvmState.UP;
        } else {
            world.servers[node - 1].startNodeProcess(world);
        }
        return true;
    }

    private boolean changeJvmState(int node, JvmState from, JvmState to) {
        if (world.jvmStates[node] != from) {
            return false;
        }
        world.jvmStates[node] = to;
        return true;
    }

    boolean powerOff(ServerModel server) {
        if (server.poweredOn) {
            server.powerOff(world);
            world.entities.removeIf(entity -> entity.node == server.nodeIndex());
        }
        return true;
    }

    /**
     * Shifts a clock by one tick. Drift is rate-limited, so that it stays within the lease's safety
     * margin.
     */
    private boolean driftClock(int node, int ticks) {
        if (world.ticksSinceClockDrift[node] < world.config.minDriftIntervalTicks()
                || Math.abs(ticks) != 1) {
            return false;
        }
        world.ticksSinceClockDrift[node] = 0;
        world.clocks[node] += ticks;
        if (node > 0) {
            world.servers[node - 1].hypervisor.fireWatchdogs(world);
        }
        return true;
    }

    /**
     * Applies a step to server {@code a} or to its QEMU process with index {@code b}. The STOP and
     * CONTINUE verbs simulate SIGSTOP and SIGCONT.
     */
    boolean applyProcessStep(Step step) {
        var server = world.servers[step.a()];
        var qemus = server.hypervisor.qemus;
        if (!server.poweredOn) {
            return false;
        }
        if (step.verb() == Step.Verb.SUSPEND || step.verb() == Step.Verb.RESUME) {
            return setSuspended(server, step.verb() == Step.Verb.SUSPEND);
        }
        if (qemus.size() <= step.b()) {
            return false;
        }
        var qemu = qemus.get(step.b());
        return switch (step.verb()) {
            case STOP_QEMU -> replaceQemu(qemus, step.b(), qemu, qemu.withSuspended(true));
            case CONTINUE_QEMU ->
                    replaceQemu(
                            qemus,
                            step.b(),
                            qemu,
                            qemu.afterSigcont(
                                    world.config.isEnabled(Rule.WATCHDOG_PAUSE_SURVIVES_SIGNALS)));
            case STOP_WATCHDOG ->
                    replaceQemu(
                            qemus,
                            step.b(),
                            qemu,
                            qemu.withWatchdog(QemuModel.WatchdogState.STOPPED));
            case CONTINUE_WATCHDOG ->
                    replaceQemu(
                            qemus,
                            step.b(),
                            qemu,
                            qemu.withWatchdog(QemuModel.WatchdogState.RUNNING));
            case KILL_WATCHDOG -> {
                // The watchdog is QEMU's parent. If the watchdog dies, the kernel kills QEMU.
                if (world.config.isEnabled(Rule.WATCHDOG)) {
                    server.hypervisor.kill(world, qemu, VmInput.Cause.DIED);
                } else {
                    qemus.set(step.b(), qemu.withWatchdog(QemuModel.WatchdogState.KILLED));
                }
                yield true;
            }
            case KILL_QEMU -> {
                server.hypervisor.kill(world, qemu, VmInput.Cause.DIED);
                yield true;
            }
            case POWER_OFF_GUEST -> {
                // Both guests of a lockstep pair power off together. Only the primary reports the
                // power-off.
                if (qemu.role().isLockstepPrimary()) {
                    entityRuntime.onGuestPoweredOff(server, qemu);
                } else if (!qemu.role().isLockstepSecondary()) {
                    server.hypervisor.kill(world, qemu, VmInput.Cause.POWERED_OFF);
                }
                yield !qemu.role().isLockstepSecondary();
            }
            case PANIC, FAIL_DISK -> {
                entityRuntime.reportDiskFailureOrPanic(
                        server, qemu, step.verb() == Step.Verb.FAIL_DISK);
                yield true;
            }
            default -> throw new IllegalArgumentException(step.toString());
        };
    }

    private static boolean replaceQemu(
            List<QemuModel> qemus, int index, QemuModel before, QemuModel after) {
        qemus.set(index, after);
        return !before.equals(after);
    }

    /**
     * Suspends or resumes all processes on the server. After a resume, guests run immediately. A
     * watchdog whose deadline has expired does not fire until the next tick.
     */
    private boolean setSuspended(ServerModel server, boolean suspended) {
        int node = server.nodeIndex();
        if (world.jvmStates[node] == (suspended ? JvmState.PAUSED : JvmState.UP)) {
            return false;
        }
        if (world.jvmStates[node] != JvmState.DOWN) {
            world.jvmStates[node] = suspended ? JvmState.PAUSED : JvmState.UP;
        }
        server.hypervisor.qemus.replaceAll(qemu ->
                qemu.withSuspended(suspended)
                        .withWatchdog(
                                qemu.watchdog() == QemuModel.WatchdogState.KILLED
                                        ? QemuModel.WatchdogState.KILLED
                                        : suspended
                                                ? QemuModel.WatchdogState.STOPPED
                                                : QemuModel.WatchdogState.RUNNING));
        return true;
    }
}

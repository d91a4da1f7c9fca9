package dev.belay.explore;

import dev.belay.decision.server.ServerState;
import dev.belay.decision.vm.state.Rights;
import dev.belay.decision.vm.state.VmState;
import dev.belay.model.Desired;
import dev.belay.model.Epoch;
import dev.belay.model.Level;
import dev.belay.model.RunRight;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * What must hold. That epochs never fall and that a replay gives the live state is checked where it
 * may break.
 */
final class Laws {
    /** How the law that holds in the end is told. */
    static final String AT_REST = "desired state not reached";

    private Laws() {}

    /**
     * After every step: never two active copies of a VM, and none that is active although the
     * journal has given its right to another already. The second is the earlier sign: no start
     * before the proof.
     */
    static void check(World world) {
        for (int vm = 0; vm < world.setup.vms().size(); vm++) {
            check(world, vm);
        }
    }

    private static void check(World world, int vm) {
        var name = world.setup.vms().get(vm);
        RunRight active = null;
        RunRight writer = null;
        for (var machine : world.machines) {
            if (!machine.powered) {
                continue;
            }
            for (var qemu : machine.processes.all) {
                if (!qemu.right().vm().equals(name)) {
                    continue;
                }
                if (machine.processes.isActive(world, qemu)) {
                    active = only(active, qemu.right(), "two active copies");
                    mayBeHeard(world, machine, qemu);
                }
                if (world.setup.shared()
                        && !qemu.stopped()
                        && !qemu.part().isEmpty()
                        && !qemu.part().isPaused()) {
                    writer = only(writer, qemu.right(), "two writers of one disk");
                }
            }
        }
        if (world.setup.pairs()
                && world.journal.vm(vm) instanceof VmState.Present
                && !world.legs.isWhole(vm)) {
            throw new Broken("no disk copy has all acknowledged writes: " + name);
        }
        if (world.setup.pairs() && world.journal.vm(vm) instanceof VmState.Present state) {
            for (var server : state.vm().legs()) {
                newestIsWhole(world, world.setup.server(server), vm);
            }
            copyHasAll(world, state, vm);
        }
    }

    /** The guest waits for its copy until the journal has outdated that. */
    private static void copyHasAll(World world, VmState.Present state, int vm) {
        var copy =
                state instanceof VmState.Running r ? r.vm().mirror() : Optional.<RunRight>empty();
        if (copy.isPresent() && world.legs.isStale(world.setup.server(copy.get().server()), vm)) {
            throw new Broken(
                    "%s and its copy on %s: that lacks an acknowledged write"
                            .formatted(world.setup.vms().get(vm), copy.get().server()));
        }
    }

    /** Or the VM would never start again where its newest bytes are. */
    private static void newestIsWhole(World world, int server, int vm) {
        if (world.legs.isFilling(server, vm)) {
            throw new Broken(
                    "the disk of %s on %s counts as one of the newest and is marked as half a copy"
                            .formatted(world.setup.vms().get(vm), world.machines[server].name()));
        }
    }

    private static RunRight only(@Nullable RunRight first, RunRight second, String law) {
        if (first != null) {
            throw new Broken(law + ": " + first + " and " + second);
        }
        return second;
    }

    /**
     * Who holds the right is heard, and one that lost only as long as it says nothing that the
     * winner does not say, too.
     */
    static void mayBeHeard(World world, Machine machine, Qemu qemu) {
        var state = world.journal.vm(world.setup.vm(qemu.right().vm()));
        var holder = Rights.right(state);
        if (!(world.setup.pairs() || world.setup.maintenance()) || holder.isEmpty()) {
            outdated(qemu.right(), Journal.epoch(state));
            return;
        }
        boolean together =
                qemu.part().partner().equals(holder)
                        && new Halves(world, machine).isConnected(qemu);
        if (!holder.get().equals(qemu.right())
                && !together
                && !qemu.right().epoch().isAfter(Journal.epoch(state))) {
            throw new Broken(
                    "%s is heard although %s has the right".formatted(qemu.right(), holder.get()));
        }
    }

    private static void outdated(RunRight right, Epoch newest) {
        if (newest.isAfter(right.epoch())) {
            throw new Broken(
                    "%s is active, but %s was granted without a proof of its end"
                            .formatted(right, newest));
        }
    }

    /** As its level asks of a VM whose disks are mirrored. */
    static boolean isOnTwo(VmState state) {
        return switch (state) {
            case VmState.Lockstep pair -> pair.vm().spec().level() == Level.SYSTEM;
            case VmState.Running running ->
                    running.vm().spec().level() == Level.RESTART
                            && running.vm().mirror().isPresent();
            default -> false;
        };
    }

    /** Empty when every VM is as desired and every server keeps memory for just those it runs. */
    static Optional<String> atRest(World world) {
        var unfinished = unfinished(world);
        return unfinished.isEmpty() ? Optional.empty() : Optional.of(AT_REST + ": " + unfinished);
    }

    private static List<String> unfinished(World world) {
        var problems = new ArrayList<String>();
        for (int vm = 0; vm < world.setup.vms().size(); vm++) {
            var name = world.setup.vms().get(vm);
            var state = world.journal.vm(vm);
            boolean wanted =
                    state instanceof VmState.Present present
                            && present.vm().desired() == Desired.RUNNING
                            && !present.vm().deleting();
            boolean fits =
                    wanted && world.setup.pairs() && world.hasTwoServers()
                            ? isOnTwo(state)
                            : wanted
                                    ? state instanceof VmState.Running
                                    : state instanceof VmState.Stopped
                                            || state instanceof VmState.Absent;
            if (!fits) {
                problems.add(name + " is " + Words.state(state));
            }
            var rights = new ArrayList<RunRight>();
            Rights.right(state).ifPresent(rights::add);
            Rights.secondary(state).ifPresent(rights::add);
            for (var machine : world.machines) {
                boolean here =
                        rights.stream().anyMatch(r -> r.server().value().equals(machine.name()));
                boolean runs =
                        machine.processes.all.stream()
                                .anyMatch(qemu -> qemu.right().vm().equals(name));
                if (machine.processes.all.stream().anyMatch(Qemu::paused)) {
                    problems.add("an instance is still paused on " + machine.name());
                }
                boolean kept =
                        ServerState.live(world.journal.server(machine.index))
                                .filter(live -> live.reservations().containsKey(name))
                                .isPresent();
                if (runs != here || kept != here) {
                    problems.add(
                            "%s on %s: expected %s, running %s, memory reserved %s"
                                    .formatted(name, machine.name(), here, runs, kept));
                }
            }
        }
        return problems;
    }
}

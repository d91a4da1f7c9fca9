package dev.belay.decision.status;

import static dev.belay.decision.Samples.ALPHA;
import static dev.belay.decision.Samples.AT;
import static dev.belay.decision.Samples.BETA;
import static dev.belay.decision.Samples.E7;
import static dev.belay.decision.Samples.E8;
import static dev.belay.decision.Samples.GAMMA;
import static dev.belay.decision.Samples.I1;
import static dev.belay.decision.Samples.PROOF;
import static dev.belay.decision.Samples.QEMU;

import dev.belay.decision.Samples;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.cluster.ClusterView.ServerView;
import dev.belay.decision.cluster.Disarming;
import dev.belay.decision.cluster.Votes;
import dev.belay.decision.server.Losses;
import dev.belay.decision.server.ServerState;
import dev.belay.decision.server.ServerState.Fenced;
import dev.belay.decision.server.ServerState.Live;
import dev.belay.decision.server.ServerState.Reservation;
import dev.belay.decision.server.ServerState.Server;
import dev.belay.decision.status.ObservedNode.Standing;
import dev.belay.decision.vm.fit.StartOrder;
import dev.belay.decision.vm.state.Rights;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmState.Lockstep;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.decision.vm.state.VmState.Running;
import dev.belay.model.Desired;
import dev.belay.model.DiskKind;
import dev.belay.model.Epoch;
import dev.belay.model.Level;
import dev.belay.model.RunRight;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Three servers that vote, and VMs on them, as a node sees them. */
public final class Sights {
    private static final int MEMORY = 8192;

    private final List<Present> vms = new ArrayList<>();
    private final List<ServerName> fenced = new ArrayList<>();
    private Optional<Disarming> disarming = Optional.empty();

    public Sights with(Present... more) {
        vms.addAll(List.of(more));
        return this;
    }

    public Sights fenced(ServerName server) {
        fenced.add(server);
        return this;
    }

    public Sights disarmed(Disarming why) {
        disarming = Optional.of(why);
        return this;
    }

    /** Boots anywhere, as its disk is shared. */
    public static Present shared(String name, ServerName on, int memoryMiB, int priority) {
        var spec =
                Samples.spec(new VmName(name), DiskKind.SHARED)
                        .withMemoryMiB(memoryMiB)
                        .withPriority(priority);
        return new Running(
                Vm.created(spec, Desired.RUNNING, Epoch.NONE).at(E7), right(spec, E7, on));
    }

    /** Has a copy of its disk on another server. */
    public static Present mirrored(String name, ServerName on, ServerName copy) {
        var spec = Samples.spec(new VmName(name), DiskKind.MIRRORED);
        var vm =
                Vm.created(spec, Desired.RUNNING, Epoch.NONE)
                        .at(E8)
                        .hasRun()
                        .pursuing(1, List.of())
                        .mirroredBy(right(spec, E8, copy))
                        .newestOn(on);
        return new Running(vm, right(spec, E7, on));
    }

    public static Present pair(String name, ServerName on, ServerName second) {
        var spec = Samples.spec(new VmName(name), DiskKind.MIRRORED).at(Level.SYSTEM);
        var vm = Vm.created(spec, Desired.RUNNING, Epoch.NONE).at(E8).hasRun().newestOn(on, second);
        return new Lockstep(vm, right(spec, E7, on), right(spec, E8, second));
    }

    private static RunRight right(VmSpec spec, Epoch epoch, ServerName on) {
        return new RunRight(spec.name(), epoch, on, I1);
    }

    public ObservedCluster seen() {
        var servers = List.of(ALPHA, BETA, GAMMA);
        return new ObservedCluster(
                StartOrder.withRelated(
                        new ClusterView(
                                        servers.stream().map(this::view).toList(),
                                        disarming,
                                        List.of())
                                .with(new Votes(servers, fenced)),
                        vms,
                        _ -> false,
                        vms.stream()
                                .flatMap(vm -> vm.vm().spec().after().stream())
                                .collect(Collectors.toSet())),
                vms,
                servers.stream().map(this::node).toList(),
                true,
                List.of(),
                List.of());
    }

    public ObservedNode node(ServerName name) {
        boolean isLost = fenced.contains(name);
        return new ObservedNode(
                name,
                true,
                isLost ? Standing.FENCED : Standing.UP,
                state(name),
                isLost ? "It is fenced." : "It is up.",
                List.of(),
                Optional.empty(),
                false,
                Optional.empty(),
                Optional.empty());
    }

    private ServerState state(ServerName name) {
        var server = new Server(name, I1, "boot", MEMORY, Optional.empty());
        var kept = new HashMap<VmName, Reservation>();
        here(name)
                .forEach(vm ->
                        kept.put(
                                vm.vm().spec().name(),
                                new Reservation(vm.vm().epoch(), vm.vm().spec().memoryMiB())));
        return fenced.contains(name)
                ? new Fenced(server, PROOF, Losses.NONE)
                : new Live(server, kept, Losses.NONE, Optional.empty());
    }

    private Stream<Present> here(ServerName name) {
        return vms.stream()
                .filter(vm ->
                        Stream.concat(Rights.right(vm).stream(), Rights.secondary(vm).stream())
                                .anyMatch(right -> right.server().equals(name)));
    }

    private ServerView view(ServerName name) {
        boolean isUp = !fenced.contains(name);
        int used = here(name).mapToInt(vm -> vm.vm().spec().memoryMiB()).sum();
        return new ServerView(
                name,
                I1,
                isUp,
                isUp,
                false,
                false,
                false,
                isUp ? MEMORY - used : 0,
                MEMORY,
                Optional.empty(),
                Optional.of(QEMU));
    }

    public Forecast ifDies(ServerName server) {
        return WhatIf.dies(node(server), seen(), AT);
    }
}

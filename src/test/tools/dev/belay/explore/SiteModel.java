package dev.belay.explore;

import dev.belay.decision.Decision;
import dev.belay.decision.FencingProof;
import dev.belay.decision.Replication;
import dev.belay.decision.Replication.Role;
import dev.belay.decision.SiteInput;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.server.ServerState;
import dev.belay.decision.site.Claim;
import dev.belay.decision.vm.lifecycle.VmDecisionContext;
import dev.belay.decision.vm.lifecycle.VmPendingActions;
import dev.belay.decision.vm.lifecycle.VmStateMachine;
import dev.belay.decision.vm.state.ReplicaIds;
import dev.belay.decision.vm.state.SiteRights;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmEventHandler;
import dev.belay.decision.vm.state.VmState;
import dev.belay.model.Incarnation;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.VmSpec;
import java.time.Instant;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.LongSupplier;

/**
 * One of two sites that share a VM. The production {@link VmStateMachine} decides; its servers are
 * reduced to one that runs the VM, and a spare that only stays up.
 */
final class SiteModel {
    static final String ID = "id";
    static final VmSpec SPEC =
            VmSpec.of(new VmName("web"), 64)
                    .withDisks(
                            List.of(
                                    new DiskSpec(
                                            "root",
                                            DiskKind.MIRRORED,
                                            Optional.empty(),
                                            "raw",
                                            64)));
    private static final ServerName HOST = new ServerName("alpha");
    private static final ServerName SPARE = new ServerName("beta");
    private static final Instant START = Instant.parse("2026-11-01T12:00:00Z");

    final String name;
    VmState state = VmEventHandler.INITIAL_STATE;
    boolean isOn = true;
    Optional<ReplicaId> guest = Optional.empty();

    /** The last write that the VM's disks hold. */
    long data;

    Optional<Point> point = Optional.empty();
    private int hostBoots = 1;
    private int spareBoots = 1;
    private final Set<VmAction> actions = new LinkedHashSet<>();
    private final Consumer<String> trace;
    private final LongSupplier minutes;

    /**
     * What a standby holds. The attempt is that of the takeover for which the VM was stopped, or 0.
     */
    record Point(long data, long attempt, boolean shouldRun) {}

    SiteModel(String name, LongSupplier minutes, Consumer<String> trace) {
        this.name = name;
        this.minutes = minutes;
        this.trace = trace;
    }

    private Instant now() {
        return START.plusSeconds(60 * minutes.getAsLong());
    }

    VmState.Present present() {
        return (VmState.Present) state;
    }

    Replication own() {
        return present().vm().replication().orElseThrow();
    }

    Claim claim() {
        return Claim.of(present(), Optional.empty(), now());
    }

    Replication.Trusted host() {
        return new Replication.Trusted(HOST, new Incarnation(hostBoots));
    }

    Replication.Trusted spare() {
        return new Replication.Trusted(SPARE, new Incarnation(spareBoots));
    }

    List<Replication.Trusted> incarnations() {
        return SiteRights.incarnationsIn(view());
    }

    private ClusterView view() {
        return new ClusterView(
                List.of(
                        serverView(host(), Optional.empty()),
                        serverView(
                                spare(), Optional.of(new ServerState.Maintenance(START, false)))));
    }

    private static ClusterView.ServerView serverView(
            Replication.Trusted server, Optional<ServerState.Maintenance> maintenance) {
        return new ClusterView.ServerView(
                server.server(),
                server.incarnation(),
                true,
                true,
                false,
                false,
                false,
                8192,
                8192,
                maintenance,
                Optional.of(WorldConfig.QEMU));
    }

    /** Returns false if the input is refused. */
    boolean send(VmInput input) {
        var decision =
                VmStateMachine.decide(state, new VmDecisionContext(now(), name, view()), input);
        if (decision instanceof Decision.Accepted<VmEvent, VmAction>(var events, var newActions)) {
            events.forEach(event -> state = VmEventHandler.apply(state, event));
            actions.addAll(newActions);
            if (!events.isEmpty()) {
                trace.accept(
                        "%s: %s -> %s %s"
                                .formatted(
                                        name,
                                        input,
                                        state.getClass().getSimpleName(),
                                        present()
                                                .vm()
                                                .replication()
                                                .map(own -> own.role() + " " + own.term())
                                                .orElse("")));
            }
        }
        return !(decision instanceof Decision.Rejected<VmEvent, VmAction>);
    }

    boolean send(long term, SiteInput.Action action) {
        return send(new VmInput.Site(new SiteInput.Step(ID, term, action)));
    }

    boolean send(SiteInput.Action action) {
        return send(own().term(), action);
    }

    /** Lets the server carry out one command, so that anything can happen before the next. */
    void work() {
        if (actions.isEmpty()) {
            send(new VmInput.Tick());
            actions.addAll(VmPendingActions.pendingActions(state, this::view));
        }
        var next = actions.stream().findFirst();
        next.ifPresent(actions::remove);
        switch (next.orElse(null)) {
            case VmAction.Reserve(var server, var epoch, _) when server.equals(HOST) ->
                    send(new VmInput.Reserved(HOST, host().incarnation(), epoch));
            case VmAction.StartReplica(var replica, _, _)
                    when replica.incarnation().equals(host().incarnation())
                            && ReplicaIds.current(state).equals(Optional.of(replica)) -> {
                guest = Optional.of(replica);
                send(new VmInput.ReplicaStarted(replica, "", List.of()));
            }
            case VmAction.StopReplica(var replica, _) -> {
                guest = guest.filter(running -> !running.equals(replica));
                send(new VmInput.ReplicaGone(replica, VmInput.Cause.STOPPED, ""));
            }
            case VmAction.CheckIncarnation(var server, var incarnation)
                    when !incarnation.equals(host().incarnation()) ->
                    fence(server, incarnation);
            case VmAction.ScheduleBackOffEnd(_, var epoch) ->
                    send(new VmInput.BackOffElapsed(epoch));
            case null, default -> {}
        }
    }

    private void fence(ServerName server, Incarnation incarnation) {
        send(
                new VmInput.FenceProved(
                        server,
                        incarnation,
                        new FencingProof(FencingProof.Kind.REBOOTED, "", now())));
    }

    void rebootHost() {
        trace.accept(name + ": the VM's server reboots");
        guest = Optional.empty();
        hostBoots++;
        fence(HOST, new Incarnation(hostBoots - 1));
    }

    void powerOff() {
        trace.accept(name + ": off");
        isOn = false;
        guest = Optional.empty();
    }

    void powerOn() {
        isOn = true;
        spareBoots++;
        rebootHost();
    }

    void retire() {
        if (own().role() == Role.RETIRING && own().server().isEmpty()) {
            send(new SiteInput.ChooseSeed());
        } else if (own().role() == Role.RETIRING && send(new SiteInput.BecomeStandby())) {
            var takeover = own().takeover();
            point =
                    Optional.of(new Point(data, takeover.attempt(), takeover.shouldRun()))
                            .filter(_ -> !takeover.forced());
        }
    }
}

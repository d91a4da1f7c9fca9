package dev.belay.explore;

import dev.belay.decision.Decision;
import dev.belay.decision.Proof;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.replica.ReplicaInput;
import dev.belay.decision.server.IncarnationInput;
import dev.belay.decision.server.ServerAction;
import dev.belay.decision.server.ServerEvent;
import dev.belay.decision.server.ServerHistory;
import dev.belay.decision.server.ServerInput;
import dev.belay.decision.server.ServerLife;
import dev.belay.decision.server.ServerState;
import dev.belay.decision.vm.fit.OutOfReach;
import dev.belay.decision.vm.life.Context;
import dev.belay.decision.vm.life.VmLife;
import dev.belay.decision.vm.life.VmPending;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmHistory;
import dev.belay.decision.vm.state.VmState;
import dev.belay.explore.Message.Pid;
import dev.belay.model.RunRight;
import dev.belay.model.ServerName;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Consumer;

/** The entities of a world: the shells of {@link VmLife} and {@link ServerLife}. */
final class Mechanics {
    /** What becomes of the append that a decision asks for. */
    enum Fate {
        STORED,
        /** It never reaches the journal; the writer gives up. */
        LOST,
        /** It is stored, but the answer is lost; the writer gives up. */
        ANSWER_LOST,
        /** The writer gives up, and it may be stored later. */
        LATE
    }

    /** What lasts an hour there lasts a minute here. */
    private static final Duration LONG = Duration.ofMinutes(1);

    /** Ticks after which an agent is called for silence alone. */
    private static final int LONG_SILENCE = 2;

    private final World world;
    private final Setup setup;

    Mechanics(World world) {
        this.world = world;
        this.setup = world.setup;
    }

    void hear(Entity entity, Object input, Fate fate) {
        if (entity.pid.vm()) {
            var state = world.journal.believed(entity.pid.index(), (VmState) entity.state);
            var context = new Context(world.wall(), world.nodeName(entity.node), world.view);
            switch (VmLife.decide(state, context, taken((VmInput) input))) {
                case Decision.Accepted<VmEvent, VmAction>(var events, var actions) ->
                        accepted(entity, input, List.copyOf(events), actions, fate);
                case Decision.Ignored<VmEvent, VmAction> _ -> {}
                case Decision.Rejected<VmEvent, VmAction>(_, var why) ->
                        world.say(() -> world.name(entity.pid) + ": rejected: " + why);
            }
        } else {
            var state = (ServerState) entity.state;
            var name = setup.servers().get(entity.pid.index());
            if (ServerLife.decide(name, state, world.wall(), (ServerInput) input)
                    instanceof
                    Decision.Accepted<ServerEvent, ServerAction>(var events, var actions)) {
                accepted(entity, input, List.copyOf(events), actions, fate);
            }
        }
    }

    /** As an arbiter takes it that does not heed {@link Rule#LEASE_PROOF_OF_A_PAIR}. */
    private VmInput taken(VmInput input) {
        return input instanceof VmInput.FenceProved(var server, var incarnation, var proof)
                        && !setup.holds(Rule.LEASE_PROOF_OF_A_PAIR)
                ? new VmInput.FenceProved(
                        server,
                        incarnation,
                        new Proof(Proof.Kind.CLEANED, proof.detail(), proof.at()))
                : input;
    }

    private void accepted(
            Entity entity, Object input, List<Object> events, List<?> actions, Fate asked) {
        if (events.isEmpty()) {
            actions.forEach(action -> carryOut(entity, action));
            return;
        }
        boolean early = !setup.holds(Rule.STORE_FIRST);
        if (early) {
            actions.forEach(action -> carryOut(entity, action));
        }
        var fate = asked == Fate.STORED && !world.reachesQuorum(entity.node) ? Fate.LOST : asked;
        if (fate == Fate.LOST || fate == Fate.LATE) {
            if (fate == Fate.LATE) {
                world.send(entity.node, new Message.LateAppend(entity.pid, entity.seq, events));
            }
            stops(entity, input, "no response from the cluster log");
            return;
        }
        var refused = world.journal.append(entity.pid, entity.seq, events);
        if (refused != null) {
            stops(entity, input, refused);
            return;
        }
        if (fate == Fate.ANSWER_LOST) {
            stops(entity, input, "the cluster log's response was lost");
            return;
        }
        var before = entity.state;
        for (var event : events) {
            entity.state =
                    entity.pid.vm()
                            ? VmHistory.apply((VmState) entity.state, (VmEvent) event)
                            : ServerHistory.apply((ServerState) entity.state, (ServerEvent) event);
            entity.seq++;
            if (event instanceof ServerEvent.ServerAdmitted) {
                world.missed[entity.pid.index()] = -1;
            }
        }
        replayed(entity);
        world.say(() ->
                "%s: %s: %s"
                        .formatted(
                                world.name(entity.pid),
                                Words.of(input),
                                Words.change(before, entity.state)));
        if (!early) {
            actions.forEach(action -> carryOut(entity, action));
        }
        events.forEach(event -> misguide(entity, event));
    }

    /** What a wrong arbiter does besides. */
    private void misguide(Entity entity, Object event) {
        switch (event) {
            case VmEvent.SoloGranted(_, var winner, var loser, _)
                    when !setup.holds(Rule.ONE_GOES_ON) ->
                    carryOut(entity, new VmAction.GoSolo(loser, winner));
            case VmEvent.PairEnded(_, var primary, var secondary, _, _)
                    when !setup.holds(Rule.LOCKSTEP_BEFORE_PROMOTION) ->
                    carryOut(entity, new VmAction.GoSolo(secondary, primary));
            default -> {}
        }
    }

    /** An entity that knows all events is as if it had read them. */
    private void replayed(Entity entity) {
        if (entity.seq == world.journal.seq(entity.pid)
                && !entity.state.equals(world.journal.state(entity.pid))) {
            throw new Broken(
                    "replay mismatch: %s is %s but the cluster log has %s"
                            .formatted(
                                    world.name(entity.pid),
                                    entity.state,
                                    world.journal.state(entity.pid)));
        }
    }

    private void stops(Entity entity, Object input, String why) {
        world.say(() ->
                "%s: %s: stops: %s"
                        .formatted(
                                world.name(entity.pid),
                                input instanceof String ? input : Words.of(input),
                                why));
        world.entities.remove(entity);
    }

    // ---- up and again

    void recover(Pid pid, int node) {
        var entity = new Entity(pid, node, world.journal.state(pid), world.journal.seq(pid));
        world.entities.add(entity);
        // One that does not exist is looked for every second.
        if (!(entity.state instanceof VmState.Absent)) {
            world.say(() ->
                    "%s: comes up on %s in %s"
                            .formatted(
                                    world.name(pid),
                                    world.nodeName(node),
                                    Words.state(entity.state)));
        }
        pending(entity);
    }

    private void pending(Entity entity) {
        if (entity.pid.vm()) {
            VmPending.pending((VmState) entity.state, () -> world.view)
                    .forEach(action -> carryOut(entity, action));
        } else {
            ServerLife.pending((ServerState) entity.state)
                    .forEach(action -> carryOut(entity, action));
        }
    }

    void retry(Entity entity) {
        if (world.seenSeqs[world.number(entity.pid)] > entity.seq) {
            stops(entity, "Tick", "another coordinator has written to the cluster log");
        } else if (entity.pid.vm() && entity.state instanceof VmState.Absent) {
            world.entities.remove(entity);
        } else if (entity.pid.vm()) {
            pending(entity);
            hear(entity, new VmInput.Tick(), Fate.STORED);
        }
    }

    /** The arbiter misses a server, rightly or not. */
    void miss(Entity entity, Fate fate) {
        int server = entity.pid.index();
        var live = ServerState.live((ServerState) entity.state);
        if (live.isEmpty()) {
            return;
        }
        if (world.missed[server] < 0) {
            world.missed[server] = world.clocks[entity.node];
        }
        fencesNot(entity, live.get(), lost -> hear(entity, lost, fate));
    }

    /** It answers its arbiter. False: it does not care. */
    boolean hear(Entity entity) {
        if (!(entity.state instanceof ServerState.Doubted doubted)) {
            return false;
        }
        world.missed[entity.pid.index()] = -1;
        if (setup.holds(Rule.HEARD_ENDS_DOUBT)) {
            hear(entity, new ServerInput.Heard(doubted.server().incarnation()), Fate.STORED);
        }
        entity.isDeaf = entity.state instanceof ServerState.Doubted;
        return true;
    }

    /**
     * What was waited for is over; at a lease the arbiter looks once more, and may look wrongly.
     *
     * @throws Broken it fences whom it has heard
     */
    void due(Entity entity, Object input) {
        if (!(input instanceof ServerInput.LeaseWaited(var incarnation, var doubt, var how, _))
                || !(entity.state instanceof ServerState.Doubted state)) {
            hear(entity, input, Fate.STORED);
            return;
        }
        long number = setup.holds(Rule.DOUBTS_HAVE_NUMBERS) ? doubt : state.number();
        fencesNot(
                entity,
                state.live(),
                look ->
                        hear(
                                entity,
                                new ServerInput.LeaseWaited(
                                        incarnation, number, how, Optional.of(look)),
                                Fate.STORED));
        if (entity.isDeaf && entity.state instanceof ServerState.Fenced fenced) {
            throw new Broken(
                    "%s is fenced although its coordinator can reach it"
                            .formatted(fenced.server().name()));
        }
    }

    /** At once where its process is refused, and with an agent after some time. */
    private ServerInput.Haste haste(Entity entity) {
        int server = entity.pid.index();
        boolean refused =
                world.machines[server].powered && world.jvms[server + 1] == World.Jvm.DOWN;
        int since = world.clocks[entity.node] - world.missed[server];
        if (refused || (setup.agents() && since >= LONG_SILENCE)) {
            return ServerInput.Haste.AT_ONCE;
        }
        return setup.pairs()
                ? ServerInput.Haste.WAITED_OUT_AND_SWITCHED_OFF
                : ServerInput.Haste.WAITED_OUT;
    }

    /**
     * @throws Broken it is fenced although most servers are gone
     */
    private void fencesNot(Entity entity, ServerState.Live live, Consumer<ServerInput.Lost> tell) {
        int server = entity.pid.index();
        int known = 0;
        int lost = 1;
        for (int i = 0; i < setup.servers().size(); i++) {
            if (!(world.journal.server(i) instanceof ServerState.Unknown)) {
                known++;
                if (i != server && (!world.works(i + 1) || world.isApart(i + 1))) {
                    lost++;
                }
            }
        }
        boolean frozen = lost >= 2 && lost * 2 > known;
        int told = setup.holds(Rule.FREEZE) ? lost : 1;
        var incarnation = live.server().incarnation();
        boolean wasLive = ServerState.live(world.journal.server(server)).isPresent();
        tell.accept(
                new ServerInput.Lost(
                        incarnation,
                        List.of(),
                        told,
                        known,
                        world.disarming.isEmpty(),
                        OutOfReach.isAll(live, vm -> world.journal.vm(setup.vm(vm)), this::isAway),
                        haste(entity),
                        entity.seq + 1));
        if (frozen && wasLive && ServerState.live(world.journal.server(server)).isEmpty()) {
            throw new Broken(
                    "%s is fenced although %d of %d servers vanished at once"
                            .formatted(setup.servers().get(server), lost, known));
        }
    }

    private boolean isAway(RunRight half) {
        int there = setup.server(half.server());
        return (!world.works(there + 1) || world.isApart(there + 1))
                && world.journal.newest(there).equals(half.incarnation());
    }

    // ---- actions

    private void carryOut(Entity entity, Object action) {
        if (action instanceof VmAction of) {
            carryOut(entity, of);
        } else {
            carryOut(entity, (ServerAction) action);
        }
    }

    private void carryOut(Entity entity, VmAction action) {
        int vm = entity.pid.index();
        var name = setup.vms().get(vm);
        switch (action) {
            case VmAction.Reserve(var server, var epoch, var memory) ->
                    toServer(entity, server, new ServerInput.Reserve(name, epoch, memory));
            case VmAction.Release(var server, var upTo) ->
                    toServer(entity, server, new ServerInput.Release(name, upTo));
            case VmAction.AskStanding(var server, var incarnation) ->
                    toServer(entity, server, new ServerInput.AskStanding(name, incarnation));
            case VmAction.AwaitLockstep(var secondary, var primary)
                    when !setup.holds(Rule.SEEN_AT_BOTH) ->
                    world.send(
                            entity.node,
                            new Message.ToVm(vm, new VmInput.LockstepSeen(primary, secondary)));
            case VmAction.Order order ->
                    world.send(
                            entity.node,
                            new Message.Order(setup.server(order.right().server()), order));
            case VmAction.WakeAfter(var pause, var epoch) ->
                    timer(entity, action, new VmInput.BackOffOver(epoch), pause);
            case VmAction.OverdueAfter(var limit, var secondary) ->
                    timer(entity, action, new VmInput.RaiseOverdue(secondary), limit);
            case VmAction.HandOverAfter(var limit, var primary, var secondary, var asked) ->
                    timer(entity, action, new VmInput.HandOver(primary, secondary, asked), limit);
            case VmAction.OutliveAfter(var partner) ->
                    entity.timer(
                            action,
                            new VmInput.Outlived(partner),
                            world.clocks[entity.node] + setup.proofWait());
            case VmAction.InsistAfter(var patience, var epoch) ->
                    timer(entity, action, new VmInput.Insist(epoch), patience);
            case VmAction.SettleAfter(var run, var epoch) ->
                    timer(entity, action, new VmInput.Settled(epoch), run);
        }
    }

    private void toServer(Entity entity, ServerName server, ServerInput input) {
        world.send(entity.node, new Message.ToServer(setup.server(server), input));
    }

    private void timer(Entity entity, Object key, Object input, Duration pause) {
        int ticks = Math.max(1, (int) pause.toSeconds() * setup.second());
        entity.timer(key, input, world.clocks[entity.node] + ticks);
    }

    private void carryOut(Entity entity, ServerAction action) {
        int server = entity.pid.index();
        switch (action) {
            case ServerAction.Welcome(var admitted) ->
                    world.send(entity.node, new Message.Welcome(server, admitted));
            case ServerAction.TellClean(_, var upTo, var fenced) ->
                    toNode(entity, new IncarnationInput.MustClean(upTo, fenced));
            case ServerAction.AwaitLease lease -> await(entity, lease);
            case ServerAction.CallFenceAgent(_, var incarnation) -> {
                if (setup.agents() && !entity.agentCalledFor.equals(incarnation)) {
                    entity.agentCalledFor = incarnation;
                    world.calls.add(new World.AgentCall(server, incarnation, false));
                }
            }
            case ServerAction.CallOffFenceAgent _ ->
                    world.calls.removeIf(call -> call.server() == server && !call.answered());
            case ServerAction.AgeLoss(var number) ->
                    timer(entity, action, new ServerInput.LossAged(number), LONG);
            case ServerAction.CoolDown(var incarnation) ->
                    timer(entity, action, new ServerInput.CooledDown(incarnation), LONG);
            case ServerAction.TellVm(var vm, var news) ->
                    world.send(entity.node, new Message.ToVm(setup.vm(vm), news));
        }
    }

    private void toNode(Entity entity, IncarnationInput input) {
        world.send(entity.node, new Message.ToNode(entity.pid.index(), input));
    }

    private void await(Entity entity, ServerAction.AwaitLease lease) {
        int clock = world.clocks[entity.node];
        int from =
                setup.holds(Rule.WAIT_FROM_THE_COMMIT) || world.missed[entity.pid.index()] < 0
                        ? clock
                        : world.missed[entity.pid.index()];
        entity.timer(
                lease,
                new ServerInput.LeaseWaited(
                        lease.incarnation(), lease.doubt(), "waited", Optional.empty()),
                from + leaseWait(entity, lease));
    }

    /** For how many ticks the entity waits until a server's lease is over for certain. */
    private int leaseWait(Entity entity, ServerAction.AwaitLease lease) {
        if (!setup.holds(Rule.WAIT_FOR_THE_LEASE)) {
            return 0;
        }
        var wait =
                setup.holds(Rule.TERMS_OF_THE_SERVER)
                        ? lease.length().orElseThrow()
                        : world.terms(entity.node).proofWait();
        return (int) wait.toSeconds();
    }

    /** What a hypervisor notices of a guest. */
    void trouble(Machine machine, Qemu qemu, boolean disk) {
        if (world.jvms[machine.node()] != World.Jvm.DOWN && !qemu.starting()) {
            if (disk) {
                new Halves(world, machine).diskFails(qemu);
            }
            machine.works.add(new Work.News(trouble(qemu, disk)));
        }
    }

    /** Its QEMU stands until it is told to end. */
    void switchesOff(Machine machine, Qemu qemu) {
        if (world.jvms[machine.node()] != World.Jvm.DOWN) {
            var right = qemu.right();
            machine.works.add(
                    new Work.News(
                            new ReplicaInput.InTrouble(
                                    right, new VmInput.GuestSwitchedOff(right))));
        }
    }

    private static ReplicaInput trouble(Qemu qemu, boolean disk) {
        var right = qemu.right();
        if (!disk) {
            return new ReplicaInput.InTrouble(right, new VmInput.GuestPanicked(right));
        }
        return new ReplicaInput.InTrouble(
                right,
                qemu.part() instanceof QemuBond.Borrows(var lender, _)
                        ? new VmInput.PartnerLost(right, lender, "a write did not reach its disk")
                        : new VmInput.DiskFailed(right, "root", "it is broken"));
    }

    Entity entity(Pid pid, int which) {
        return Objects.requireNonNull(world.instance(pid, which));
    }
}

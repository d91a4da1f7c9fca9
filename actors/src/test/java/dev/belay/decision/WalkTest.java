package dev.belay.decision;

import static dev.belay.decision.Samples.ALPHA;
import static dev.belay.decision.Samples.AT;
import static dev.belay.decision.Samples.BETA;
import static dev.belay.decision.Samples.MEMORY;
import static dev.belay.decision.Samples.PROOF;
import static dev.belay.decision.Samples.SPEC;
import static dev.belay.decision.Samples.WEB;
import static dev.belay.decision.Samples.after;
import static dev.belay.decision.Samples.afterAll;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Decision.Accepted;
import dev.belay.decision.server.ServerAction;
import dev.belay.decision.server.ServerEvent;
import dev.belay.decision.server.ServerHistory;
import dev.belay.decision.server.ServerInput;
import dev.belay.decision.server.ServerLife;
import dev.belay.decision.server.ServerRules;
import dev.belay.decision.server.ServerState;
import dev.belay.decision.vm.fit.Candidates;
import dev.belay.decision.vm.life.Context;
import dev.belay.decision.vm.life.VmLife;
import dev.belay.decision.vm.life.VmRules;
import dev.belay.decision.vm.state.Rights;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmHistory;
import dev.belay.decision.vm.state.VmState;
import dev.belay.model.Desired;
import dev.belay.model.Epoch;
import dev.belay.model.Incarnation;
import dev.belay.model.PairPurpose;
import dev.belay.model.RunRight;
import dev.belay.model.ServerName;
import dev.belay.model.VmSpec;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeSet;
import java.util.random.RandomGenerator;
import java.util.random.RandomGeneratorFactory;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Random inputs against the rules of one VM and of one server, from a printed seed; then answers as
 * a world gives them in which everything works. Run one seed again with {@code -Dseed=N}.
 */
class WalkTest {
    private static final int SEEDS = 800;

    /** So many more, in which VMs change, too. */
    private static final int CHANGING = 150;

    /** So many more, with reverts and growing disks. */
    private static final int REVERTING = 400;

    /** Walks from this seed on also have disk jobs, and undo reverts. */
    private static final int FIRST_WITH_JOBS = 10_000;

    private static final int STEPS = 200;
    private static final int CALM_STEPS = 150;
    private static final List<ServerName> SERVERS = List.of(ALPHA, BETA);

    static LongStream seeds() {
        var one = Long.getLong("seed");
        return one != null ? LongStream.of(one) : LongStream.range(0, SEEDS + CHANGING);
    }

    @ParameterizedTest(name = "seed={0}")
    @MethodSource("seeds")
    void aVmKeepsItsRulesAndInTheEndIsAsDesired(long seed) {
        try {
            walkVm(seed, new TreeSet<>());
        } catch (AssertionError | RuntimeException e) {
            throw new AssertionError("seed=%d: %s".formatted(seed, e.getMessage()), e);
        }
    }

    @ParameterizedTest(name = "seed={0}")
    @MethodSource("seeds")
    void aServerKeepsItsRulesAndInTheEndIsAdmitted(long seed) {
        try {
            walkServer(seed, new TreeSet<>());
        } catch (AssertionError | RuntimeException e) {
            throw new AssertionError("seed=%d: %s".formatted(seed, e.getMessage()), e);
        }
    }

    @Test
    void anInterruptedRevertOrResizeIsFinished() {
        var taken = new TreeSet<String>();
        // Odd seeds have mirrored disks.
        LongStream.range(0, REVERTING).forEach(k -> walkVm(SEEDS + CHANGING + 2 * k + 1, taken));

        assertThat(taken.stream().filter(step -> step.contains("-VmReverted-")))
                .containsExactly("Stopped -VmReverted-> Stopped");
        assertThat(taken)
                .contains(
                        "Running -DiskGrowthEnded-> Running",
                        "Lockstep -DiskGrowthBegan-> Lockstep");
        assertThat(
                        List.of(
                                "Starting",
                                "Running",
                                "Copying",
                                "Lockstep",
                                "GoingSolo",
                                "Stopping",
                                "FailingOver"))
                .allMatch(state -> taken.contains("%1$s -RevertRequested-> %1$s".formatted(state)));
    }

    @Test
    void changesThatWaitForADiskJobSurviveFailures() {
        var taken = new TreeSet<String>();
        LongStream.range(0, Long.getLong("walks", 200))
                .forEach(k -> walkVm(FIRST_WITH_JOBS + 2 * k + 1, taken));

        assertThat(List.of("Running", "Pairing", "Copying", "Lockstep", "GoingSolo"))
                .allMatch(state -> taken.contains("%1$s -DiskJobBegan-> %1$s".formatted(state)));
    }

    private static VmInput anyJobOrUndo(RandomGenerator random, VmState.Present state) {
        var vm = state.vm();
        if (state instanceof VmState.Stopped && !vm.past().kept().isEmpty()) {
            return new VmInput.UndoRevert(vm.spec(), vm.spec(), vm.past().kept().getFirst());
        }
        if (!vm.jobs().isEmpty()) {
            return random.nextBoolean()
                    ? new VmInput.Stop(false)
                    : new VmInput.DiskJobOver(vm.jobs().getFirst());
        }
        return Rights.secondary(state)
                .filter(_ -> random.nextBoolean())
                .or(() -> Rights.right(state))
                // A job can only have begun on an instance that has started.
                .filter(_ -> !(state instanceof VmState.Starting))
                .<VmInput>map(
                        copy -> new VmInput.HoldDisks(new DiskJob(DiskJob.Kind.BACKUP, copy, AT)))
                .orElseGet(VmInput.Start::new);
    }

    private static VmInput anyDiskChange(RandomGenerator random, VmSpec now) {
        var disk = now.disks().getFirst();
        return random.nextBoolean()
                ? new VmInput.Change(now.withDisks(List.of(disk.withSizeMiB(disk.sizeMiB() + 1))))
                : new VmInput.Revert(
                        now.withDisks(List.of(disk.withPath("/backup/" + random.nextInt(3)))), now);
    }

    /** The walks are worth their time only if they go everywhere that the pictures show. */
    @Test
    void theWalksTakeEveryTransition() {
        var taken = new TreeSet<String>();
        for (long seed = 0; seed < SEEDS + CHANGING; seed++) {
            walkVm(seed, taken);
            walkServer(seed, taken);
        }
        assertThat(taken).containsExactlyElementsOf(new TreeSet<>(expected()));
    }

    static List<String> expected() {
        try (var file = WalkTest.class.getResourceAsStream("transitions.txt")) {
            return file == null
                    ? List.of()
                    : new String(file.readAllBytes(), StandardCharsets.UTF_8)
                            .lines()
                            .filter(line -> !line.isBlank() && !line.startsWith("#"))
                            .toList();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static void walkVm(long seed, TreeSet<String> taken) {
        var random = RandomGeneratorFactory.of("L64X128MixRandom").create(seed);
        var history = new ArrayList<VmEvent>();
        VmState state = VmHistory.NEW;
        var spec =
                switch ((int) (seed % 4)) {
                    case 1 -> Samples.PAIR_SPEC;
                    case 3 -> Samples.MIRROR_SPEC;
                    default -> SPEC;
                };
        for (int step = 0; step < STEPS; step++) {
            var input =
                    seed >= SEEDS && random.nextInt(12) == 0
                            ? anyChange(random, state, spec)
                            : anyVmInput(random, state, spec);
            if (seed >= SEEDS + CHANGING
                    && state instanceof VmState.Present present
                    && random.nextInt(25) == 0) {
                input = anyDiskChange(random, present.vm().spec());
            }
            if (seed >= FIRST_WITH_JOBS
                    && state instanceof VmState.Present present
                    && random.nextInt(6) == 0) {
                input = anyJobOrUndo(random, present);
            }
            state = take(state, anyView(random), input, history, taken);
        }
        while (state instanceof VmState.Present present && !present.vm().jobs().isEmpty()) {
            state =
                    take(
                            state,
                            Samples.BOTH,
                            new VmInput.DiskJobOver(present.vm().jobs().getFirst()),
                            history,
                            taken);
        }
        for (int step = 0; step < CALM_STEPS && !isDone(state); step++) {
            state = take(state, Samples.BOTH, answer(state), history, taken);
        }
        assertThat(isDone(state)).as("after the calm half: %s", state).isTrue();
        assertThat(after(VmHistory.NEW, history)).as("replay").isEqualTo(state);
    }

    private static VmState take(
            VmState state,
            Context now,
            VmInput input,
            List<VmEvent> history,
            TreeSet<String> taken) {
        if (!(VmLife.decide(state, now, input) instanceof Accepted<VmEvent, VmAction> accepted)) {
            return state;
        }
        VmRules.check(state, input, accepted);
        for (var event : accepted.events()) {
            var next = VmHistory.apply(state, event);
            taken.add(
                    "%s -%s-> %s"
                            .formatted(
                                    Samples.name(state), Samples.name(event), Samples.name(next)));
            assertThat(VmLife.last(state).isAfter(VmLife.last(next))).isFalse();
            if (event instanceof VmEvent.PairGranted
                    && next instanceof VmState.Copying copying
                    && copying.purpose() == PairPurpose.LOCKSTEP) {
                assertThat(copying.vm().spec().level())
                        .as("lockstep after %s", state)
                        .isEqualTo(dev.belay.model.Level.SYSTEM);
            }
            if (event instanceof VmEvent.RightGranted) {
                assertThat(VmLife.vm(next).isWanted()).as("a start after %s", input).isTrue();
            }
            state = next;
        }
        history.addAll(accepted.events());
        return state;
    }

    private static boolean isDone(VmState state) {
        if (state instanceof VmState.Present present
                && (present.vm().wish().revert().isPresent()
                        || (present.vm().isGrowing() && present.vm().isWanted()))) {
            return false;
        }
        return switch (state) {
            case VmState.Absent _ -> true;
            case VmState.Stopped s ->
                    s.vm().desired() == Desired.STOPPED && s.vm().ending().isEmpty();
            case VmState.Running s ->
                    s.vm().desired() == Desired.RUNNING
                            && !s.vm().wantsSecond()
                            && s.vm().mirror().isPresent() == s.vm().wantsMirror()
                            && s.vm().mirror().filter(holder -> !lives(holder)).isEmpty();
            case VmState.Lockstep s ->
                    s.vm().wantsPair() && lives(s.primary()) && lives(s.secondary());
            default -> false;
        };
    }

    /** What a world in which everything works says next. */
    private static VmInput answer(VmState state) {
        if (state instanceof VmState.Present present && !present.vm().ending().isEmpty()) {
            var right = present.vm().ending().getFirst();
            return state instanceof VmState.FailingOver
                    ? new VmInput.Outlived(right)
                    : new VmInput.ReplicaGone(right, VmInput.Cause.STOPPED, "");
        }
        return next(state);
    }

    /** The same, but what lost lives on. */
    private static VmInput next(VmState state) {
        return switch (state) {
            case VmState.Absent _, VmState.Stopped _ -> new VmInput.Tick();
            case VmState.Running s when !lives(s.right()) -> lost(s.right());
            case VmState.Running s when s.vm().mirror().filter(m -> !lives(m)).isPresent() ->
                    lost(s.vm().mirror().get());
            case VmState.Running s when s.vm().mirror().isPresent() || !s.vm().isWanted() ->
                    new VmInput.Tick();
            case VmState.Running s when s.vm().isGrowing() ->
                    new VmInput.DisksGrown(s.right(), s.vm().spec().disks());
            case VmState.Running s -> new VmInput.BackOffOver(s.vm().epoch());
            case VmState.Pairing s when !lives(s.right()) -> lost(s.right());
            case VmState.Pairing s ->
                    new VmInput.Reserved(
                            s.candidate(),
                            s.candidate().equals(ALPHA) ? Samples.I2 : Samples.I1,
                            s.vm().epoch().next());
            case VmState.Copying s when !lives(s.primary()) -> lost(s.primary());
            case VmState.Copying s when !lives(s.secondary()) -> lost(s.secondary());
            case VmState.Copying s -> new VmInput.LockstepSeen(s.primary(), s.secondary());
            case VmState.Lockstep s when !lives(s.primary()) -> lost(s.primary());
            case VmState.Lockstep s when !lives(s.secondary()) -> lost(s.secondary());
            case VmState.Lockstep _ -> new VmInput.Tick();
            case VmState.Waiting s -> new VmInput.BackOffOver(s.vm().epoch());
            case VmState.Placing s ->
                    new VmInput.Reserved(
                            s.candidate(),
                            s.candidate().equals(ALPHA) ? Samples.I2 : Samples.I1,
                            s.vm().epoch().next());
            case VmState.Starting s -> new VmInput.ReplicaStarted(s.right(), "", List.of());
            case VmState.GoingSolo s -> new VmInput.SoloDone(s.winner(), s.loser(), List.of());
            case VmState.Stopping s ->
                    new VmInput.ReplicaGone(s.right(), VmInput.Cause.STOPPED, "");
            case VmState.FailingOver s ->
                    new VmInput.FenceProved(s.lost().server(), s.lost().incarnation(), PROOF);
            case VmState.BackingOff s -> new VmInput.BackOffOver(s.last().epoch());
        };
    }

    private static boolean lives(RunRight right) {
        return Candidates.lives(Samples.BOTH.view(), right);
    }

    private static VmInput lost(RunRight right) {
        return new VmInput.ServerLost(right.server(), right.incarnation(), List.of());
    }

    private static Context anyView(RandomGenerator random) {
        return switch (random.nextInt(9)) {
            case 8 -> Samples.EMPTYING_BETA;
            case 4 -> Samples.EMPTYING_ALPHA;
            case 5 -> Samples.RESTARTING_ALPHA;
            case 0 -> Samples.NOBODY;
            case 1 -> Samples.ONLY_BETA;
            case 2 -> Samples.DISARMED;
            case 3 -> Samples.CROWDED;
            default -> Samples.BOTH;
        };
    }

    /** About half of the inputs are what the state waits for; the others are late or strange. */
    private static VmInput anyVmInput(RandomGenerator random, VmState state, VmSpec spec) {
        var epoch = new Epoch(Math.max(0, VmLife.last(state).value() + random.nextInt(3) - 1));
        var server = SERVERS.get(random.nextInt(2));
        var incarnation = new Incarnation(1 + random.nextInt(3));
        if (spec.isMirrored() && random.nextInt(3) == 0) {
            return anyPairInput(random, state);
        }
        var right =
                (random.nextInt(3) == 0
                                ? Rights.secondary(state)
                                        .or(() -> copy(state))
                                        .or(() -> Rights.right(state))
                                : Rights.right(state))
                        .filter(_ -> random.nextInt(4) > 0)
                        .orElse(new RunRight(WEB, epoch, server, incarnation));
        var cause = VmInput.Cause.values()[random.nextInt(4)];
        return switch (random.nextInt(26)) {
            case 0 -> new VmInput.Create(spec, random.nextBoolean());
            case 1, 2 -> new VmInput.Start();
            case 3 -> new VmInput.Stop(random.nextBoolean());
            case 4 -> new VmInput.Delete(random.nextInt(4) == 0);
            case 5 -> new VmInput.Reserved(server, incarnation, epoch);
            case 6 -> new VmInput.ReservationRefused(server, epoch, "full");
            case 7 -> new VmInput.ReplicaStarted(right, "", List.of(new VmInput.Timing("t", 1)));
            case 8 ->
                    new VmInput.ReplicaStartFailed(
                            right, "why", random.nextBoolean(), random.nextBoolean());
            case 9, 10 -> new VmInput.ReplicaGone(right, cause, "detail");
            case 11 -> new VmInput.GuestPanicked(right);
            case 12 -> new VmInput.DiskFailed(right, "root", "why");
            case 13 -> new VmInput.ReplicaSeen(right);
            case 14 -> new VmInput.ServerLost(right.server(), right.incarnation(), List.of());
            case 15 -> new VmInput.FenceProved(right.server(), right.incarnation(), PROOF);
            case 16 -> new VmInput.BackOffOver(epoch);
            case 17 -> new VmInput.Settled(VmLife.last(state));
            case 18 -> new VmInput.Tick();
            case 19 -> new VmInput.Insist(VmLife.last(state));
            case 20 ->
                    random.nextInt(8) == 0
                            ? new VmInput.GuestSwitchedOff(right)
                            : new VmInput.TroubleSeen(
                                    right,
                                    Optional.of("no room").filter(_ -> random.nextBoolean()));
            default -> random.nextInt(3) == 0 ? answer(state) : next(state);
        };
    }

    private static VmInput anyChange(RandomGenerator random, VmState state, VmSpec spec) {
        if (state instanceof VmState.Present present) {
            var now = present.vm().spec();
            int memory = random.nextBoolean() ? now.memoryMiB() : MEMORY * (1 + random.nextInt(2));
            return new VmInput.Change(
                    now.withMemoryMiB(memory)
                            .withDisks(spec.disks())
                            .withPriority(random.nextInt(3)));
        }
        return new VmInput.CreateWithDisks(
                spec,
                random.nextBoolean(),
                Optional.empty(),
                new VmInput.Left(WEB, ((VmState.Absent) state).remains()));
    }

    private static Optional<RunRight> copy(VmState state) {
        return state instanceof VmState.Present present ? present.vm().mirror() : Optional.empty();
    }

    private static VmInput anyPairInput(RandomGenerator random, VmState state) {
        var primary =
                Rights.right(state)
                        .filter(_ -> random.nextInt(8) > 0)
                        .orElse(new RunRight(WEB, VmLife.last(state), ALPHA, Samples.I2));
        var secondary =
                Rights.secondary(state)
                        .filter(_ -> random.nextInt(8) > 0)
                        .orElse(new RunRight(WEB, VmLife.last(state), BETA, Samples.I1));
        if (primary.equals(secondary)) {
            return new VmInput.Tick();
        }
        boolean first = random.nextBoolean();
        return switch (random.nextInt(17)) {
            case 16 -> new VmInput.HandOver(primary, secondary, true);
            case 14 -> new VmInput.PairRaised(primary, secondary, List.of());
            case 15 -> new VmInput.RaiseOverdue(secondary.epoch());
            case 0 -> new VmInput.Protect(dev.belay.model.Level.RESTART);
            case 1, 2 -> new VmInput.Protect(dev.belay.model.Level.SYSTEM);
            case 3 -> first ? new VmInput.Switchover() : new VmInput.Move(secondary.server());
            case 4 -> new VmInput.SecondaryReady(secondary, Samples.PAIR_ADDRESS);
            case 5 ->
                    new VmInput.RaiseAdvanced(
                            primary,
                            secondary,
                            CopyStage.values()[random.nextInt(CopyStage.values().length)],
                            random.nextInt(101));
            case 6 -> new VmInput.RaiseFailed(primary, secondary, "why");
            case 7 ->
                    new VmInput.PartnerLost(
                            first ? primary : secondary, first ? secondary : primary, "why");
            case 8 -> new VmInput.ReplicaHung(first ? primary : secondary, "why");
            case 9 ->
                    new VmInput.SoloDone(
                            first ? primary : secondary, first ? secondary : primary, List.of());
            case 10 -> new VmInput.Settled(secondary.epoch());
            default -> random.nextInt(3) == 0 ? answer(state) : next(state);
        };
    }

    private static void walkServer(long seed, TreeSet<String> taken) {
        var random = RandomGeneratorFactory.of("L64X128MixRandom").create(seed);
        var history = new ArrayList<ServerEvent>();
        ServerState state = ServerHistory.NEW;
        for (int step = 0; step <= STEPS; step++) {
            var held = ServerRules.incarnation(state);
            var input =
                    step < STEPS
                            ? anyServerInput(random, state, held)
                            : new ServerInput.Join(
                                    "boot-z", 4096, held, true, Samples.TERMS, Optional.empty());
            if (ServerLife.decide(ALPHA, state, AT, input)
                    instanceof Accepted<ServerEvent, ServerAction> accepted) {
                ServerRules.check(state, input, accepted);
                for (var event : accepted.events()) {
                    var next = ServerHistory.apply(state, event);
                    taken.add(
                            "%s -%s-> %s"
                                    .formatted(
                                            Samples.name(state),
                                            Samples.name(event),
                                            Samples.name(next)));
                    state = next;
                }
                history.addAll(accepted.events());
            }
        }
        assertThat(state).isInstanceOf(ServerState.Live.class);
        assertThat(afterAll(ServerHistory.NEW, history)).isEqualTo(state);
    }

    private static Optional<Qemu> anyQemu(RandomGenerator random) {
        return random.nextInt(4) > 0
                ? Optional.empty()
                : Optional.of(random.nextBoolean() ? Samples.QEMU : Samples.OTHER_QEMU);
    }

    private static ServerInput anyServerInput(
            RandomGenerator random, ServerState state, Incarnation held) {
        var incarnation = new Incarnation(Math.max(0, held.value() + random.nextInt(3) / 2 - 1));
        var nowOrStale = random.nextInt(3) > 0 ? held : incarnation;
        var epoch = new Epoch(1 + random.nextInt(3));
        return switch (random.nextInt(9)) {
            case 0, 1 ->
                    new ServerInput.Join(
                            "boot-" + random.nextInt(3),
                            4096 + 1024 * random.nextInt(2),
                            nowOrStale,
                            random.nextBoolean(),
                            random.nextBoolean() ? Samples.TERMS : Samples.LONGER_TERMS,
                            anyQemu(random));
            case 2 ->
                    new ServerInput.Lost(
                            nowOrStale,
                            List.of(),
                            1 + random.nextInt(2),
                            2,
                            random.nextInt(4) > 0,
                            false,
                            ServerInput.Haste.values()[random.nextInt(3)],
                            1 + random.nextInt(2));
            case 3 ->
                    new ServerInput.LeaseWaited(
                            nowOrStale,
                            random.nextInt(3),
                            "waited",
                            random.nextInt(3) == 0
                                    ? Optional.empty()
                                    : Optional.of(
                                            new ServerInput.Lost(
                                                    nowOrStale,
                                                    List.of(),
                                                    1 + random.nextInt(2),
                                                    2,
                                                    random.nextInt(4) > 0,
                                                    false,
                                                    ServerInput.Haste.WAITED_OUT,
                                                    1)));
            case 4 -> new ServerInput.AgentAnswered(nowOrStale, random.nextBoolean(), "agent");
            case 5 -> new ServerInput.Reserve(WEB, epoch, MEMORY * (1 + random.nextInt(6)));
            case 6 -> new ServerInput.Release(WEB, epoch);
            case 7 -> anyCalmInput(random, state, nowOrStale);
            default -> new ServerInput.AskStanding(WEB, nowOrStale);
        };
    }

    private static ServerInput anyCalmInput(
            RandomGenerator random, ServerState state, Incarnation incarnation) {
        long losses = state instanceof ServerState.Known known ? known.losses().count() : 0;
        return switch (random.nextInt(20)) {
            case 16, 17 -> new ServerInput.BeginMaintenance(random.nextBoolean());
            case 18, 19 -> new ServerInput.EndMaintenance();
            case 0 -> new ServerInput.EndQuarantine();
            case 1 -> new ServerInput.CooledDown(incarnation);
            case 2, 3, 4 -> new ServerInput.LossAged(losses - random.nextInt(3));
            case 5, 6 -> new ServerInput.Heard(incarnation);
            case 7 -> new ServerInput.Leaves(incarnation);
            case 10 ->
                    new ServerInput.LacksTold(
                            incarnation,
                            random.nextBoolean() ? Map.of() : Map.of(Samples.WEB, "no bridge"));
            case 8, 9 ->
                    new ServerInput.ComponentsTold(
                            incarnation,
                            random.nextBoolean() ? List.of() : List.of(Samples.NO_CARRIER));
            default -> new ServerInput.ConfirmOff(incarnation, random.nextBoolean());
        };
    }
}

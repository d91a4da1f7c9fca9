package dev.belay.decision;

import static dev.belay.decision.CopySamples.check;
import static dev.belay.decision.CopySamples.difference;
import static dev.belay.decision.Samples.ALPHA;
import static dev.belay.decision.Samples.BETA;
import static dev.belay.decision.Samples.LEASE_EXPIRY_PROOF;
import static dev.belay.decision.Samples.MEMORY_MIB;
import static dev.belay.decision.Samples.NOW;
import static dev.belay.decision.Samples.SPEC;
import static dev.belay.decision.Samples.WEB;
import static dev.belay.decision.Samples.applyEvents;
import static dev.belay.decision.Samples.applyServerEvents;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Decision.Accepted;
import dev.belay.decision.server.ServerAction;
import dev.belay.decision.server.ServerDecisionInvariants;
import dev.belay.decision.server.ServerEvent;
import dev.belay.decision.server.ServerEventApplier;
import dev.belay.decision.server.ServerInput;
import dev.belay.decision.server.ServerState;
import dev.belay.decision.server.ServerStateMachine;
import dev.belay.decision.vm.lifecycle.VmDecisionContext;
import dev.belay.decision.vm.lifecycle.VmDecisionInvariants;
import dev.belay.decision.vm.lifecycle.VmStateMachine;
import dev.belay.decision.vm.placement.ServerEligibility;
import dev.belay.decision.vm.state.OnlyCopy;
import dev.belay.decision.vm.state.ReplicaIds;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmEventHandler;
import dev.belay.decision.vm.state.VmState;
import dev.belay.model.DesiredState;
import dev.belay.model.Epoch;
import dev.belay.model.Incarnation;
import dev.belay.model.PairPurpose;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import dev.belay.model.spec.DeviceCounts;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.GuestProblem;
import dev.belay.model.spec.VmSpec;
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
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Feeds random input sequences (walks) to the VM and server state machines and checks their
 * invariants. Each walk ends in a healthy cluster, where the state must converge. Going solo means
 * that one replica of a pair (the winner) continues alone.
 *
 * <p>Successive seed ranges add spec changes, disk changes, disk jobs and reports about disk
 * copies. Rerun one seed with {@code -Dseed=N}.
 */
class WalkTest {
    private static final int BASIC_WALKS = 800;

    private static final int SPEC_CHANGE_WALKS = 150;

    private static final int DISK_CHANGE_WALKS = 400;

    private static final int FIRST_DISK_JOB_SEED = 10_000;

    private static final int FIRST_COPY_REPORT_SEED = 1_000_000;

    private static final long FIRST_HOTPLUG_SEED = 2_000_000;
    private static final int RANDOM_STEPS = 200;
    private static final int MAX_RECOVERY_STEPS = 150;
    private static final List<ServerName> SERVERS = List.of(ALPHA, BETA);

    static LongStream seeds() {
        var fixedSeed = Long.getLong("seed");
        return fixedSeed != null
                ? LongStream.of(fixedSeed)
                : LongStream.range(0, BASIC_WALKS + SPEC_CHANGE_WALKS);
    }

    @ParameterizedTest(name = "seed={0}")
    @MethodSource("seeds")
    void vmKeepsInvariantsAndReachesDesiredState(long seed) {
        try {
            walkVm(seed, new TreeSet<>());
        } catch (AssertionError | RuntimeException e) {
            throw new AssertionError("seed=%d: %s".formatted(seed, e.getMessage()), e);
        }
    }

    @ParameterizedTest(name = "seed={0}")
    @MethodSource("seeds")
    void serverKeepsInvariantsAndIsEventuallyAdmitted(long seed) {
        try {
            walkServer(seed, new TreeSet<>());
        } catch (AssertionError | RuntimeException e) {
            throw new AssertionError("seed=%d: %s".formatted(seed, e.getMessage()), e);
        }
    }

    @Test
    void completesOrUndoesInterruptedHotplug() {
        var transitions = new TreeSet<String>();
        LongStream.range(0, DISK_CHANGE_WALKS)
                .forEach(i -> walkVm(FIRST_HOTPLUG_SEED + 2 * i + 1, transitions));

        assertThat(
                        transitions.stream()
                                .filter(transition ->
                                        transition.matches(".*-Hotplug(Began|Ended)-.*")))
                .containsExactly(
                        "Lockstep -HotplugBegan-> Lockstep",
                        "Running -HotplugBegan-> Running",
                        "Running -HotplugEnded-> Running");
    }

    private static VmInput randomHotplugInput(RandomGenerator random, VmState.Present state) {
        var hotplug = state.vm().hotplug();
        if (hotplug.isInProgress() && state instanceof VmState.Running running) {
            return new VmInput.DevicesPlugged(
                    running.replicaId(),
                    hotplug.attempt() - random.nextInt(2),
                    random.nextBoolean()
                            ? DeviceCounts.of(state.spec())
                            : hotplug.before().orElseThrow(),
                    "");
        }
        var spec = state.vm().requestedSpec();
        var disk =
                new DiskSpec(
                        "added" + spec.disks().size(),
                        DiskKind.MIRRORED,
                        Optional.empty(),
                        "raw",
                        1);
        return hotplug.isRequested()
                ? new VmInput.Tick()
                : new VmInput.ChangeOrDefer(
                        spec.withDisks(
                                Stream.concat(spec.disks().stream(), Stream.of(disk)).toList()),
                        spec);
    }

    @Test
    void completesInterruptedRevertOrResize() {
        var transitions = new TreeSet<String>();
        // Only odd seeds create a VM with mirrored disks.
        LongStream.range(0, DISK_CHANGE_WALKS)
                .forEach(i -> walkVm(BASIC_WALKS + SPEC_CHANGE_WALKS + 2 * i + 1, transitions));

        assertThat(transitions.stream().filter(transition -> transition.contains("-VmReverted-")))
                .containsExactly("Stopped -VmReverted-> Stopped");
        assertThat(transitions)
                .contains(
                        "Running -DiskGrowthEnded-> Running",
                        "Lockstep -DiskGrowthBegan-> Lockstep");
        assertThat(
                        List.of(
                                "Starting",
                                "Running",
                                "Syncing",
                                "Lockstep",
                                "GoingSolo",
                                "Stopping",
                                "FailingOver"))
                .allMatch(state ->
                        transitions.contains("%1$s -RevertRequested-> %1$s".formatted(state)));
    }

    @Test
    void vmConvergesWhenChangesWaitForDiskJobs() {
        var transitions = new TreeSet<String>();
        LongStream.range(0, Long.getLong("walks", 200))
                .forEach(i -> walkVm(FIRST_DISK_JOB_SEED + 2 * i + 1, transitions));

        assertThat(List.of("Running", "Pairing", "Syncing", "Lockstep", "GoingSolo"))
                .allMatch(state ->
                        transitions.contains("%1$s -DiskJobBegan-> %1$s".formatted(state)));
    }

    @Test
    void vmConvergesOnceItsCopiesAreSound() {
        var transitions = new TreeSet<String>();
        LongStream.range(0, Long.getLong("walks", 200))
                .forEach(i -> walkVm(FIRST_COPY_REPORT_SEED + 2 * i + 1, transitions));

        assertThat(List.of("Placing", "Starting", "Running", "Syncing", "Lockstep"))
                .allMatch(
                        state -> transitions.contains("%1$s -CopyChecked-> %1$s".formatted(state)));
        assertThat(transitions)
                .contains(
                        "Lockstep -CopiesCompared-> Lockstep",
                        "Running -LocalDisksOutdated-> Running",
                        "Stopped -DesiredStateChanged-> Waiting",
                        "Waiting -OutdatedCopyChosen-> Waiting");
    }

    private static VmInput randomCopyInput(
            RandomGenerator random, VmState.Present state, int sequence) {
        var vm = state.vm();
        var primary =
                ReplicaIds.current(state)
                        .orElse(new ReplicaId(WEB, vm.epoch(), ALPHA, Samples.INCARNATION_2));
        var peer =
                ReplicaIds.secondary(state)
                        .orElse(new ReplicaId(WEB, vm.epoch(), BETA, Samples.INCARNATION_1));
        var replica = random.nextBoolean() ? primary : peer;
        return switch (random.nextInt(8)) {
            case 0 -> new VmInput.CopyMustBeKept(primary, peer, "reason");
            case 1 -> new VmInput.CopyIncident(sequence, replica.server(), "description");
            case 2 ->
                    new VmInput.CopiesCompared(
                            primary,
                            peer,
                            difference(
                                    Optional.of(replica.server())
                                            .filter(_ -> random.nextBoolean())));
            case 3 ->
                    new VmInput.StartFromOutdatedCopy(
                            replica.server(),
                            vm.epoch(),
                            vm.epoch(),
                            vm.spec(),
                            true,
                            Optional.of("it was emptied"));
            default ->
                    new VmInput.CopyChecked(
                            replica,
                            sequence - random.nextInt(10),
                            check(
                                    CopyVerdict.values()[
                                            random.nextInt(CopyVerdict.values().length)]));
        };
    }

    /** Returns a report that makes an unsound copy sound, if there is one. */
    private static Optional<VmInput> soundReport(VmState.Present state) {
        return state.vm().copyHealth().copies().stream()
                .filter(copy -> copy.check().verdict() != CopyVerdict.SOUND)
                .filter(copy -> copy.epoch().isAfter(state.vm().diskHistory().predecessorEpoch()))
                .<VmInput>map(copy ->
                        new VmInput.CopyChecked(
                                new ReplicaId(
                                        WEB, copy.epoch(), copy.server(), Samples.INCARNATION_1),
                                copy.sequence() + 1,
                                CopyCheck.sound(0)))
                .findFirst();
    }

    private static VmInput randomDiskJobOrUndoRevert(
            RandomGenerator random, VmState.Present state) {
        var vm = state.vm();
        if (state instanceof VmState.Stopped && !vm.diskHistory().orphanedDisks().isEmpty()) {
            return new VmInput.UndoRevert(
                    vm.spec(), vm.spec(), vm.diskHistory().orphanedDisks().getFirst());
        }
        if (!vm.jobs().isEmpty()) {
            return switch (random.nextInt(8)) {
                case 0, 1 -> new VmInput.Stop(false);
                case 2 -> new VmInput.Reboot(random.nextBoolean());
                case 3 ->
                        vm.isRebootPending()
                                ? new VmInput.CancelReboot()
                                : new VmInput.Reboot(false);
                default -> new VmInput.DiskJobFinished(vm.jobs().getFirst());
            };
        }
        return ReplicaIds.secondary(state)
                .filter(_ -> random.nextBoolean())
                .or(() -> ReplicaIds.current(state))
                // A job requires a replica that has finished starting.
                .filter(_ -> !(state instanceof VmState.Starting))
                .<VmInput>map(replica ->
                        new VmInput.BeginDiskJob(new DiskJob(DiskJob.Kind.BACKUP, replica, NOW)))
                .orElseGet(VmInput.Start::new);
    }

    private static VmInput randomDiskChange(RandomGenerator random, VmSpec spec) {
        var disk = spec.disks().getFirst();
        return random.nextBoolean()
                ? new VmInput.ChangeSpec(
                        spec.withDisks(List.of(disk.withSizeMiB(disk.sizeMiB() + 1))))
                : new VmInput.Revert(
                        spec.withDisks(List.of(disk.withPath("/backup/" + random.nextInt(3)))),
                        spec);
    }

    @Test
    void walksTakeExactlyTheExpectedTransitions() {
        var transitions = new TreeSet<String>();
        for (long seed = 0; seed < BASIC_WALKS + SPEC_CHANGE_WALKS; seed++) {
            walkVm(seed, transitions);
            walkServer(seed, transitions);
        }
        assertThat(transitions).containsExactlyElementsOf(new TreeSet<>(expectedTransitions()));
    }

    static List<String> expectedTransitions() {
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

    private static void walkVm(long seed, TreeSet<String> transitions) {
        var random = RandomGeneratorFactory.of("L64X128MixRandom").create(seed);
        var history = new ArrayList<VmEvent>();
        VmState state = VmEventHandler.INITIAL_STATE;
        var spec =
                switch ((int) (seed % 4)) {
                    case 1 -> Samples.LOCKSTEP_SPEC;
                    case 3 -> Samples.MIRROR_SPEC;
                    default -> SPEC;
                };
        for (int step = 0; step < RANDOM_STEPS; step++) {
            var input =
                    seed >= BASIC_WALKS && random.nextInt(12) == 0
                            ? randomSpecChange(random, state, spec)
                            : randomVmInput(random, state, spec);
            if (seed >= BASIC_WALKS + SPEC_CHANGE_WALKS
                    && state instanceof VmState.Present present
                    && random.nextInt(25) == 0) {
                input = randomDiskChange(random, present.vm().spec());
            }
            if (seed >= FIRST_DISK_JOB_SEED
                    && state instanceof VmState.Present present
                    && random.nextInt(6) == 0) {
                input = randomDiskJobOrUndoRevert(random, present);
            }
            if (seed >= FIRST_COPY_REPORT_SEED
                    && state instanceof VmState.Present present
                    && random.nextInt(6) == 0) {
                input = randomCopyInput(random, present, step);
            }
            boolean plugsDevices = seed >= FIRST_HOTPLUG_SEED;
            if (plugsDevices
                    && state instanceof VmState.Present present
                    && random.nextInt(6) == 0) {
                input = randomHotplugInput(random, present);
            }
            state =
                    applyInput(
                            state,
                            randomContext(random).pluggingDevices(plugsDevices),
                            input,
                            history,
                            transitions);
        }
        while (state instanceof VmState.Present present && !present.vm().jobs().isEmpty()) {
            state =
                    applyInput(
                            state,
                            Samples.BOTH_SERVERS_UP,
                            new VmInput.DiskJobFinished(present.vm().jobs().getFirst()),
                            history,
                            transitions);
        }
        for (int step = 0; step < MAX_RECOVERY_STEPS && !hasConverged(state); step++) {
            state =
                    applyInput(
                            state,
                            Samples.BOTH_SERVERS_UP,
                            nextHealthyInput(state),
                            history,
                            transitions);
        }
        assertThat(hasConverged(state))
                .as("converged after the recovery phase: %s", state)
                .isTrue();
        assertThat(applyEvents(VmEventHandler.INITIAL_STATE, history))
                .as("state after replaying all events")
                .isEqualTo(state);
    }

    private static VmState applyInput(
            VmState state,
            VmDecisionContext context,
            VmInput input,
            List<VmEvent> history,
            TreeSet<String> transitions) {
        if (!(VmStateMachine.decide(state, context, input)
                instanceof Accepted<VmEvent, VmAction> accepted)) {
            return state;
        }
        VmDecisionInvariants.check(state, input, accepted);
        for (var event : accepted.events()) {
            var next = VmEventHandler.apply(state, event);
            transitions.add(
                    "%s -%s-> %s"
                            .formatted(
                                    Samples.typeName(state),
                                    Samples.typeName(event),
                                    Samples.typeName(next)));
            assertThat(VmStateMachine.lastEpoch(state).isAfter(VmStateMachine.lastEpoch(next)))
                    .isFalse();
            if (event instanceof VmEvent.PairGranted
                    && next instanceof VmState.Syncing syncing
                    && syncing.purpose() == PairPurpose.LOCKSTEP) {
                assertThat(syncing.vm().spec().level())
                        .as("level of a VM that starts lockstep from %s", state)
                        .isEqualTo(dev.belay.model.spec.ProtectionLevel.SYSTEM);
            }
            if (event instanceof VmEvent.StartGranted) {
                assertThat(VmStateMachine.vmOf(next).shouldRun())
                        .as("VM started after %s, so its desired state must be RUNNING", input)
                        .isTrue();
            }
            state = next;
        }
        history.addAll(accepted.events());
        return state;
    }

    private static boolean hasConverged(VmState state) {
        if (state instanceof VmState.Present present
                && (present.vm().intent().revert().isPresent()
                        || (present.vm().isChangingHardware() && present.vm().shouldRun()))) {
            return false;
        }
        return switch (state) {
            case VmState.Absent _ -> true;
            case VmState.Stopped s ->
                    s.vm().desired() == DesiredState.STOPPED
                            && s.vm().terminatingReplicas().isEmpty();
            case VmState.Running s ->
                    s.vm().desired() == DesiredState.RUNNING
                            && !s.vm().needsSecondServer()
                            && s.vm().mirror().isPresent() == s.vm().needsMirror()
                            && s.vm().mirror().filter(mirror -> !isOnLiveServer(mirror)).isEmpty();
            case VmState.Lockstep s ->
                    s.vm().needsLockstep()
                            && isOnLiveServer(s.primary())
                            && isOnLiveServer(s.secondary());
            default -> false;
        };
    }

    /** Returns the input that a healthy cluster would deliver next. */
    private static VmInput nextHealthyInput(VmState state) {
        if (state instanceof VmState.Present present && soundReport(present).isPresent()) {
            return soundReport(present).orElseThrow();
        }
        // The migration to a disk lender is retried by a timer, and ends with a report of its own.
        if (state instanceof VmState.Running s
                && s.vm().diskLender().filter(WalkTest::isOnLiveServer).isPresent()
                && isOnLiveServer(s.replicaId())
                && s.vm().pairingAttempts().failures() > 0) {
            return new VmInput.BackOffElapsed(s.vm().epoch());
        }
        if (state instanceof VmState.Syncing s
                && s.vm().diskLender().isPresent()
                && isOnLiveServer(s.primary())
                && isOnLiveServer(s.secondary())) {
            return new VmInput.GuestMemorySent(s.primary(), s.secondary());
        }
        if (state instanceof VmState.Present present
                && !present.vm().terminatingReplicas().isEmpty()) {
            var replicaId = present.vm().terminatingReplicas().getFirst();
            return state instanceof VmState.FailingOver
                    ? new VmInput.DeadlineExtensionExpired(replicaId)
                    : new VmInput.ReplicaGone(replicaId, VmInput.Cause.STOPPED, "");
        }
        return awaitedInput(state);
    }

    /**
     * Returns the input that the state is waiting for, ignoring replicas that are still
     * terminating.
     */
    private static VmInput awaitedInput(VmState state) {
        return switch (state) {
            case VmState.Absent _, VmState.Stopped _ -> new VmInput.Tick();
            case VmState.Running s when !isOnLiveServer(s.replicaId()) -> serverLost(s.replicaId());
            case VmState.Running s
                    when s.vm().mirror().filter(mirror -> !isOnLiveServer(mirror)).isPresent() ->
                    serverLost(s.vm().mirror().get());
            case VmState.Running s when s.vm().mirror().isPresent() || !s.vm().shouldRun() ->
                    new VmInput.Tick();
            case VmState.Running s when s.vm().hotplug().isInProgress() ->
                    new VmInput.DevicesPlugged(
                            s.replicaId(),
                            s.vm().hotplug().attempt(),
                            DeviceCounts.of(s.spec()),
                            "");
            case VmState.Running s when s.vm().isResizingDisks() ->
                    new VmInput.DisksGrown(s.replicaId(), s.vm().spec().disks());
            case VmState.Running s -> new VmInput.BackOffElapsed(s.vm().epoch());
            case VmState.Pairing s when !isOnLiveServer(s.replicaId()) -> serverLost(s.replicaId());
            case VmState.Pairing s ->
                    new VmInput.Reserved(
                            s.candidate(),
                            s.candidate().equals(ALPHA)
                                    ? Samples.INCARNATION_2
                                    : Samples.INCARNATION_1,
                            s.vm().epoch().next());
            case VmState.Syncing s when !isOnLiveServer(s.primary()) -> serverLost(s.primary());
            case VmState.Syncing s when !isOnLiveServer(s.secondary()) -> serverLost(s.secondary());
            case VmState.Syncing s -> new VmInput.SyncConfirmed(s.primary(), s.secondary());
            case VmState.Lockstep s when !isOnLiveServer(s.primary()) -> serverLost(s.primary());
            case VmState.Lockstep s when !isOnLiveServer(s.secondary()) ->
                    serverLost(s.secondary());
            case VmState.Lockstep _ -> new VmInput.Tick();
            case VmState.Waiting s -> new VmInput.BackOffElapsed(s.vm().epoch());
            case VmState.Placing s ->
                    new VmInput.Reserved(
                            s.candidate(),
                            s.candidate().equals(ALPHA)
                                    ? Samples.INCARNATION_2
                                    : Samples.INCARNATION_1,
                            s.vm().epoch().next());
            case VmState.Starting s -> new VmInput.ReplicaStarted(s.replicaId(), "", List.of());
            case VmState.GoingSolo s -> new VmInput.SoloStarted(s.winner(), s.loser(), List.of());
            case VmState.Stopping s ->
                    new VmInput.ReplicaGone(s.replicaId(), VmInput.Cause.STOPPED, "");
            case VmState.FailingOver s ->
                    new VmInput.FenceProved(
                            s.lostReplica().server(),
                            s.lostReplica().incarnation(),
                            proofFor(s, s.lostReplica()));
            case VmState.BackingOff s -> new VmInput.BackOffElapsed(s.lastReplicaId().epoch());
        };
    }

    /** Lease expiry would leave a VM with one disk copy waiting forever (safety rule 34). */
    private static FencingProof proofFor(VmState state, ReplicaId replicaId) {
        return OnlyCopy.replica(state)
                                .filter(copy -> copy.server().equals(replicaId.server()))
                                .isPresent()
                        && VmStateMachine.vmOf(state).terminatingReplicas().isEmpty()
                ? Samples.POWER_OFF_PROOF
                : LEASE_EXPIRY_PROOF;
    }

    private static boolean isOnLiveServer(ReplicaId replicaId) {
        return ServerEligibility.isIncarnationLive(Samples.BOTH_SERVERS_UP.view(), replicaId);
    }

    private static VmInput serverLost(ReplicaId replicaId) {
        return new VmInput.ServerLost(replicaId.server(), replicaId.incarnation(), List.of());
    }

    private static VmDecisionContext randomContext(RandomGenerator random) {
        return switch (random.nextInt(9)) {
            case 8 -> Samples.EVACUATING_BETA;
            case 4 -> Samples.EVACUATING_ALPHA;
            case 5 -> Samples.EVACUATING_ALPHA_WITH_RESTART;
            case 0 -> Samples.NO_SERVERS;
            case 1 -> Samples.ONLY_BETA_UP;
            case 2 -> Samples.FAILOVER_DISARMED;
            case 3 -> Samples.BETA_MEMORY_CLAIMED;
            default -> Samples.BOTH_SERVERS_UP;
        };
    }

    /** Returns either the input that the state is waiting for, or a stale or unexpected input. */
    private static VmInput randomVmInput(RandomGenerator random, VmState state, VmSpec spec) {
        var epoch =
                new Epoch(
                        Math.max(
                                0,
                                VmStateMachine.lastEpoch(state).value() + random.nextInt(3) - 1));
        var server = SERVERS.get(random.nextInt(2));
        var incarnation = new Incarnation(1 + random.nextInt(3));
        if (spec.isMirrored() && random.nextInt(3) == 0) {
            return randomPairInput(random, state);
        }
        var replicaId =
                (random.nextInt(3) == 0
                                ? ReplicaIds.secondary(state)
                                        .or(() -> mirrorOf(state))
                                        .or(() -> ReplicaIds.current(state))
                                : ReplicaIds.current(state))
                        .filter(_ -> random.nextInt(4) > 0)
                        .orElse(new ReplicaId(WEB, epoch, server, incarnation));
        var cause = VmInput.Cause.values()[random.nextInt(4)];
        return switch (random.nextInt(26)) {
            case 0 -> new VmInput.Create(spec, random.nextBoolean());
            case 1, 2 -> new VmInput.Start();
            case 3 -> new VmInput.Stop(random.nextBoolean());
            case 4 -> new VmInput.Delete(random.nextInt(4) == 0);
            case 5 -> new VmInput.Reserved(server, incarnation, epoch);
            case 6 ->
                    new VmInput.ReservationRefused(
                            server, epoch, RefusalReason.lackOfMemory(1, 2, 3));
            case 7 ->
                    new VmInput.ReplicaStarted(replicaId, "", List.of(new VmInput.Timing("t", 1)));
            case 8 ->
                    new VmInput.ReplicaStartFailed(
                            replicaId, "reason", random.nextBoolean(), random.nextBoolean());
            case 9, 10 -> new VmInput.ReplicaGone(replicaId, cause, "detail");
            case 11 -> new VmInput.GuestPanicked(replicaId);
            case 12 -> new VmInput.DiskFailed(replicaId, "root", "reason");
            case 13 -> new VmInput.ReplicaSeen(replicaId);
            case 14 ->
                    new VmInput.ServerLost(replicaId.server(), replicaId.incarnation(), List.of());
            case 15 ->
                    new VmInput.FenceProved(
                            replicaId.server(),
                            replicaId.incarnation(),
                            proofFor(state, replicaId));
            case 16 -> new VmInput.BackOffElapsed(epoch);
            case 17 -> new VmInput.Stabilized(VmStateMachine.lastEpoch(state));
            case 18 -> new VmInput.Tick();
            case 19 -> new VmInput.PriorityWaitElapsed(VmStateMachine.lastEpoch(state));
            case 20 ->
                    random.nextInt(8) == 0
                            ? new VmInput.LockstepGuestPoweredOff(replicaId)
                            : new VmInput.GuestHealthReported(
                                    replicaId,
                                    Optional.of(GuestProblem.of("disk full"))
                                            .filter(_ -> random.nextBoolean()));
            default -> random.nextInt(3) == 0 ? nextHealthyInput(state) : awaitedInput(state);
        };
    }

    private static VmInput randomSpecChange(RandomGenerator random, VmState state, VmSpec spec) {
        if (state instanceof VmState.Present present) {
            var currentSpec = present.vm().spec();
            int memoryMiB =
                    random.nextBoolean()
                            ? currentSpec.memoryMiB()
                            : MEMORY_MIB + MEMORY_MIB / 2 * random.nextInt(2);
            return new VmInput.ChangeSpec(
                    currentSpec
                            .withMemoryMiB(memoryMiB)
                            .withDisks(spec.disks())
                            .withPriority(random.nextInt(3)));
        }
        return new VmInput.CreateWithDisks(
                spec,
                random.nextBoolean(),
                Optional.empty(),
                new VmInput.AvailableDisks(WEB, ((VmState.Absent) state).orphanedDisks()));
    }

    private static Optional<ReplicaId> mirrorOf(VmState state) {
        return state instanceof VmState.Present present ? present.vm().mirror() : Optional.empty();
    }

    private static VmInput randomPairInput(RandomGenerator random, VmState state) {
        var primary =
                ReplicaIds.current(state)
                        .filter(_ -> random.nextInt(8) > 0)
                        .orElse(
                                new ReplicaId(
                                        WEB,
                                        VmStateMachine.lastEpoch(state),
                                        ALPHA,
                                        Samples.INCARNATION_2));
        var secondary =
                ReplicaIds.secondary(state)
                        .filter(_ -> random.nextInt(8) > 0)
                        .orElse(
                                new ReplicaId(
                                        WEB,
                                        VmStateMachine.lastEpoch(state),
                                        BETA,
                                        Samples.INCARNATION_1));
        if (primary.equals(secondary)) {
            return new VmInput.Tick();
        }
        boolean coinFlip = random.nextBoolean();
        return switch (random.nextInt(17)) {
            case 16 -> new VmInput.SwitchoverReady(primary, secondary, true);
            case 14 -> new VmInput.SyncCompleted(primary, secondary, List.of());
            case 15 -> new VmInput.SyncTimedOut(secondary.epoch());
            case 0 -> new VmInput.SetProtectionLevel(dev.belay.model.spec.ProtectionLevel.RESTART);
            case 1, 2 ->
                    new VmInput.SetProtectionLevel(dev.belay.model.spec.ProtectionLevel.SYSTEM);
            case 3 -> coinFlip ? new VmInput.Switchover() : new VmInput.Migrate(secondary.server());
            case 4 -> new VmInput.SecondaryReady(secondary, Samples.PAIR_ADDRESS);
            case 5 ->
                    new VmInput.SyncAdvanced(
                            primary,
                            secondary,
                            SyncStage.values()[random.nextInt(SyncStage.values().length)],
                            random.nextInt(101));
            case 6 -> new VmInput.SyncFailed(primary, secondary, "reason");
            case 7 ->
                    new VmInput.PeerLost(
                            coinFlip ? primary : secondary,
                            coinFlip ? secondary : primary,
                            "reason");
            case 8 -> new VmInput.ReplicaHung(coinFlip ? primary : secondary, "reason");
            case 9 ->
                    new VmInput.SoloStarted(
                            coinFlip ? primary : secondary,
                            coinFlip ? secondary : primary,
                            List.of());
            case 10 -> new VmInput.Stabilized(secondary.epoch());
            default -> random.nextInt(3) == 0 ? nextHealthyInput(state) : awaitedInput(state);
        };
    }

    private static void walkServer(long seed, TreeSet<String> transitions) {
        var random = RandomGeneratorFactory.of("L64X128MixRandom").create(seed);
        var history = new ArrayList<ServerEvent>();
        ServerState state = ServerEventApplier.INITIAL_STATE;
        for (int step = 0; step <= RANDOM_STEPS; step++) {
            var incarnation = ServerDecisionInvariants.incarnationOf(state);
            var input =
                    step < RANDOM_STEPS
                            ? randomServerInput(random, state, incarnation)
                            : new ServerInput.Join(
                                    "boot-z",
                                    4096,
                                    incarnation,
                                    true,
                                    Samples.LEASE_TERMS,
                                    Optional.empty());
            if (ServerStateMachine.decide(ALPHA, state, NOW, input)
                    instanceof Accepted<ServerEvent, ServerAction> accepted) {
                ServerDecisionInvariants.check(state, input, accepted);
                for (var event : accepted.events()) {
                    var next = ServerEventApplier.apply(state, event);
                    transitions.add(
                            "%s -%s-> %s"
                                    .formatted(
                                            Samples.typeName(state),
                                            Samples.typeName(event),
                                            Samples.typeName(next)));
                    state = next;
                }
                history.addAll(accepted.events());
            }
        }
        assertThat(state).isInstanceOf(ServerState.Live.class);
        assertThat(applyServerEvents(ServerEventApplier.INITIAL_STATE, history)).isEqualTo(state);
    }

    private static Optional<QemuInfo> randomQemu(RandomGenerator random) {
        return random.nextInt(4) > 0
                ? Optional.empty()
                : Optional.of(random.nextBoolean() ? Samples.QEMU : Samples.OLDER_QEMU);
    }

    private static ServerInput randomServerInput(
            RandomGenerator random, ServerState state, Incarnation incarnation) {
        var previousOrCurrent =
                new Incarnation(Math.max(0, incarnation.value() + random.nextInt(3) / 2 - 1));
        var currentOrStale = random.nextInt(3) > 0 ? incarnation : previousOrCurrent;
        var epoch = new Epoch(1 + random.nextInt(3));
        return switch (random.nextInt(9)) {
            case 0, 1 ->
                    new ServerInput.Join(
                            "boot-" + random.nextInt(3),
                            4096 + 1024 * random.nextInt(2),
                            currentOrStale,
                            random.nextBoolean(),
                            random.nextBoolean() ? Samples.LEASE_TERMS : Samples.LONGER_LEASE_TERMS,
                            randomQemu(random));
            case 2 ->
                    new ServerInput.Lost(
                            currentOrStale,
                            List.of(),
                            1 + random.nextInt(2),
                            2,
                            random.nextInt(4) > 0,
                            false,
                            ServerInput.FencingMode.values()[random.nextInt(3)],
                            1 + random.nextInt(2));
            case 3 ->
                    new ServerInput.LeaseExpired(
                            currentOrStale,
                            random.nextInt(3),
                            "waited",
                            random.nextInt(3) == 0
                                    ? Optional.empty()
                                    : Optional.of(
                                            new ServerInput.Lost(
                                                    currentOrStale,
                                                    List.of(),
                                                    1 + random.nextInt(2),
                                                    2,
                                                    random.nextInt(4) > 0,
                                                    false,
                                                    ServerInput.FencingMode.AFTER_LEASE_EXPIRY,
                                                    1)));
            case 4 ->
                    new ServerInput.FenceAgentFinished(
                            currentOrStale, random.nextBoolean(), "agent");
            case 5 -> new ServerInput.Reserve(WEB, epoch, MEMORY_MIB * (1 + random.nextInt(6)));
            case 6 -> new ServerInput.Release(WEB, epoch);
            case 7 -> randomStatusOrOperatorInput(random, state, currentOrStale);
            default -> new ServerInput.QueryIncarnationStatus(WEB, currentOrStale);
        };
    }

    private static ServerInput randomStatusOrOperatorInput(
            RandomGenerator random, ServerState state, Incarnation incarnation) {
        long failureCount =
                state instanceof ServerState.Registered registered
                        ? registered.failures().count()
                        : 0;
        return switch (random.nextInt(20)) {
            case 16, 17 -> new ServerInput.BeginMaintenance(random.nextBoolean());
            case 18, 19 -> new ServerInput.EndMaintenance();
            case 0 -> new ServerInput.EndQuarantine();
            case 1 -> new ServerInput.CooledDown(incarnation);
            case 2, 3, 4 -> new ServerInput.FailureExpired(failureCount - random.nextInt(3));
            case 5, 6 -> new ServerInput.Responded(incarnation);
            case 7 -> new ServerInput.SignedOff(incarnation);
            case 10 ->
                    new ServerInput.MissingPrerequisitesReported(
                            incarnation,
                            random.nextBoolean()
                                    ? Map.of()
                                    : Map.of(Samples.WEB, StartReport.blockedBy("no bridge")));
            case 8, 9 ->
                    new ServerInput.ComponentsReported(
                            incarnation,
                            random.nextBoolean() ? List.of() : List.of(Samples.NO_CARRIER));
            default -> new ServerInput.ConfirmOff(incarnation, random.nextBoolean());
        };
    }
}

package dev.belay.explore;

import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.replica.ReplicaCommand;
import dev.belay.decision.replica.ReplicaContext;
import dev.belay.decision.replica.ReplicaInput;
import dev.belay.decision.replica.ReplicaState;
import dev.belay.decision.replica.ReplicaStateMachine;
import dev.belay.decision.server.IncarnationCommand;
import dev.belay.decision.server.IncarnationInput;
import dev.belay.decision.server.IncarnationState;
import dev.belay.decision.server.IncarnationStateMachine;
import dev.belay.decision.server.ServerInput;
import dev.belay.decision.server.ServerState;
import dev.belay.model.Epoch;
import dev.belay.model.Incarnation;
import dev.belay.model.LeaseTerms;
import dev.belay.model.ReplicaId;
import dev.belay.model.VmName;
import dev.belay.model.spec.DeviceCounts;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/**
 * Models one server for the explorer (Belay's model checker): its power, node process, lease and
 * persisted state. The production {@link IncarnationStateMachine} and {@link ReplicaStateMachine}
 * make the decisions, and this class replaces the actors around them. {@link HypervisorModel}
 * models the server's QEMU processes.
 *
 * <p>An incarnation is the server's generation number, and a replica is one VM's process on this
 * server. A watchdog pauses or kills a replica when its deadline passes. A lease grant extends that
 * deadline. The deadline is also extended when the replica's peer vouches for it, that is, confirms
 * that both still run in lockstep.
 */
final class ServerModel {
    final int index;

    /** Lists the enabled safety rules. Tests disable a {@code Rule} to show that it is needed. */
    final WorldConfig config;

    final HypervisorModel hypervisor;
    final ExemptionModel exemptions;
    boolean poweredOn = true;
    int bootCount = 1;
    IncarnationState incarnationState =
            new IncarnationState.Reattaching(Incarnation.NONE, false, false);
    final Map<VmName, ReplicaState> replicas;

    Incarnation leasedIncarnation = Incarnation.NONE;

    int leaseExpiry;

    /** The lease duration of the current node process, in ticks. */
    int leaseTicks;

    /** The configured lease duration, which takes effect when the node process restarts. */
    private int configuredLeaseTicks;

    /** For each incarnation, the latest lease expiry that the hypervisor has received. */
    final Map<Incarnation, Integer> grantExpiries;

    /**
     * Replicas of these incarnations are not allowed to start, and their deadlines are not
     * extended.
     */
    final Set<Incarnation> cleanedUpIncarnations;

    final List<PendingWork> pendingWork;

    private final Map<VmName, PeerMonitor> peerMonitors;

    // Persisted state, which survives a restart.
    private Incarnation savedIncarnation = Incarnation.NONE;
    private boolean savedCleanedUp;
    private int savedBootCount = 1;
    private int savedLeaseTicks;

    /**
     * For each VM, the epoch (replica number) up to which this server refuses to start replicas.
     */
    final Map<VmName, Epoch> epochFloors;

    ServerModel(int index, WorldConfig config) {
        this.index = index;
        this.config = config;
        hypervisor = new HypervisorModel(this);
        exemptions = new ExemptionModel(this);
        leaseTicks = config.leaseTicks();
        configuredLeaseTicks = leaseTicks;
        savedLeaseTicks = leaseTicks;
        replicas = new HashMap<>();
        grantExpiries = new HashMap<>();
        cleanedUpIncarnations = new HashSet<>();
        pendingWork = new ArrayList<>();
        peerMonitors = new HashMap<>();
        epochFloors = new HashMap<>();
    }

    private ServerModel(ServerModel source) {
        index = source.index;
        config = source.config;
        hypervisor = new HypervisorModel(this, source.hypervisor);
        exemptions = new ExemptionModel(this, source.exemptions);
        poweredOn = source.poweredOn;
        bootCount = source.bootCount;
        incarnationState = source.incarnationState;
        replicas = new HashMap<>(source.replicas);
        leasedIncarnation = source.leasedIncarnation;
        leaseExpiry = source.leaseExpiry;
        leaseTicks = source.leaseTicks;
        configuredLeaseTicks = source.configuredLeaseTicks;
        grantExpiries = new HashMap<>(source.grantExpiries);
        cleanedUpIncarnations = new HashSet<>(source.cleanedUpIncarnations);
        pendingWork = new ArrayList<>(source.pendingWork);
        peerMonitors = new HashMap<>(source.peerMonitors);
        savedIncarnation = source.savedIncarnation;
        savedCleanedUp = source.savedCleanedUp;
        savedBootCount = source.savedBootCount;
        savedLeaseTicks = source.savedLeaseTicks;
        epochFloors = new HashMap<>(source.epochFloors);
    }

    ServerModel copy() {
        return new ServerModel(this);
    }

    /** Returns this server's index among all nodes. Node 0 is the witness. */
    int nodeIndex() {
        return index + 1;
    }

    String name() {
        return config.servers().get(index).value();
    }

    int clock(World world) {
        return world.clocks[nodeIndex()];
    }

    // Power and node process

    void powerOff(World world) {
        poweredOn = false;
        hypervisor.qemus.clear();
        hypervisor.unreportedExits.clear();
        stopNodeProcess(world);
    }

    void powerOn() {
        poweredOn = true;
        bootCount++;
    }

    void stopNodeProcess(World world) {
        world.jvmStates[nodeIndex()] = World.JvmState.DOWN;
        pendingWork.clear();
        replicas.clear();
        incarnationState = new IncarnationState.Reattaching(Incarnation.NONE, false, false);
        // The next node process must not receive replies to this process's lease requests.
        world.messagesInFlight.removeIf(envelope ->
                envelope.message() instanceof Message.LeaseReply reply && reply.server() == index);
        leasedIncarnation = Incarnation.NONE;
        leaseExpiry = 0;
        grantExpiries.clear();
        cleanedUpIncarnations.clear();
        peerMonitors.clear();
    }

    /** Configures the lease duration, and returns whether it changed. */
    boolean configureLease(boolean useLongerLease) {
        int previousTicks = configuredLeaseTicks;
        configuredLeaseTicks = useLongerLease ? config.extendedLeaseTicks() : config.leaseTicks();
        return configuredLeaseTicks != previousTicks;
    }

    LeaseTerms leaseTerms() {
        return config.leaseTerms(leaseTicks);
    }

    /** Starts the node process, which reattaches to any running replicas. */
    void startNodeProcess(World world) {
        world.jvmStates[nodeIndex()] = World.JvmState.UP;
        leaseTicks = configuredLeaseTicks;
        incarnationState =
                new IncarnationState.Reattaching(
                        savedIncarnation, savedCleanedUp, savedBootCount != bootCount);
        // The saved incarnation cannot be reused if the lease duration has changed: the journal
        // holds the old duration, so fencing might not wait for the new lease to expire.
        boolean canReuseIncarnation =
                savedBootCount == bootCount && !savedCleanedUp && savedLeaseTicks == leaseTicks;
        leasedIncarnation = canReuseIncarnation ? savedIncarnation : Incarnation.NONE;
        exemptions.onNodeProcessStart();
        if (!config.isEnabled(Rule.PERSIST_EPOCH_FLOOR)) {
            epochFloors.clear();
        }
        if (!config.isEnabled(Rule.REATTACH_KEEPS_DEADLINE)) {
            hypervisor.extendAllDeadlines(clock(world) + leaseTicks);
        }
        pendingWork.add(new PendingWork.Reattach());
    }

    // Lease renewal

    /** Returns the tick until which the replica may run, or the current tick if it has no lease. */
    int leaseExpiryFor(World world, ReplicaId replicaId) {
        int clock = clock(world);
        return cleanedUpIncarnations.contains(replicaId.incarnation())
                ? clock
                : grantExpiries.getOrDefault(replicaId.incarnation(), clock);
    }

    void onLeaseReply(World world, Message.LeaseReply reply) {
        if (!reply.incarnation().equals(leasedIncarnation)) {
            return;
        }
        if (!reply.granted()) {
            leasedIncarnation = Incarnation.NONE;
            leaseExpiry = 0;
            onIncarnationInput(world, new IncarnationInput.LeaseRefused(reply.incarnation()));
            return;
        }
        int leaseStart =
                config.isEnabled(Rule.LEASE_STARTS_AT_REQUEST) ? reply.requestedAt() : clock(world);
        int expiry = leaseStart + leaseTicks;
        leaseExpiry = Math.max(leaseExpiry, expiry);
        if (!cleanedUpIncarnations.contains(leasedIncarnation)) {
            grantExpiries.merge(leasedIncarnation, expiry, Math::max);
            hypervisor.extendDeadlinesOfIncarnation(world, leasedIncarnation, expiry);
        }
    }

    boolean hasValidLease(World world) {
        return clock(world) < leaseExpiry;
    }

    // Incarnation

    void onAdmitted(World world, ServerState.Server admitted) {
        if (admitted.isReusableBy("boot-" + bootCount, leaseTerms())) {
            onIncarnationInput(world, new IncarnationInput.Admitted(admitted.incarnation()));
        }
    }

    void onIncarnationInput(World world, IncarnationInput input) {
        var transition = IncarnationStateMachine.decide(incarnationState, input);
        world.traceTransition(nodeIndex(), incarnationState, input, transition.state());
        incarnationState = transition.state();
        for (var command : transition.commands()) {
            execute(world, command);
        }
    }

    void onCommand(World world, VmAction.ReplicaCommand command) {
        if (IncarnationStateMachine.acceptsCommand(incarnationState, command)
                || (command instanceof VmAction.StartReplica
                        && !config.isEnabled(Rule.START_CHECKS_INCARNATION))) {
            onReplicaInput(world, new ReplicaInput.CommandReceived(command));
        }
    }

    private void execute(World world, IncarnationCommand command) {
        switch (command) {
            case IncarnationCommand.Persist(var incarnation, var cleanedUp) -> {
                savedIncarnation = incarnation;
                savedCleanedUp = cleanedUp && config.isEnabled(Rule.PERSIST_CLEANUP);
                savedBootCount = bootCount;
                savedLeaseTicks = leaseTicks;
            }
            case IncarnationCommand.SetLeaseRenewal(var incarnation) -> {
                if (!leasedIncarnation.equals(incarnation)) {
                    leasedIncarnation = incarnation;
                    leaseExpiry = 0;
                }
            }
            case IncarnationCommand.Join(var heldIncarnation, var cleanedUp) ->
                    world.send(
                            nodeIndex(),
                            new Message.ToServer(
                                    index,
                                    new ServerInput.Join(
                                            "boot-" + bootCount,
                                            WorldConfig.SERVER_MEMORY_MIB,
                                            heldIncarnation,
                                            cleanedUp,
                                            leaseTerms(),
                                            Optional.empty())));
            case IncarnationCommand.Reattach() -> {
                if (!pendingWork.contains(new PendingWork.Reattach())) {
                    pendingWork.add(new PendingWork.Reattach());
                }
            }
            case IncarnationCommand.KillAllReplicas _ -> {
                cleanedUpIncarnations.addAll(grantExpiries.keySet());
                replicas.clear();
                peerMonitors.clear();
                pendingWork.clear();
                if (config.isEnabled(Rule.FINISH_CLEANUP_BEFORE_REPORT)) {
                    pendingWork.add(new PendingWork.CleanUp());
                } else {
                    onIncarnationInput(world, new IncarnationInput.CleanupCompleted());
                }
            }
            case IncarnationCommand.ShutDownGuests() -> {
                for (var qemu : List.copyOf(hypervisor.qemus)) {
                    hypervisor.kill(world, qemu, VmInput.Cause.POWERED_OFF);
                }
                onIncarnationInput(world, new IncarnationInput.GuestsShutDown());
            }
            case IncarnationCommand.SignOff(var incarnation) ->
                    world.send(
                            nodeIndex(),
                            new Message.ToServer(index, new ServerInput.SignedOff(incarnation)));
        }
    }

    // Replicas

    void onReplicaInput(World world, ReplicaInput input) {
        var vm = input.replicaId().vm();
        var state =
                replicas.getOrDefault(
                        vm, ReplicaState.of(vm, epochFloors.getOrDefault(vm, Epoch.NONE)));
        var transition = ReplicaStateMachine.decide(state, context(world, input), input);
        world.traceTransition(nodeIndex(), state.phase(), input, transition.state().phase());
        replicas.put(vm, transition.state());
        for (var command : transition.commands()) {
            execute(world, vm, transition.state(), command);
        }
        transition
                .state()
                .activePair()
                .ifPresentOrElse(
                        pair ->
                                peerMonitors.merge(
                                        vm,
                                        PeerMonitor.of(pair, clock(world)),
                                        PeerMonitor::keepIfSamePair),
                        () -> peerMonitors.remove(vm));
    }

    private ReplicaContext context(World world, ReplicaInput input) {
        boolean skipsLeaseCheck =
                !config.isEnabled(Rule.LEASE_BEFORE_START)
                        && input instanceof ReplicaInput.CommandReceived(VmAction.StartReplica _);
        return new ReplicaContext(
                hasValidLease(world) || skipsLeaseCheck,
                hypervisor.isRunning(input.replicaId()),
                Optional.empty());
    }

    /** Returns whether the replica is not running or already has a known problem. */
    boolean hasProblem(ReplicaId replicaId) {
        var state = replicas.get(replicaId.vm());
        return state == null
                || !(state.phase() instanceof ReplicaState.Running running)
                || !running.replicaId().equals(replicaId)
                || running.problem().isPresent();
    }

    // Pair heartbeats

    /**
     * Checks for the heartbeat of the VM's peer, and returns false if no check is possible.
     *
     * @param heartbeatFault 1 if the heartbeat is lost, 2 if the peer's deadline extension is
     *     delayed, otherwise 0
     */
    boolean checkPeer(World world, VmName vm, int heartbeatFault) {
        var monitor = peerMonitors.get(vm);
        if (monitor == null || !world.isRunning(nodeIndex())) {
            return false;
        }
        var pair = monitor.pair();
        var peerServer = world.servers[config.serverIndex(pair.peer().server())];
        boolean heartbeatReceived =
                heartbeatFault != 1
                        && world.areServersConnected(index, peerServer.index)
                        && world.isRunning(peerServer.nodeIndex())
                        && peerServer.peerMonitors.get(vm) instanceof PeerMonitor remoteMonitor
                        && remoteMonitor.sendsHeartbeatsTo(pair);
        var check = monitor.check(clock(world), heartbeatReceived);
        peerMonitors.put(vm, check.next());
        monitor.extensionRequestedAt().ifPresent(requestedAt -> onVouchedByPeer(vm, requestedAt));
        if (heartbeatReceived
                && !check.next().hasReportedSilence()
                && peerServer.canVouch(pair.peer(), pair.local())) {
            if (heartbeatFault == 2) {
                peerMonitors.put(
                        vm, check.next().withExtensionRequestedAt(Optional.of(clock(world))));
            } else {
                peerMonitors.put(vm, check.next().withExtensionRequestedAt(Optional.empty()));
                onVouchedByPeer(vm, clock(world));
            }
        }
        if (check.becameSilent()) {
            new PairModel(world, this).onPeerLost(pair.local(), pair.peer());
        }
        return true;
    }

    /** Returns whether this server considers its replica healthy and in lockstep with the peer. */
    private boolean canVouch(ReplicaId replicaId, ReplicaId peer) {
        var qemu = hypervisor.find(replicaId);
        var monitor = peerMonitors.get(replicaId.vm());
        return qemu != null
                && qemu.lockstepCommitted()
                && qemu.role().isLockstepConfirmed()
                && qemu.role().peer().filter(peer::equals).isPresent()
                && !qemu.paused()
                && !cleanedUpIncarnations.contains(replicaId.incarnation())
                && monitor != null
                && monitor.pair().local().equals(replicaId)
                && !monitor.hasReportedSilence()
                && !hasProblem(replicaId);
    }

    /**
     * Extends the watchdog deadline to {@code requestedAt} plus the lease duration. Unlike a lease
     * grant, this extension cannot resume a paused replica.
     */
    private void onVouchedByPeer(VmName vm, int requestedAt) {
        var pair = java.util.Objects.requireNonNull(peerMonitors.get(vm)).pair();
        var qemu = hypervisor.find(pair.local());
        if (qemu != null && canVouch(pair.local(), pair.peer())) {
            hypervisor.update(
                    config.isEnabled(Rule.RESUME_REQUIRES_LEASE)
                            ? qemu.extendedByPeer(requestedAt + leaseTicks)
                            : qemu.extendedByLeaseGrant(requestedAt + leaseTicks));
        }
    }

    private void execute(World world, VmName vm, ReplicaState state, ReplicaCommand command) {
        switch (command) {
            case ReplicaCommand.PersistEpochFloor(var epochFloor) ->
                    epochFloors.put(vm, epochFloor);
            case ReplicaCommand.Launch(var replicaId, _, var history) ->
                    pendingWork.add(new PendingWork.Launch(replicaId, history));
            case ReplicaCommand.Terminate(var replicaId, _) -> {
                boolean isCleanup = state.phase() instanceof ReplicaState.CleaningUp;
                if (isCleanup && !config.isEnabled(Rule.TERMINATE_FAILED_STARTS)) {
                    pendingWork.add(
                            new PendingWork.NotifyReplica(
                                    new ReplicaInput.StopCompleted(replicaId)));
                } else {
                    pendingWork.add(new PendingWork.Terminate(replicaId, isCleanup));
                }
            }
            case ReplicaCommand.Prepare(var replicaId, var primary, var purpose, _, var history) ->
                    pendingWork.add(
                            new PendingWork.PrepareSecondary(
                                    replicaId, primary, purpose, history.expectedCopy()));
            case ReplicaCommand.AwaitSync(var replicaId, var primary, _) -> {
                if (!pendingWork.contains(new PendingWork.AwaitSync(replicaId, primary))) {
                    pendingWork.add(new PendingWork.AwaitSync(replicaId, primary));
                }
            }
            case ReplicaCommand.Sync(var replicaId, var secondary, var endpoint) ->
                    pendingWork.add(
                            new PendingWork.Sync(replicaId, secondary, endpoint.purpose(), false));
            case ReplicaCommand.Convert(var step) -> {
                // Each step replaces an earlier one, which would otherwise run out of order.
                pendingWork.removeIf(work ->
                        work instanceof PendingWork.Convert earlier
                                && earlier.step().replicaId().equals(step.replicaId()));
                pendingWork.add(new PendingWork.Convert(step, false));
            }
            case ReplicaCommand.GoSolo(var replicaId, var loser) ->
                    pendingWork.add(new PendingWork.GoSolo(replicaId, loser));
            case ReplicaCommand.BorrowDisks(var replicaId, var mirror) -> {
                new PairModel(world, this).cancelMigrationToDiskLender(replicaId, mirror);
                pendingWork.add(new PendingWork.BorrowDisks(replicaId, mirror));
            }
            // The explorer models neither ISOs nor the contents of checkpoints.
            case ReplicaCommand.InsertIsos _, ReplicaCommand.ReconnectNics _ -> {}
            case ReplicaCommand.CheckJob(var job) ->
                    sendToVmEntity(world, vm, new VmInput.DiskJobFinished(job));
            case ReplicaCommand.CancelCopy
                            _ -> {} // Not modeled: a canceled copy is just another failed start.
            case ReplicaCommand.PlugDevices(var request) ->
                    sendToVmEntity(
                            world,
                            vm,
                            new VmInput.DevicesPlugged(
                                    request.replicaId(),
                                    request.attempt(),
                                    DeviceCounts.of(request.spec()),
                                    ""));
            case ReplicaCommand.HoldCheckpoints(var replicaId) ->
                    sendToVmEntity(world, vm, new VmInput.CheckpointsHeld(replicaId));
            case ReplicaCommand.GrowDisks(var replicaId, var disks) ->
                    sendToVmEntity(world, vm, new VmInput.DisksGrown(replicaId, disks));
            case ReplicaCommand.RecordLockstep(var replicaId, var peer) -> {
                var qemu = hypervisor.find(replicaId);
                if (qemu != null
                        && qemu.role().isLockstepConfirmed()
                        && qemu.role().peer().filter(peer::equals).isPresent()) {
                    hypervisor.update(qemu.withLockstepCommitted());
                }
            }
            case ReplicaCommand.ExemptFromLease(var replicaId, var lastEndedPeer) ->
                    exemptions.begin(world, replicaId, lastEndedPeer);
            case ReplicaCommand.NotifyEntity(var input) -> sendToVmEntity(world, vm, input);
        }
    }

    private void sendToVmEntity(World world, VmName vm, VmInput input) {
        world.send(nodeIndex(), new Message.ToVm(config.vmIndex(vm), input));
    }

    void onReplicaExited(World world, ReplicaId replicaId, VmInput.Cause cause) {
        if (world.jvmStates[nodeIndex()] == World.JvmState.DOWN) {
            hypervisor.unreportedExits.add(replicaId);
        } else {
            pendingWork.add(
                    new PendingWork.NotifyReplica(
                            new ReplicaInput.Exited(replicaId, cause, "it ended")));
        }
    }

    /**
     * Returns a value for recognizing states that the explorer has already visited. Times are
     * relative to this server's current tick.
     */
    List<Object> stateKey(World world) {
        int clock = clock(world);
        var remainingTicks = new HashMap<Incarnation, Integer>();
        grantExpiries.forEach((incarnation, expiry) ->
                remainingTicks.put(incarnation, Math.max(0, expiry - clock)));
        return List.of(
                poweredOn,
                bootCount,
                incarnationState,
                Map.copyOf(replicas),
                leasedIncarnation,
                Math.max(0, leaseExpiry - clock),
                remainingTicks,
                Set.copyOf(cleanedUpIncarnations),
                List.copyOf(pendingWork),
                List.of(savedIncarnation, savedCleanedUp, savedBootCount),
                List.of(savedLeaseTicks, leaseTicks, configuredLeaseTicks),
                Map.copyOf(epochFloors),
                relativeMonitors(clock),
                exemptions.stateKey(),
                hypervisor.stateKey(clock));
    }

    private Map<VmName, PeerMonitor> relativeMonitors(int clock) {
        var monitors = new HashMap<VmName, PeerMonitor>();
        peerMonitors.forEach(
                (vm, monitor) -> monitors.put(vm, monitor.relativeTo(clock, leaseTicks)));
        return monitors;
    }
}

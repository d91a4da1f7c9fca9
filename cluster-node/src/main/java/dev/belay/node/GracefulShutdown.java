package dev.belay.node;

import dev.belay.cluster.ClusterModel;
import dev.belay.cluster.Singletons;
import dev.belay.cluster.liveness.VoterShutdownDelay;
import dev.belay.cluster.version.ClusterFeature;
import dev.belay.decision.VmInput;
import dev.belay.decision.server.ServerInput;
import dev.belay.decision.server.ServerState;
import dev.belay.decision.shutdown.ClusterShutdown;
import dev.belay.decision.shutdown.ShutdownSchedule;
import dev.belay.decision.vm.explanation.VmEvacuationStatus;
import dev.belay.entity.Reply;
import dev.belay.model.ServerName;
import dev.belay.os.Await;
import dev.belay.os.TimeMark;
import dev.belay.replica.Hypervisor;
import dev.belay.server.ServerEntity;
import dev.belay.server.ServerNode;
import dev.belay.vm.VmEntity;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.BooleanSupplier;
import org.apache.pekko.Done;
import org.apache.pekko.actor.CoordinatedShutdown;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.cluster.sharding.typed.javadsl.ClusterSharding;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Handles a planned shutdown or reboot of the machine, so that the cluster does not treat it as a
 * failure.
 *
 * <p>The server enters maintenance mode, which live-migrates its VMs. VMs that cannot migrate are
 * restarted on other servers. Any remaining VMs are shut down gracefully. The server then reports
 * that it runs no VMs, so the cluster marks it as fenced without waiting for its lease to expire.
 *
 * <p>If only the node process stops, none of this happens. The VMs keep running, and the next
 * process reattaches to them.
 */
final class GracefulShutdown {
    private static final Logger LOG = LoggerFactory.getLogger(GracefulShutdown.class);

    /** The timeouts of all shutdown steps together must fit within {@link SystemdStopTimeout}. */
    private static final Duration MIGRATION_TIMEOUT = Duration.ofSeconds(90);

    /**
     * How often to check whether migrations are still running after {@link #MIGRATION_TIMEOUT}.
     * Such migrations delay the shutdown for as long as {@link SystemdStopTimeout} allows. A
     * stalled migration fails by itself.
     */
    private static final Duration MIGRATION_CHECK_INTERVAL = Duration.ofSeconds(30);

    /**
     * How long the evacuation waits for another, freshly booted server to report which VMs it can
     * accept.
     */
    private static final Duration PEER_STARTUP_TIMEOUT = Duration.ofSeconds(15);

    private static final Duration CATCH_UP_TIMEOUT = Duration.ofSeconds(15);

    private static final Duration RESTART_TIMEOUT = Duration.ofSeconds(40);
    private static final Duration VM_STOP_TIMEOUT = Duration.ofSeconds(45);

    private static final Duration SIGN_OFF_TIMEOUT = Duration.ofSeconds(10);
    private static final Duration DISK_FLUSH_TIMEOUT = Duration.ofSeconds(15);

    /** The limit for the whole shutdown, excluding {@link #extraMigrationTime}. */
    private static final Duration TOTAL_TIMEOUT = Duration.ofSeconds(220);

    private static final long POLL_MILLIS = 100;
    private static final Duration ASK_TIMEOUT = Duration.ofSeconds(3);
    private static final long RETRY_MILLIS = 1000;

    private final ActorSystem<?> system;
    private final ServerName self;
    private final ClusterModel model;
    private final BooleanSupplier isCatchingUp;
    private final Wiring wiring;
    private final Hypervisor hypervisor;
    private final VoterShutdownDelay voterShutdownDelay;

    /**
     * This file exists while the server is in maintenance mode because of a shutdown. If it still
     * exists after the next boot, the node ends maintenance mode.
     */
    private final Path maintenanceMarker;

    /** How long the shutdown waited for migrations beyond {@link #MIGRATION_TIMEOUT}. */
    private Duration extraMigrationTime = Duration.ZERO;

    private GracefulShutdown(
            ActorSystem<?> system,
            ServerName self,
            ClusterModel model,
            Wiring wiring,
            Hypervisor hypervisor,
            VoterShutdownDelay voterShutdownDelay,
            Path dataDir,
            BooleanSupplier isCatchingUp) {
        this.hypervisor = hypervisor;
        this.voterShutdownDelay = voterShutdownDelay;
        this.system = system;
        this.self = self;
        this.model = model;
        this.isCatchingUp = isCatchingUp;
        this.wiring = wiring;
        this.maintenanceMarker = dataDir.resolve("left-for-a-shutdown");
    }

    /**
     * Registers a server's shutdown task, and ends any maintenance mode that is left over from the
     * previous shutdown.
     */
    static void registerForServer(
            ActorSystem<?> system,
            ServerName self,
            ClusterModel model,
            Wiring wiring,
            Hypervisor hypervisor,
            VoterShutdownDelay voterShutdownDelay,
            Path dataDir,
            BooleanSupplier isCatchingUp) {
        var shutdown =
                new GracefulShutdown(
                        system,
                        self,
                        model,
                        wiring,
                        hypervisor,
                        voterShutdownDelay,
                        dataDir,
                        isCatchingUp);
        runOnMachineShutdown(system, shutdown::shutDownServer);
        Thread.ofVirtual().name("after-the-last-goodbye").start(shutdown::endLeftoverMaintenance);
    }

    /**
     * Registers a witness's shutdown task. A witness runs no VMs, but the servers may need its Raft
     * vote until their VMs have stopped.
     */
    static void registerForWitness(
            ActorSystem<?> system, ClusterModel model, VoterShutdownDelay voterShutdownDelay) {
        runOnMachineShutdown(
                system,
                () -> {
                    voterShutdownDelay.announceShutdown();
                    waitWhileVoteNeeded(voterShutdownDelay, limitOnBattery(model, TOTAL_TIMEOUT));
                });
    }

    /** Adds the task to "goodbye", which is Belay's own phase of Pekko's coordinated shutdown. */
    private static void runOnMachineShutdown(ActorSystem<?> system, Runnable task) {
        var coordinatedShutdown = CoordinatedShutdown.get(system);
        coordinatedShutdown.addTask(
                "goodbye",
                "leave",
                () ->
                        CompletableFuture.supplyAsync(
                                () -> {
                                    boolean isDowned =
                                            coordinatedShutdown
                                                    .getShutdownReason()
                                                    .filter(
                                                            CoordinatedShutdown
                                                                            .clusterDowningReason()
                                                                    ::equals)
                                                    .isPresent();
                                    if (!isDowned && SystemState.isMachineShuttingDown()) {
                                        ProcessExit.keepLoggingDuring(task);
                                    }
                                    return Done.done();
                                },
                                Thread::startVirtualThread));
    }

    private static void waitWhileVoteNeeded(
            VoterShutdownDelay voterShutdownDelay, Duration timeout) {
        try {
            voterShutdownDelay.waitWhileVoteNeeded(timeout);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /**
     * Ends the maintenance mode that an earlier shutdown left behind. Does nothing while the
     * machine is shutting down, because this process may have been restarted in the middle of that
     * shutdown.
     */
    private void endLeftoverMaintenance() {
        while (Files.exists(maintenanceMarker) && !SystemState.isMachineShuttingDown()) {
            if (tryRequest(new ServerInput.EndMaintenance())) {
                deleteMarker();
            } else if (!Await.sleepMillis(RETRY_MILLIS)) {
                return;
            }
        }
    }

    /** Returns whether a server still has to stop VMs or, in a cluster shutdown, to sign off. */
    static boolean needsQuorum(ClusterModel model, ServerName server) {
        return model.mayBeRunningVms(server)
                || (isClusterShuttingDown(model)
                        && model.server(server).flatMap(ServerState::asLive).isPresent());
    }

    private void shutDownServer() {
        // An old state might not show the VMs that have to be evacuated.
        var _ = Await.until(CATCH_UP_TIMEOUT, POLL_MILLIS, () -> !isCatchingUp.getAsBoolean());
        LOG.warn(
                "system is shutting down{}",
                isClusterShuttingDown(model) ? "" : "; evacuating VMs");
        var start = TimeMark.now();
        Thread.ofVirtual().name("release-disk-jobs").start(this::reportDiskJobsAsFinished);
        voterShutdownDelay.announceShutdown();
        try {
            evacuate();
        } catch (RuntimeException e) {
            LOG.error("evacuation failed; failover will wait for this server's lease to expire", e);
        }
        wiring.tellServerActor(self, new ServerNode.Leave());
        boolean allVmsStopped =
                Await.until(
                        limitOnBattery(model, VM_STOP_TIMEOUT),
                        POLL_MILLIS,
                        () -> serverState() instanceof ServerState.Fenced);
        LOG.info(
                allVmsStopped
                        ? "no VMs are left on this server"
                        : "timed out waiting for VMs to stop");
        if (allVmsStopped) {
            flushDiskCopies();
        }
        // End maintenance mode now, so that the server can accept VMs as soon as it has rebooted.
        // Until then it is fenced, so it receives no VMs.
        if (allVmsStopped
                && Files.exists(maintenanceMarker)
                && tryRequest(new ServerInput.EndMaintenance())) {
            deleteMarker();
        }
        waitWhileVoteNeeded(
                voterShutdownDelay,
                limitOnBattery(
                        model, TOTAL_TIMEOUT.plus(extraMigrationTime).minus(start.elapsed())));
    }

    /**
     * Keeps disk jobs, such as backups, from blocking the evacuation. This method runs until the
     * process exits.
     */
    private void reportDiskJobsAsFinished() {
        do {
            for (var replica : hypervisor.replicas().runningReplicas()) {
                var name = replica.replicaId().vm();
                var state = model.vms().get(name);
                if (state != null) {
                    var entity =
                            ClusterSharding.get(system).entityRefFor(VmEntity.KEY, name.value());
                    state.vm()
                            .jobs()
                            .forEach(job ->
                                    entity.tell(
                                            new VmEntity.DeliverInput(
                                                    new VmInput.DiskJobFinished(job))));
                }
            }
        } while (Await.sleepMillis(RETRY_MILLIS));
    }

    private void flushDiskCopies() {
        try {
            hypervisor
                    .replicas()
                    .flushDiskCopies()
                    .toCompletableFuture()
                    .get(DISK_FLUSH_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS);
        } catch (ExecutionException | TimeoutException e) {
            LOG.warn("cannot flush local disk copies; they will be compared or fully resynced", e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /**
     * Live-migrates the VMs in a first pass. A second pass restarts the remaining VMs on other
     * servers.
     */
    private void evacuate() {
        if (!(serverState() instanceof ServerState.Live) || isClusterShuttingDown(model)) {
            return;
        }
        var peerStartupDeadline = TimeMark.after(PEER_STARTUP_TIMEOUT);
        for (boolean allowRestart : List.of(false, true)) {
            if (!beginMaintenance(allowRestart)) {
                return;
            }
            BooleanSupplier isEvacuationDoneOrStuck =
                    () -> {
                        var remaining = remainingVms();
                        if (remaining.isEmpty()) {
                            // An operator may have activated the server, but it is going down.
                            var _ = beginMaintenance(allowRestart);
                        }
                        boolean isAwaitingPeerStartup =
                                model.view().isAnotherServerInitializing(self)
                                        && !peerStartupDeadline.hasPassed();
                        return remaining
                                .filter(vms ->
                                        vms.isEmpty()
                                                || (!isAwaitingPeerStartup
                                                        && vms.stream()
                                                                .noneMatch(
                                                                        VmEvacuationStatus
                                                                                ::inProgress)))
                                .isPresent();
                    };
            if (!Await.until(
                            allowRestart ? RESTART_TIMEOUT : MIGRATION_TIMEOUT,
                            POLL_MILLIS,
                            isEvacuationDoneOrStuck)
                    && !allowRestart) {
                var extraTimeStart = TimeMark.now();
                awaitRunningMigrations(isEvacuationDoneOrStuck);
                extraMigrationTime = extraTimeStart.elapsed();
            }
            if (remainingVms().filter(List::isEmpty).isPresent()) {
                return;
            }
            LOG.info("VMs still on this server: {}", remainingVms());
        }
    }

    /** Leaves no marker for an operator's maintenance mode, which must outlast the reboot. */
    private boolean beginMaintenance(boolean allowRestart) {
        if (serverState() instanceof ServerState.Registered server
                && server.maintenance().isEmpty()) {
            writeMarker();
        }
        var bootId = ServerState.asLive(serverState()).map(live -> live.server().bootId());
        if (bootId.isEmpty()) {
            return false;
        }
        return tryRequest(
                new ServerInput.BeginMaintenance(
                        allowRestart,
                        bootId.filter(
                                _ -> wiring.supports(ClusterFeature.GUARDED_SERVER_REQUESTS))));
    }

    private void awaitRunningMigrations(BooleanSupplier isEvacuationDoneOrStuck) {
        var deadline = TimeMark.after(SystemdStopTimeout.ofThisMachine().extraTime());
        BooleanSupplier isDone =
                () -> deadline.hasPassed() || isEvacuationDoneOrStuck.getAsBoolean();
        while (!Await.until(MIGRATION_CHECK_INTERVAL, POLL_MILLIS, isDone)) {
            var transfers = hypervisor.inspector().transfers();
            if (transfers.isEmpty()) {
                return;
            }
            transfers.forEach((vm, transfer) ->
                    LOG.warn(
                            "delaying shutdown while {} migrates.{}",
                            vm,
                            transfer.messageSuffix()));
        }
    }

    /**
     * Returns the VMs that have not been evacuated, or {@code Optional.empty()} if the local model
     * does not show this server in maintenance mode.
     */
    private Optional<List<VmEvacuationStatus>> remainingVms() {
        return serverState() instanceof ServerState.Registered registered
                ? registered
                        .maintenance()
                        .map(maintenance ->
                                VmEvacuationStatus.of(
                                        registered,
                                        maintenance,
                                        List.copyOf(model.vms().values()),
                                        model.view()))
                : Optional.of(List.of());
    }

    private static boolean isClusterShuttingDown(ClusterModel model) {
        return model.state(Singletons.SHUTDOWN).keepsVmsStopped();
    }

    /**
     * Shortens a wait once a cluster shutdown has stopped the VMs, because the battery is running
     * out.
     */
    private static Duration limitOnBattery(ClusterModel model, Duration timeout) {
        var shutdown = model.state(Singletons.SHUTDOWN);
        boolean isLate =
                shutdown.keepsVmsStopped()
                        && new ShutdownSchedule(
                                        shutdown,
                                        Duration.between(shutdown.beganAt(), Instant.now()))
                                .isKillDue();
        return isLate || shutdown.phase() == ClusterShutdown.Phase.POWERING_OFF
                ? SIGN_OFF_TIMEOUT
                : timeout;
    }

    private ServerState serverState() {
        return model.server(self).orElseGet(ServerState.Unknown::new);
    }

    private boolean tryRequest(ServerInput.Request request) {
        try {
            var reply =
                    ClusterSharding.get(system)
                            .entityRefFor(ServerEntity.KEY, self.value())
                            .<Reply<ServerState>>ask(
                                    replyTo -> new ServerEntity.Request(request, replyTo),
                                    ASK_TIMEOUT)
                            .toCompletableFuture()
                            .join();
            return reply instanceof Reply.Done;
        } catch (CompletionException e) {
            LOG.info("no response to {}: {}", request, String.valueOf(e.getCause()));
            return false;
        }
    }

    private void writeMarker() {
        try {
            Files.writeString(maintenanceMarker, "");
        } catch (IOException e) {
            LOG.warn(
                    "cannot write {}; run 'belay server activate {}' once the server is back up",
                    maintenanceMarker,
                    self,
                    e);
        }
    }

    private void deleteMarker() {
        try {
            Files.deleteIfExists(maintenanceMarker);
        } catch (IOException e) {
            LOG.warn("cannot delete {}", maintenanceMarker, e);
        }
    }
}

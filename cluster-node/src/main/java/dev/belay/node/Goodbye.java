package dev.belay.node;

import dev.belay.cluster.ClusterModel;
import dev.belay.cluster.LastVote;
import dev.belay.decision.VmInput;
import dev.belay.decision.server.ServerInput;
import dev.belay.decision.server.ServerState;
import dev.belay.decision.vm.words.Departure;
import dev.belay.entity.Reply;
import dev.belay.model.ServerName;
import dev.belay.os.TimeMark;
import dev.belay.os.Waiting;
import dev.belay.replica.Hypervisor;
import dev.belay.server.ServerEntity;
import dev.belay.server.ServerNode;
import dev.belay.vm.VmEntity;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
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
 * Handles a planned shutdown or reboot, so that it is not treated as a server failure. VMs are
 * first live-migrated as in maintenance mode, those that cannot migrate are restarted elsewhere,
 * and the rest are shut down gracefully. The server then reports that it runs no VMs, so the
 * cluster need not wait for its lease to expire. If only the node process stops, VMs keep running
 * and the next process adopts them.
 */
final class Goodbye {
    private static final Logger LOG = LoggerFactory.getLogger(Goodbye.class);

    /** These timeouts must add up to less than the minimum of {@link ShutdownLimit}. */
    private static final Duration TO_MOVE = Duration.ofSeconds(90);

    /** After that, the wait goes on while any migration runs. One that stalls fails by itself. */
    private static final Duration MIGRATION_CHECK = Duration.ofSeconds(30);

    /** A freshly booted server needs a few seconds to report which VMs it can accept. */
    private static final Duration TO_HEAR_OF_OTHERS = Duration.ofSeconds(15);

    private static final Duration TO_RESTART = Duration.ofSeconds(40);
    private static final Duration TO_SHUT_DOWN = Duration.ofSeconds(45);

    /** Time allowed for flushing the local disk copies. */
    private static final Duration TO_SYNC = Duration.ofSeconds(15);

    /** Overall limit, unless migrations take longer. */
    private static final Duration IN_ALL = Duration.ofSeconds(220);

    private static final long POLL_MILLIS = 100;
    private static final Duration ANSWER = Duration.ofSeconds(3);
    private static final long RETRY_MILLIS = 1000;

    private final ActorSystem<?> system;
    private final ServerName self;
    private final ClusterModel model;
    private final Wiring wiring;
    private final Hypervisor hypervisor;
    private final LastVote vote;

    /** Marks maintenance mode as entered for a shutdown, to be ended by the next boot at latest. */
    private final Path begun;

    /** The extra time that migrations got. It does not shorten the wait for other servers. */
    private Duration extension = Duration.ZERO;

    private Goodbye(
            ActorSystem<?> system,
            ServerName self,
            ClusterModel model,
            Wiring wiring,
            Hypervisor hypervisor,
            LastVote vote,
            Path dataDir) {
        this.hypervisor = hypervisor;
        this.vote = vote;
        this.system = system;
        this.self = self;
        this.model = model;
        this.wiring = wiring;
        this.begun = dataDir.resolve("left-for-a-shutdown");
    }

    /** Registers a server's shutdown task, and ends maintenance mode left by its last shutdown. */
    static void prepare(
            ActorSystem<?> system,
            ServerName self,
            ClusterModel model,
            Wiring wiring,
            Hypervisor hypervisor,
            LastVote vote,
            Path dataDir) {
        var goodbye = new Goodbye(system, self, model, wiring, hypervisor, vote, dataDir);
        onShutdown(system, goodbye::say);
        Thread.ofVirtual().name("after-the-last-goodbye").start(goodbye::begin);
    }

    /** A witness has no VMs, but servers may need its vote until their VMs have stopped. */
    static void prepare(ActorSystem<?> system, LastVote vote) {
        onShutdown(
                system,
                () -> {
                    vote.announce();
                    keep(vote, IN_ALL);
                });
    }

    private static void onShutdown(ActorSystem<?> system, Runnable say) {
        var shutdown = CoordinatedShutdown.get(system);
        shutdown.addTask(
                "goodbye",
                "leave",
                () ->
                        CompletableFuture.supplyAsync(
                                () -> {
                                    boolean isTakenOut =
                                            shutdown.getShutdownReason()
                                                    .filter(
                                                            CoordinatedShutdown
                                                                            .clusterDowningReason()
                                                                    ::equals)
                                                    .isPresent();
                                    if (!isTakenOut && SystemState.isStopping()) {
                                        LastWords.keepLoggingDuring(say);
                                    }
                                    return Done.done();
                                },
                                Thread::startVirtualThread));
    }

    private static void keep(LastVote vote, Duration limit) {
        try {
            vote.keep(limit);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** Ends leftover maintenance mode, unless this process was restarted during the shutdown. */
    private void begin() {
        while (Files.exists(begun) && !SystemState.isStopping()) {
            if (ask(new ServerInput.EndMaintenance())) {
                forget();
            } else if (!Waiting.millis(RETRY_MILLIS)) {
                return;
            }
        }
    }

    private void say() {
        LOG.warn("system is shutting down; evacuating VMs");
        var start = TimeMark.now();
        Thread.ofVirtual().name("release-disk-jobs").start(this::releaseDiskJobs);
        vote.announce();
        try {
            leave();
        } catch (RuntimeException e) {
            LOG.error("evacuation failed; failover will wait for this server's lease to expire", e);
        }
        wiring.tellServer(self, new ServerNode.Leave());
        boolean heard =
                Waiting.until(
                        TO_SHUT_DOWN, POLL_MILLIS, () -> server() instanceof ServerState.Fenced);
        LOG.info(heard ? "no VMs are left on this server" : "timed out waiting for VMs to stop");
        if (heard) {
            keepCopies();
        }
        // A fenced server gets no VMs, so end maintenance mode now to make it eligible on return.
        if (heard && Files.exists(begun) && ask(new ServerInput.EndMaintenance())) {
            forget();
        }
        keep(vote, IN_ALL.plus(extension).minus(start.elapsed()));
    }

    /** A shutdown cannot wait for backups, so their holds are released until the process exits. */
    private void releaseDiskJobs() {
        do {
            for (var replica : hypervisor.replicas().running()) {
                var name = replica.right().vm();
                var state = model.vms().get(name);
                if (state != null) {
                    var entity =
                            ClusterSharding.get(system).entityRefFor(VmEntity.KEY, name.value());
                    state.vm()
                            .jobs()
                            .forEach(job ->
                                    entity.tell(new VmEntity.News(new VmInput.DiskJobOver(job))));
                }
            }
        } while (Waiting.millis(RETRY_MILLIS));
    }

    private void keepCopies() {
        try {
            hypervisor
                    .replicas()
                    .keepCopies()
                    .toCompletableFuture()
                    .get(TO_SYNC.toMillis(), TimeUnit.MILLISECONDS);
        } catch (ExecutionException | TimeoutException e) {
            LOG.warn("cannot flush local disk copies; they will be compared or fully resynced", e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private void leave() {
        if (!(server() instanceof ServerState.Live live)) {
            return;
        }
        if (live.maintenance().isEmpty()) {
            remember();
        }
        var heard = TimeMark.after(TO_HEAR_OF_OTHERS);
        for (boolean restart : List.of(false, true)) {
            if (!ask(new ServerInput.BeginMaintenance(restart))) {
                return;
            }
            BooleanSupplier isSettled =
                    () -> {
                        boolean mayHelp =
                                model.view().isAnotherNew(self) && !heard.hasPassed();
                        return departures()
                                .filter(all ->
                                        all.isEmpty()
                                                || (!mayHelp
                                                        && all.stream()
                                                                .noneMatch(Departure::moves)))
                                .isPresent();
                    };
            if (!Waiting.until(restart ? TO_RESTART : TO_MOVE, POLL_MILLIS, isSettled)
                    && !restart) {
                var since = TimeMark.now();
                awaitAdvancingMigrations(isSettled);
                extension = since.elapsed();
            }
            if (departures().filter(List::isEmpty).isPresent()) {
                return;
            }
            LOG.info("VMs still on this server: {}", departures());
        }
    }

    private void awaitAdvancingMigrations(BooleanSupplier isSettled) {
        var end = TimeMark.after(ShutdownLimit.ofThisMachine().extension());
        BooleanSupplier isOver = () -> end.hasPassed() || isSettled.getAsBoolean();
        while (!Waiting.until(MIGRATION_CHECK, POLL_MILLIS, isOver)) {
            var now = hypervisor.look().transfers();
            if (now.isEmpty()) {
                return;
            }
            now.forEach((vm, transfer) ->
                    LOG.warn("delaying shutdown while {} migrates.{}", vm, transfer.sentence()));
        }
    }

    /** Returns the VMs still to evacuate; empty until this node has read the maintenance event. */
    private Optional<List<Departure>> departures() {
        return server() instanceof ServerState.Known known
                ? known.maintenance()
                        .map(now ->
                                Departure.of(
                                        known,
                                        now,
                                        List.copyOf(model.vms().values()),
                                        model.view()))
                : Optional.of(List.of());
    }

    private ServerState server() {
        return model.server(self).orElseGet(ServerState.Unknown::new);
    }

    private boolean ask(ServerInput.Request request) {
        try {
            var reply =
                    ClusterSharding.get(system)
                            .entityRefFor(ServerEntity.KEY, self.value())
                            .<Reply<ServerState>>ask(
                                    replyTo -> new ServerEntity.Request(request, replyTo), ANSWER)
                            .toCompletableFuture()
                            .join();
            return reply instanceof Reply.Done;
        } catch (CompletionException e) {
            LOG.info("no response to {}: {}", request, String.valueOf(e.getCause()));
            return false;
        }
    }

    private void remember() {
        try {
            Files.writeString(begun, "");
        } catch (IOException e) {
            LOG.warn(
                    "cannot write {}; run 'belay server activate {}' once the server is back up",
                    begun,
                    self,
                    e);
        }
    }

    private void forget() {
        try {
            Files.deleteIfExists(begun);
        } catch (IOException e) {
            LOG.warn("cannot delete {}", begun, e);
        }
    }
}

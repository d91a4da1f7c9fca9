package dev.belay.feature.site;

import dev.belay.decision.Replication;
import dev.belay.decision.Replication.Role;
import dev.belay.decision.SiteInput;
import dev.belay.decision.backup.BackupJob;
import dev.belay.decision.site.SiteSteps;
import dev.belay.decision.site.Sites;
import dev.belay.decision.vm.state.SiteRights;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState;
import dev.belay.http.ProblemException;
import dev.belay.model.spec.VmSpec;
import dev.belay.os.Threads;
import dev.belay.os.TimeMark;
import dev.belay.qemu.site.Point;
import dev.belay.qemu.site.Standbys;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs the work for this server's standbys. Each has at most one thread, which is the only writer
 * of its files.
 */
final class StandbyKeeper {
    private static final Logger log = LoggerFactory.getLogger(StandbyKeeper.class);

    private static final Duration RETRY = Duration.ofSeconds(3);
    private static final Duration MAX_RETRY = Duration.ofSeconds(20);

    /** Covers a request that was committed after its sender gave up. */
    private static final Duration CLEANUP_DELAY = Duration.ofMinutes(1);

    private final SiteContext context;
    private final SiteMonitor monitor;
    private final Standbys standbys;
    private final Supplier<Optional<Replication.Trusted>> self;
    private final Map<String, Worker> workers = new ConcurrentHashMap<>();
    private final Map<String, Pacer> pacers = new HashMap<>();
    private final Map<Path, TimeMark> unneededSince = new HashMap<>();
    private final TransferSlots slots = new TransferSlots();

    StandbyKeeper(
            SiteContext context,
            SiteMonitor monitor,
            Standbys standbys,
            Supplier<Optional<Replication.Trusted>> self) {
        this.context = context;
        this.monitor = monitor;
        this.standbys = standbys;
        this.self = self;
    }

    void tick() {
        var incarnation = self.get();
        if (incarnation.isEmpty() || !context.reader().isCaughtUp()) {
            return;
        }
        var wanted = new HashSet<String>();
        for (var vm : context.sharedVms()) {
            var own = SiteContext.replicationOf(vm);
            boolean needsSeed = own.role() == Role.RETIRING && own.server().isEmpty();
            if (vm.vm().isStandby()
                    && vm instanceof VmState.Stopped
                    && (needsSeed
                            || own.server().equals(Optional.of(incarnation.get().server())))) {
                wanted.add(own.id());
                workers.computeIfAbsent(
                                own.id(),
                                _ ->
                                        new Worker(
                                                new Puller(
                                                        context,
                                                        monitor,
                                                        standbys,
                                                        slots,
                                                        pacers.computeIfAbsent(
                                                                own.site(), _ -> new Pacer()),
                                                        own.id())))
                        .tick(vm, incarnation.get());
            }
        }
        workers.forEach((id, worker) -> {
            if (!wanted.contains(id) && worker.stop()) {
                workers.remove(id);
                standbys.forget(id);
            }
        });
    }

    private final class Worker {
        private final Puller puller;
        private Optional<Thread> thread = Optional.empty();
        private List<Object> job = List.of();
        private volatile TimeMark dueAt = TimeMark.now();
        private final AtomicInteger failures = new AtomicInteger();

        Worker(Puller puller) {
            this.puller = puller;
        }

        void tick(VmState.Present vm, Replication.Trusted incarnation) {
            var own = SiteContext.replicationOf(vm);
            List<Object> next =
                    List.of(
                            own.role(),
                            own.term(),
                            own.takeover().attempt(),
                            own.server(),
                            own.intervalSeconds(),
                            own.role() == Role.STANDBY
                                    ? context.sites().find(own.site()).map(Sites.Site::settings)
                                    : Optional.empty());
            if (!next.equals(job) && stop()) {
                job = next;
                failures.set(0);
                dueAt = TimeMark.now();
            }
            if (next.equals(job) && dueAt.hasPassed() && thread.filter(Thread::isAlive).isEmpty()) {
                thread =
                        Optional.of(
                                Threads.daemon("standby-" + vm.name())
                                        .start(() -> run(vm, own, incarnation)));
            }
        }

        /** Returns whether the thread has ended. */
        boolean stop() {
            thread.ifPresent(Thread::interrupt);
            return thread.filter(Thread::isAlive).isEmpty();
        }

        private void run(VmState.Present vm, Replication own, Replication.Trusted incarnation) {
            dueAt = TimeMark.after(RETRY);
            try {
                switch (own.role()) {
                    case STANDBY -> update(vm, own);
                    case TAKING_OVER ->
                            new TakeoverRun(context, monitor, standbys, puller, vm, own)
                                    .run(incarnation);
                    default -> retire(vm, own);
                }
                failures.set(0);
            } catch (IOException | RuntimeException e) {
                if (!Thread.currentThread().isInterrupted()
                        && puller.reportProblem(SiteContext.describe(e))) {
                    log.info(
                            "the standby of {} is not updated: {}",
                            vm.name(),
                            SiteContext.describe(e));
                }

                dueAt =
                        TimeMark.after(
                                own.role() == Role.STANDBY
                                        ? Collections.min(
                                                List.of(
                                                        RETRY.multipliedBy(
                                                                failures.incrementAndGet()),
                                                        MAX_RETRY))
                                        : RETRY);
            }
        }

        private void update(VmState.Present vm, Replication own) throws IOException {
            var files = puller.prepare(vm);
            files.apply();
            // A corrected mapping must apply even if the source is down.
            files.point().ifPresent(point -> follow(own, point));
            var interval = Duration.ofSeconds(own.intervalSeconds());
            // A point from the future comes from a wrong clock, and must not delay the next one.
            var age =
                    puller.pointAt()
                            .map(at -> Duration.between(at, Instant.now()))
                            .filter(time -> !time.isNegative())
                            .orElse(interval);
            if (interval.isZero() || age.compareTo(interval) < 0) {
                puller.reportProblem("");
                dueAt =
                        TimeMark.after(
                                Collections.min(
                                        List.of(
                                                MAX_RETRY,
                                                interval.isZero()
                                                        ? MAX_RETRY
                                                        : interval.minus(age))));
                return;
            }
            var next = TimeMark.after(interval);
            var point = puller.pull(vm, files);
            files.apply();
            follow(own, point);
            dueAt = TimeMark.after(Collections.min(List.of(MAX_RETRY, next.remaining())));
        }

        private void follow(Replication own, Point point) {
            context.find(own.id())
                    .filter(vm -> SiteContext.replicationOf(vm).role() == Role.STANDBY)
                    .ifPresent(vm -> {
                        try {
                            var spec =
                                    puller.specOf(point, vm)
                                            .withLevel(vm.spec().level())
                                            .withPlacement(vm.spec().placement());
                            if (!spec.equals(vm.spec())) {
                                context.send(
                                        vm.name(),
                                        SiteSteps.step(
                                                own,
                                                new SiteInput.Follow(
                                                        SiteContext.replicationOf(vm)
                                                                .intervalSeconds(),
                                                        Optional.of(spec))));
                            }
                            puller.reportObstacle(
                                    context.obstacleToStart(spec, own.server().orElseThrow())
                                            .orElse(""));
                        } catch (ProblemException e) {
                            log.debug("the standby of {} keeps its settings for now", vm.name(), e);
                        }
                    });
        }

        private void retire(VmState.Present vm, Replication own) throws IOException {
            if (own.server().isEmpty()) {
                context.send(vm.name(), SiteSteps.step(own, new SiteInput.ChooseSeed()));
                return;
            }
            var server = own.server().get();
            var files = puller.prepare(vm);
            boolean hasCopy =
                    vm.vm().upToDateServers().contains(server)
                            || SiteRights.firstServer(vm.vm()).isPresent();
            // The next step moves the files, so this node's own copy of the state is not enough.
            if (hasCopy
                    && files.point().isEmpty()
                    && context.vms().confirmedState(vm.name()) instanceof VmState.Stopped confirmed
                    && confirmed
                            .vm()
                            .replication()
                            .filter(known ->
                                    known.role() == Role.RETIRING && known.term() == own.term())
                            .isPresent()) {
                var handedOver =
                        new Point(
                                own.answeredAt().orElseThrow(),
                                own.takeover().attempt(),
                                own.takeover().shouldRun(),
                                "",
                                List.of());
                try {
                    standbys.seed(
                            files,
                            new BackupJob.OfflineDisks(
                                    server, vm.spec(), vm.vm().diskHistoryFor(server)),
                            Optional.of(handedOver).filter(_ -> !own.takeover().forced()));
                } catch (IOException | HypervisorException e) {
                    log.warn(
                            "the old disks of {} cannot seed its standby, so more data will travel: {}",
                            vm.name(),
                            e.getMessage());
                }
            }
            context.send(vm.name(), SiteSteps.step(own, new SiteInput.BecomeStandby()));
        }
    }

    /** Deletes the files of standbys that were deleted, or whose VM has run from them. */
    void deleteUnneededFiles() {
        var cluster = context.certificate().map(certificate -> certificate.fingerprint().value());
        if (cluster.isEmpty() || !context.reader().isCaughtUp()) {
            unneededSince.clear();
            return;
        }
        try {
            var unneeded =
                    standbys.directoriesOf(cluster.get()).stream()
                            .filter(directory -> !isNeeded(directory))
                            .toList();
            unneededSince.keySet().retainAll(unneeded);
            for (var directory : unneeded) {
                if (unneededSince
                        .computeIfAbsent(directory, _ -> TimeMark.now())
                        .isOlderThan(CLEANUP_DELAY)) {
                    standbys.delete(directory);
                    log.info("removed {}, which no VM needs", directory);
                }
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private boolean isNeeded(Path directory) {
        var neededFiles =
                Stream.concat(
                        context.reader().vms().stream()
                                .map(vm -> vm.vm().diskHistory().withoutUnneededImages(vm.spec())),
                        context.reader().unfinishedRenames().values().stream()
                                .map(VmEvent.VmRenamed::spec));
        return neededFiles.flatMap(VmSpec::files).anyMatch(file -> file.startsWith(directory + "/"))
                || Stream.concat(
                                context.sharedVms().stream().map(SiteContext::replicationOf),
                                context.renamedReplications())
                        .anyMatch(
                                own -> !own.role().isOwner() && Standbys.belongsTo(directory, own));
    }

    void close() {
        workers.values().forEach(Worker::stop);
    }
}

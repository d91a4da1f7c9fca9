package dev.belay.feature.site;

import dev.belay.decision.Replication;
import dev.belay.decision.Replication.Role;
import dev.belay.decision.SiteInput;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.site.Claim;
import dev.belay.decision.site.SiteSteps;
import dev.belay.decision.vm.state.SiteRights;
import dev.belay.decision.vm.state.VmState;
import dev.belay.http.ProblemException;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.VmSpec;
import dev.belay.os.Await;
import dev.belay.os.TimeMark;
import dev.belay.qemu.site.Point;
import dev.belay.qemu.site.StandbyFiles;
import dev.belay.qemu.site.Standbys;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Predicate;

/**
 * Carries out a takeover on the standby's server. It can start over after a crash at any step.
 * Methods block.
 */
record TakeoverRun(
        SiteContext context,
        SiteMonitor monitor,
        Standbys standbys,
        Puller puller,
        VmState.Present vm,
        Replication own) {
    private static final long POLL_MILLIS = 300;
    private static final long RETRY_MILLIS = 2000;

    /** Long enough for a local failover of the source. */
    private static final Duration RETRY_LIMIT = Duration.ofSeconds(30);

    /** Another VM's takeover may never finish. */
    private static final Duration ORDER_LIMIT = Duration.ofMinutes(5);

    private static final class GiveUp extends Exception {
        private static final long serialVersionUID = 1;

        GiveUp(String reason) {
            super(reason);
        }
    }

    /** Throws if it has to be run again. */
    void run(Replication.Trusted self) throws IOException {
        try {
            var moved = standbys.takenOverFiles(own);
            var files = moved.point().isPresent() ? moved : puller.prepare(vm);
            boolean isForced = own.takeover().forced();
            if (isForced && !own.trusted().contains(self)) {
                throw new GiveUp(
                        "the standby's server has restarted since the source was confirmed to be off");
            }
            var point =
                    files.point().orElseThrow(() -> new GiveUp("the first copy has not finished"));
            if (!isForced && point.attempt() != own.takeover().attempt() && !files.equals(moved)) {
                point = fetchLastPoint(files, point);
            }
            var spec = specFor(point, files, moved);
            // A source that has conceded would not start the VM again.
            if (!isForced
                    && !files.equals(moved)
                    && freshClaim().filter(claim -> claim.role().isOwner()).isPresent()) {
                requireFit(point);
            }
            var incarnations = SiteRights.incarnationsIn(context.reader().view());
            if (!isForced) {
                awaitHandover(point);
            }
            awaitOthers(other -> vm.spec().startAfter().contains(other.name()));
            standbys.handOver(own);
            context.send(
                    vm.name(),
                    SiteSteps.step(
                            own,
                            new SiteInput.TakeOver(
                                    own.takeover().attempt(),
                                    isForced ? StandbySpecs.withNewGenerationId(spec) : spec,
                                    point.shouldRun(),
                                    incarnations)));
        } catch (GiveUp e) {
            context.send(
                    vm.name(),
                    SiteSteps.step(
                            own,
                            new SiteInput.CancelTakeover(
                                    own.takeover().attempt(), String.valueOf(e.getMessage()))));
        }
    }

    private VmSpec specFor(Point point, StandbyFiles files, StandbyFiles moved) throws GiveUp {
        try {
            files.requireDisks();
            var spec = puller.specOf(point, vm);
            return spec.withDisks(
                    spec.disks().stream()
                            .map(disk ->
                                    disk.kind() == DiskKind.MIRRORED
                                            ? disk.withPath(moved.diskFile(disk.name()).toString())
                                            : disk)
                            .toList());
        } catch (IOException | ProblemException e) {
            throw new GiveUp(SiteContext.describe(e));
        }
    }

    /** Gives up on a source that keeps failing, which then runs the VM again. */
    private Point fetchLastPoint(StandbyFiles files, Point current) throws IOException, GiveUp {
        var failingSince = Optional.<TimeMark>empty();
        // Each of the three steps gets the full time.
        var steps = new AtomicInteger();
        while (true) {
            int stepsBefore = steps.get();
            try {
                return stopAndPull(files, current, steps);
            } catch (IOException | ProblemException e) {
                failingSince =
                        failingSince
                                .filter(_ -> steps.get() == stepsBefore)
                                .or(() -> Optional.of(TimeMark.now()));
                if (!Thread.currentThread().isInterrupted()
                        && failingSince.get().isOlderThan(RETRY_LIMIT)) {
                    throw new GiveUp(SiteContext.describe(e));
                }
                puller.reportProblem(SiteContext.describe(e));
                pause(RETRY_MILLIS);
            }
        }
    }

    private Point stopAndPull(StandbyFiles files, Point current, AtomicInteger steps)
            throws IOException, GiveUp {
        var source =
                freshClaim()
                        .orElseThrow(() ->
                                new GiveUp(
                                        "the source no longer has the VM. To start the newest point: belay site takeover %s --source-is-off"
                                                .formatted(vm.name())));
        if (!source.role().isOwner() && current.attempt() != 0) {
            // An earlier attempt ended just after the handover.
            return current;
        }
        if (source.role() != Role.RELEASING) {
            if (!source.mustStopToBeRead()) {
                pullWhileRunning(files);
            }
            steps.compareAndSet(0, 1);
            awaitOthers(other ->
                    other.spec().startAfter().contains(vm.name())
                            && monitor.claimOn(SiteContext.replicationOf(other))
                                    .filter(claim -> !claim.stopped())
                                    .isPresent());
        }
        puller.reportProblem("Waiting for the guest to shut down at its source");
        awaitDone(
                "release",
                new SiteMessages.Attempt(SiteMessages.Subject.of(own), own.takeover().attempt()));
        puller.reportProblem("");
        steps.set(2);
        var last = puller.pull(vm, files);
        if (last.attempt() != own.takeover().attempt()) {
            throw new GiveUp("it was canceled at the source");
        }
        return last;
    }

    private Optional<Claim> freshClaim() throws IOException {
        if (monitor.poll(own.site()).isEmpty()) {
            throw new IOException(monitor.linkTo(own.site()).problem());
        }
        return monitor.claimOn(own);
    }

    /** Lets most data travel before the VM stops. */
    private void pullWhileRunning(StandbyFiles files) throws IOException, GiveUp {
        var point = puller.pull(vm, files);
        files.apply();
        requireFit(point);
    }

    /** The request was checked against the last point, and the VM may have changed since. */
    private void requireFit(Point point) throws GiveUp {
        var spec =
                puller.specOf(point, vm)
                        .withLevel(vm.spec().level())
                        .withPlacement(vm.spec().placement());
        var server = own.server().orElseThrow();
        var obstacle = context.obstacleToStart(spec, server);
        if (obstacle.isPresent()) {
            throw new GiveUp(obstacle.get());
        }
        long freeMiB =
                context.reader().view().servers().stream()
                        .filter(each -> each.name().equals(server))
                        .mapToLong(ClusterView.ServerView::freeMiB)
                        .sum();
        long othersMiB =
                context.sharedVms().stream()
                        .filter(other ->
                                !other.name().equals(vm.name())
                                        && SiteContext.replicationOf(other).role()
                                                == Role.TAKING_OVER
                                        && SiteContext.replicationOf(other)
                                                .server()
                                                .equals(own.server()))
                        .filter(other ->
                                monitor.claimOn(SiteContext.replicationOf(other))
                                        .filter(claim ->
                                                claim.role() == Role.SOURCE && claim.stopped())
                                        .isEmpty())
                        .mapToLong(other -> other.spec().memoryMiB())
                        .sum();
        if (point.shouldRun()
                && spec.memoryMiB() > Math.max(vm.spec().memoryMiB(), freeMiB - othersMiB)) {
            throw new GiveUp(
                    "the VM now needs %d MiB of memory, and %s has %d MiB left"
                            .formatted(spec.memoryMiB(), server, Math.max(0, freeMiB - othersMiB)));
        }
    }

    private void awaitHandover(Point point) throws IOException, GiveUp {
        awaitDone(
                "concede",
                new SiteMessages.Attempt(
                        new SiteMessages.Subject(own.id(), own.term() + 1), point.attempt()));
    }

    private void awaitDone(String call, SiteMessages.Attempt request) throws IOException, GiveUp {
        try {
            while (true) {
                var outcome = ask(call, request);
                if (!outcome.known()) {
                    throw new GiveUp("the source no longer has the VM");
                }
                puller.reportActivity();
                if (outcome.done()) {
                    return;
                }
                pause(POLL_MILLIS);
            }
        } catch (SiteClient.RefusedException e) {
            throw new GiveUp(String.valueOf(e.getMessage()));
        }
    }

    private SiteMessages.Outcome ask(String call, SiteMessages.Attempt request) throws IOException {
        try {
            return context.call(own.site(), call, request).as(SiteMessages.Outcome.class);
        } catch (SiteClient.BusyException _) {
            // The takeovers of many VMs share one rate limit.
            pause(RETRY_MILLIS);
            return new SiteMessages.Outcome(false, true);
        }
    }

    /** Keeps the start order: a VM stops before those that it needs, and starts after them. */
    private void awaitOthers(Predicate<VmState.Present> comesFirst) throws IOException {
        var deadline = TimeMark.after(ORDER_LIMIT);
        while (!deadline.hasPassed()
                && context.sharedVms().stream()
                        .anyMatch(other ->
                                SiteContext.replicationOf(other).role() == Role.TAKING_OVER
                                        && comesFirst.test(other))) {
            puller.reportActivity();
            pause(POLL_MILLIS);
        }
    }

    private static void pause(long millis) throws IOException {
        if (!Await.sleepMillis(millis)) {
            throw new InterruptedIOException("The takeover was canceled");
        }
    }
}

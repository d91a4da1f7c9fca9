package dev.belay.feature.site;

import dev.belay.decision.Replication;
import dev.belay.decision.site.StandbyStatus;
import dev.belay.decision.vm.state.VmState;
import dev.belay.feature.access.Secrets;
import dev.belay.model.spec.VmSpec;
import dev.belay.os.Await;
import dev.belay.os.TimeMark;
import dev.belay.qemu.site.Point;
import dev.belay.qemu.site.StandbyFiles;
import dev.belay.qemu.site.Standbys;
import dev.belay.qemu.site.Transfer;
import dev.belay.qemu.site.TransferRequest;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.time.Duration;
import java.time.Instant;
import java.util.Optional;
import java.util.OptionalDouble;
import java.util.stream.IntStream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Fetches the points of one standby on this server, and publishes its status. Methods block. */
final class Puller {
    private static final Logger log = LoggerFactory.getLogger(Puller.class);
    private static final Duration READ_TIMEOUT = Duration.ofSeconds(45);

    private final SiteContext context;
    private final SiteMonitor monitor;
    private final Standbys standbys;
    private final TransferSlots slots;
    private final Pacer pacer;
    private final String id;
    private volatile Optional<Instant> pointAt = Optional.empty();
    private Optional<Instant> activeAt = Optional.empty();
    private Optional<Integer> percent = Optional.empty();
    private String problem = "";
    private String obstacle = "";
    private long sentBytes;
    private long lastBytes;
    private long lastMillis;

    Puller(
            SiteContext context,
            SiteMonitor monitor,
            Standbys standbys,
            TransferSlots slots,
            Pacer pacer,
            String id) {
        this.slots = slots;
        this.context = context;
        this.monitor = monitor;
        this.standbys = standbys;
        this.pacer = pacer;
        this.id = id;
    }

    /** Does not block. */
    Optional<Instant> pointAt() {
        return pointAt;
    }

    /** Returns the standby's files, after it has undone what an abandoned takeover did to them. */
    StandbyFiles prepare(VmState.Present vm) throws IOException {
        var own = SiteContext.replicationOf(vm);
        // An outdated state could take the files from a takeover that was committed.
        if (standbys.hasAbandonedFiles(own)
                && context.vms().confirmedState(vm.name()) instanceof VmState.Present confirmed
                && confirmed.vm().replication().equals(Optional.of(own))) {
            standbys.takeBack(own);
        }
        var files = standbys.create(own, context.certificate().orElseThrow().fingerprint().value());
        try {
            files.requireDisks();
        } catch (IOException e) {
            // What is left cannot be taken over.
            pointAt = Optional.empty();
            if (own.role() == Replication.Role.STANDBY) {
                throw e;
            }
            return files;
        }
        pointAt = files.point().map(Point::takenAt);
        publish();
        return files;
    }

    /** Commits a new point, and returns it. */
    Point pull(VmState.Present vm, StandbyFiles files) throws IOException {
        // Waiting for other standbys is no fault of this one.
        try (var _ =
                slots.acquire(
                        SiteContext.replicationOf(vm), pointAt.isPresent(), this::reportActivity)) {
            return transfer(vm, files);
        }
    }

    private Point transfer(VmState.Present vm, StandbyFiles files) throws IOException {
        var own = SiteContext.replicationOf(vm);
        var subject = SiteMessages.Subject.of(own);
        var session = Secrets.newJoinToken();
        var takenAt = Instant.now();
        var startedAt = TimeMark.now();
        sentBytes = 0;
        var opened =
                call(own, "open", new SiteMessages.Open(subject, session))
                        .as(SiteMessages.Opened.class);
        try {
            var point =
                    new Point(
                            takenAt,
                            opened.attempt(),
                            opened.shouldRun(),
                            opened.spec(),
                            opened.disks());
            var spec = specOf(point, vm);
            var compared =
                    new Transfer(
                                    files,
                                    request ->
                                            read(
                                                    own,
                                                    new SiteMessages.Read(
                                                            subject, opened.server(), request)),
                                    session,
                                    directory -> directory.toFile().getUsableSpace())
                            .run(
                                    point,
                                    Duration.ofSeconds(own.intervalSeconds()),
                                    done -> percent = Optional.of(done));
            if (compared.stream()
                    .anyMatch(name ->
                            spec.disks().stream()
                                    .anyMatch(disk ->
                                            disk.name().equals(name)
                                                    && !disk.isFirmwareStorage()))) {
                log.info(
                        "compared all of {} of {}, because the changes since the last point were not known",
                        compared,
                        vm.name());
            }
            pointAt = Optional.of(takenAt);
            lastBytes = sentBytes;
            lastMillis = startedAt.elapsed().toMillis();
            problem = "";
            return point;
        } finally {
            percent = Optional.empty();
            publish();
            Thread.startVirtualThread(() ->
                    close(
                            own,
                            new SiteMessages.Read(
                                    subject,
                                    opened.server(),
                                    TransferRequest.of(session, TransferRequest.Action.CLOSE))));
        }
    }

    /** Returns the VM as it would run here from the point, but without its disks' files. */
    VmSpec specOf(Point point, VmState.Present vm) {
        var own = SiteContext.replicationOf(vm);
        var site = context.sites().find(own.site());
        // Without the site's mappings, the settings that were last translated with them stand.
        var spec =
                point.spec().isEmpty() || site.isEmpty()
                        ? vm.spec()
                        : context.vms()
                                .asCopy(
                                        StandbySpecs.fromWire(
                                                point.spec(), site.get(), Optional.of(vm.spec())));
        return StandbySpecs.withDisksOf(point, spec).withName(vm.name());
    }

    private byte[] read(Replication own, SiteMessages.Read request) throws IOException {
        var body = call(own, "read", request).body();
        // A transfer that keeps failing after its first calls must not pass for progress.
        if (problem.isEmpty() || request.request().action() == TransferRequest.Action.BLOCKS) {
            problem = "";
            reportActivity();
        }
        return body;
    }

    private SiteClient.Answer call(Replication own, String name, Object body) throws IOException {
        var startedAt = TimeMark.now();
        var answer = context.call(own.site(), name, body, READ_TIMEOUT);
        sentBytes += answer.sentBytes();
        var limit = limitMbit(own);
        if (limit.isPresent()
                && !Await.sleepMillis(
                        pacer.delayAfter(
                                        answer.sentBytes(),
                                        startedAt.elapsed(),
                                        limit.getAsDouble())
                                .toMillis())) {
            throw new InterruptedIOException("The transfer was canceled");
        }
        return answer;
    }

    /** The lower limit of the two sites applies, and the servers with standbys share it equally. */
    private OptionalDouble limitMbit(Replication own) {
        var limit =
                IntStream.of(
                                context.sites()
                                        .find(own.site())
                                        .map(site -> site.settings().limitMbit())
                                        .orElse(0),
                                monitor.linkTo(own.site()).limitMbit())
                        .filter(mbit -> mbit > 0)
                        .min();
        return limit.stream()
                .mapToDouble(mbit ->
                        (double) mbit
                                / Math.max(
                                        1,
                                        context.sharedVms().stream()
                                                .map(SiteContext::replicationOf)
                                                .filter(other ->
                                                        !other.role().isOwner()
                                                                && other.site().equals(own.site()))
                                                .map(Replication::server)
                                                .distinct()
                                                .count()))
                .findFirst();
    }

    private void close(Replication own, SiteMessages.Read request) {
        try {
            var _ = context.call(own.site(), "read", request);
        } catch (IOException e) {
            log.debug("The source ends the session by itself", e);
        }
    }

    void reportActivity() {
        activeAt = Optional.of(Instant.now());
        publish();
    }

    /** Returns whether the problem is a new one. */
    boolean reportProblem(String text) {
        boolean isNew = !text.equals(problem);
        problem = text;
        publish();
        return isNew;
    }

    void reportObstacle(String text) {
        obstacle = text;
        publish();
    }

    private void publish() {
        standbys.publish(
                new StandbyStatus(
                        id, pointAt, activeAt, percent, problem, obstacle, lastBytes, lastMillis));
    }
}

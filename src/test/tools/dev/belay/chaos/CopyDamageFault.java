package dev.belay.chaos;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.util.stream.Collectors.toUnmodifiableSet;

import dev.belay.chaos.FaultKind.Target;
import dev.belay.chaos.TargetCluster.Action;
import dev.belay.chaos.TargetCluster.Guest;
import dev.belay.lab.DiskCopy;
import dev.belay.lab.DiskDamage;
import dev.belay.lab.Lab;
import dev.belay.lab.LabException;
import dev.belay.os.Await;
import dev.belay.os.TimeMark;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.LongStream;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/**
 * One fault that damages a copy of a test guest's disk, at a line that the guest has acknowledged.
 * The fault lasts until Belay has noticed the damage and both copies have that line again. If
 * either takes too long, the history gets an entry that the judge reports as a violation.
 *
 * <p>No other fault may overlap this one, because the other copy must stay up to date.
 */
final class CopyDamageFault {
    private static final Duration PREPARATION_TIMEOUT = Duration.ofMinutes(1);
    private static final Duration NOTICE_TIMEOUT = Duration.ofMinutes(1);
    private static final Duration REPAIR_TIMEOUT = Duration.ofMinutes(2);
    private static final long POLL_MILLIS = 500;

    /** The guest's file system keeps this size when its disk grows. */
    private static final long FILE_SYSTEM_BYTES = 64 << 20;

    private static final int READ_BYTES = 8 << 20;
    private static final int MIN_ROLLED_BACK_LINES = 10;

    private final Lab lab;
    private final DiskActions diskActions;
    private final HistoryRecorder recorder;
    private final FaultKind kind;
    private final DiskDamage damage;
    private final Guest guest;
    private final String badServer;
    private final String goodServer;
    private final DiskCopy badCopy;
    private final JsonNode statusBefore;

    /**
     * Prepares a fault.
     *
     * @throws LabException unless the VM is protected and has a copy on the server
     */
    CopyDamageFault(
            Lab lab,
            DiskActions diskActions,
            HistoryRecorder recorder,
            FaultKind kind,
            Guest guest,
            String server) {
        this.lab = lab;
        this.diskActions = diskActions;
        this.recorder = recorder;
        this.kind = kind;
        this.damage = kind.damage().orElseThrow();
        this.guest = guest;
        this.badServer = server;
        this.badCopy = lab.diskCopy(server, guest.name());
        this.statusBefore = currentStatus(lab, guest.name());
        var servers = serversOfProtectedVm(statusBefore);
        int badIndex = kind.target() == Target.SECOND_COPY ? 1 : 0;
        if (!servers.get(badIndex).equals(server)) {
            throw new LabException(
                    "%s no longer has that role for %s".formatted(server, guest.name()));
        }
        this.goodServer = servers.get(1 - badIndex);
    }

    /** Damages the copy, and returns the action that sees the repair through. */
    Action inject() {
        requireHealthyLab();
        requireBootedGuest();
        var line = damage == DiskDamage.ROLL_BACK ? rememberAndAwaitLaterLine() : awaitOldLine();
        require("the line to reach both copies", () -> requireLine(goodServer, line));
        if (!serversOfProtectedVm(status()).equals(serversOfProtectedVm(statusBefore))) {
            throw new LabException(guest.name() + " has changed servers");
        }
        if (isVmStopped()) {
            var _ =
                    InjectionFailedException.attemptWithUndo(
                            () -> stopAndDamage(line), this::resume);
        } else {
            applyDamage(line);
        }
        return () -> recover(line);
    }

    private boolean isVmStopped() {
        return kind.target() == Target.STOPPED_COPY;
    }

    private void requireHealthyLab() {
        var labStatus = lab.status();
        if (!labStatus.isReady()
                || labStatus.nodes().stream().anyMatch(node -> !node.faults().isEmpty())) {
            throw new LabException("the lab has not recovered from an earlier fault");
        }
    }

    /**
     * The guest reads its lines only while it boots, and cuts its file short where a read returns
     * zeros or fails. Afterward, it has them in memory.
     */
    private void requireBootedGuest() {
        require(
                "the guest to boot",
                () -> {
                    try {
                        var _ = guest.protocol().storedLineCount(guest.address());
                    } catch (IOException e) {
                        throw new LabException("the guest does not respond: " + e.getMessage(), e);
                    }
                });
    }

    private List<StoredLine> storedLines() {
        return LongStream.iterate(
                        0, offset -> offset < FILE_SYSTEM_BYTES, offset -> offset + READ_BYTES)
                .mapToObj(offset -> StoredLine.findAll(badCopy.read(offset, READ_BYTES), offset))
                .flatMap(List::stream)
                .toList();
    }

    private StoredLine awaitOldLine() {
        return awaitLine(() -> StoredLine.newestInFinishedBlock(storedLines()));
    }

    /** Returns a line that the remembered state lacks. */
    private StoredLine rememberAndAwaitLaterLine() {
        badCopy.remember();
        long lastNumber = awaitLine(() -> StoredLine.newest(storedLines())).requestNumber();
        return awaitLine(() ->
                StoredLine.newest(storedLines())
                        .filter(line ->
                                line.requestNumber() >= lastNumber + MIN_ROLLED_BACK_LINES));
    }

    private static StoredLine awaitLine(Supplier<Optional<StoredLine>> search) {
        return poll(PREPARATION_TIMEOUT, search, Optional::isPresent)
                .orElseThrow(() -> new LabException("the guest has not written enough lines"));
    }

    private void stopAndDamage(StoredLine line) {
        lab.post(vmPath() + "/stop");
        require(
                "the VM to stop",
                () -> {
                    // Belay seals a copy last, and cannot notice an edit that precedes the seal.
                    if (!status().path("state").asString().equals("Stopped")
                            || !Files.exists(Path.of(badCopy.file() + ".closed"))) {
                        throw new LabException("its copy on " + badServer + " is still open");
                    }
                });
        require("a second up-to-date copy", this::requireGoodCopyUpToDate);
        // Belay must refuse visible damage even on the preferred server. It cannot know of silent
        // damage, which a guest that boots from that copy would read, and the resync would spread.
        var spec = (ObjectNode) status();
        spec.putObject("placement")
                .putArray("prefer")
                .add(damage.isSilent() ? goodServer : badServer);
        diskActions.replaceSpec(guest.name(), spec);
        applyDamage(line);
    }

    private void requireGoodCopyUpToDate() {
        var path = lab.diskCopy(goodServer, guest.name()).file().toString();
        if (lab.get("/api/v1/disks").stream()
                .flatMap(listing -> listing.path("disks").valueStream())
                .filter(file -> file.path("path").asString().equals(path))
                .noneMatch(file ->
                        file.path("newest").asBoolean() && file.path("whole").asBoolean())) {
            throw new LabException("the copy on " + goodServer + " is not up to date");
        }
    }

    private void applyDamage(StoredLine line) {
        // The line breaks stay, so that a guest that reads the damage still counts its lines right.
        int length = line.text().length();
        switch (damage) {
            // A running guest may still read its file system's metadata, which precedes the lines.
            case TRUNCATE -> badCopy.truncate(isVmStopped() ? 0 : line.blockOffset());
            case ROLL_BACK -> badCopy.rollBack();
            case DELETE -> badCopy.delete();
            case CORRUPT -> badCopy.corrupt(line.offset(), length);
            case EDIT -> badCopy.edit(line.offset(), length);
            case UNREADABLE -> badCopy.makeUnreadable(line.offset(), length);
        }
    }

    /** Does what the operator would, and checks what Belay does. */
    private void recover(StoredLine line) {
        if (isVmStopped()) {
            expect("unrepaired", REPAIR_TIMEOUT, "the VM did not start", this::resume);
        }
        if (damage.isSilent()) {
            var query = damage == DiskDamage.CORRUPT ? "?copyOn=" + goodServer : "";
            expect(
                    "unrepaired",
                    REPAIR_TIMEOUT,
                    "vm verify did not succeed",
                    () -> diskActions.verify(guest.name(), query));
        }
        // The resync after a start may overwrite silent damage without ever seeing it.
        if (!(isVmStopped() && damage.isSilent())) {
            expect("unnoticed", NOTICE_TIMEOUT, "Belay did not notice it", this::requireNoticed);
        }
        expect(
                "unrepaired",
                REPAIR_TIMEOUT,
                "the VM was not protected by two intact copies",
                () -> serversOfProtectedVm(status()).forEach(server -> requireLine(server, line)));
    }

    /** Starts the VM, and restores its placement once it has a server. */
    private void resume() {
        lab.post(vmPath() + "/start");
        var spec = (ObjectNode) status();
        if (!Set.of("Running", "Raising", "Lockstep").contains(spec.path("state").asString())) {
            throw new LabException(spec.path("explanation").asString());
        }
        spec.set("placement", statusBefore.path("placement"));
        diskActions.replaceSpec(guest.name(), spec);
    }

    /** Compares whole incidents, not their times, because other faults shift the nodes' clocks. */
    private void requireNoticed() {
        var status = status();
        boolean hasLostProtection = !isVmStopped() && !isProtected(status);
        if (!hasLostProtection && incidents(statusBefore).containsAll(incidents(status))) {
            throw new LabException("the VM has no new incident");
        }
    }

    private static Set<JsonNode> incidents(JsonNode status) {
        return status.at("/diskCopies/incidents").valueStream().collect(toUnmodifiableSet());
    }

    private void requireLine(String server, StoredLine line) {
        var bytes = lab.diskCopy(server, guest.name()).read(line.offset(), line.text().length());
        if (!new String(bytes, ISO_8859_1).equals(line.text())) {
            throw new LabException(
                    "the copy on %s lacks '%s' at offset %d"
                            .formatted(server, line.text(), line.offset()));
        }
    }

    private String vmPath() {
        return "/api/v1/vms/" + guest.name();
    }

    private JsonNode status() {
        return currentStatus(lab, guest.name());
    }

    private static JsonNode currentStatus(Lab lab, String vm) {
        return lab.get("/api/v1/vms/" + vm)
                .filter(status -> status.path("current").asBoolean())
                .orElseThrow(() -> new LabException("no node knows the current state of " + vm));
    }

    private static boolean isProtected(JsonNode status) {
        return status.path("protection").asString().equals("PROTECTED");
    }

    /** Returns the VM's own server, followed by that of its second copy. */
    private static List<String> serversOfProtectedVm(JsonNode status) {
        if (!isProtected(status) || !status.path("secondary").isString()) {
            throw new LabException(
                    "the VM is not protected: " + status.path("explanation").asString());
        }
        return List.of(status.path("primary").asString(), status.path("secondary").asString());
    }

    private static void require(String description, Action check) {
        retry(PREPARATION_TIMEOUT, check)
                .ifPresent(reason -> {
                    throw new LabException("timed out waiting for " + description + ": " + reason);
                });
    }

    /** Records the event unless the step succeeds in time. */
    private void expect(String event, Duration timeout, String failure, Action step) {
        retry(timeout, step)
                .ifPresent(reason ->
                        recorder.record(
                                "chaos",
                                event,
                                "vm",
                                guest.name(),
                                "text",
                                "after %s on %s, %s within %d s: %s"
                                        .formatted(
                                                kind.label(),
                                                badServer,
                                                failure,
                                                timeout.toSeconds(),
                                                reason)));
    }

    /** Repeats a step until it succeeds. Returns its last error if the time runs out first. */
    private static Optional<String> retry(Duration timeout, Action step) {
        return poll(timeout, () -> errorOf(step), Optional::isEmpty);
    }

    /** Returns the first result that is accepted, or the last one if the time runs out. */
    private static <T> T poll(Duration timeout, Supplier<T> attempt, Predicate<T> isAccepted) {
        var deadline = TimeMark.after(timeout);
        var result = attempt.get();
        while (!isAccepted.test(result)
                && !deadline.hasPassed()
                && Await.sleepMillis(POLL_MILLIS)) {
            result = attempt.get();
        }
        return result;
    }

    private static Optional<String> errorOf(Action step) {
        try {
            step.run();
            return Optional.empty();
        } catch (LabException e) {
            return Optional.of(String.valueOf(e.getMessage()));
        }
    }
}

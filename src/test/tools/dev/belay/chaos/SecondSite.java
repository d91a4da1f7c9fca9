package dev.belay.chaos;

import dev.belay.input.Mappers;
import dev.belay.lab.Lab;
import dev.belay.lab.LabException;
import dev.belay.lab.LabOptions;
import dev.belay.lab.LabOptions.ProgressListener;
import dev.belay.lab.SiteLink;
import dev.belay.os.Await;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.BooleanSupplier;

/** A lab with one server, which keeps standbys of a chaos run's VMs behind a slow link. */
final class SecondSite implements AutoCloseable {
    private static final String SERVER = "alpha";
    private static final Duration DELAY = Duration.ofMillis(25);
    private static final int RATE_MBIT = 100;
    private static final int INTERVAL_SECONDS = 15;
    private static final Duration TIMEOUT = Duration.ofMinutes(3);

    private final Lab first;
    private final Lab second;
    private final SiteLink link;
    private final List<String> vms;

    SecondSite(Lab first, List<String> vms, ProgressListener progress) {
        this.first = first;
        this.vms = vms;
        second =
                Lab.up(
                        LabOptions.of("chaos-site", 1, 0)
                                .withStartupTimeout(TIMEOUT)
                                .withSettings("belay.calm.cool-down = 1s")
                                .withProgress(progress)
                                .boundToThisProcess());
        link = first.linkTo(second);
        heal();
        link.pair();
        var settings =
                Mappers.PLAIN
                        .createObjectNode()
                        .put("to", second.name())
                        .put("everySeconds", INTERVAL_SECONDS);
        vms.forEach(vm ->
                await(
                        "the replication of " + vm,
                        () -> !first.put("/api/v1/replications/" + vm, settings).isEmpty()));
    }

    /** Faults may overlap, and share one link and one server. */
    synchronized TargetCluster.Action inject(FaultKind kind) {
        switch (kind) {
            case SITE_LINK_CUT -> link.cut();
            case SITE_LINK_SLOW -> link.connect(Duration.ofMillis(300), 1);
            case SITE_POWER_LOSS -> second.cutPower(SERVER);
            default -> second.crashNodeProcess(SERVER);
        }
        return kind == FaultKind.SITE_LINK_CUT || kind == FaultKind.SITE_LINK_SLOW
                ? this::heal
                : this::powerOn;
    }

    private synchronized void heal() {
        link.connect(DELAY, RATE_MBIT);
    }

    private synchronized void powerOn() {
        second.start(SERVER);
    }

    /** Moves the VMs there and back, so that their disks then hold what the standbys held. */
    void takeOverAndFailBack() {
        takeOver(second, first);
        takeOver(first, second);
    }

    private void takeOver(Lab target, Lab source) {
        await(
                "the takeover to begin",
                () ->
                        haveRole(target, "STANDBY")
                                && !target.post(
                                                "/api/v1/sites/%s/takeover"
                                                        .formatted(source.name()))
                                        .isEmpty());
        await("the takeover", () -> haveRole(target, "SOURCE"));
        await(
                "the VMs to run",
                () -> vms.stream().noneMatch(vm -> target.qemuProcesses(vm).isEmpty()));
    }

    private static boolean haveRole(Lab lab, String role) {
        return lab.get("/api/v1/replications").orElseThrow().findValuesAsString("role").stream()
                .allMatch(role::equals);
    }

    private void await(String description, BooleanSupplier condition) {
        var failure = new AtomicReference<>("");
        if (!Await.until(
                TIMEOUT,
                500,
                () -> {
                    try {
                        return condition.getAsBoolean();
                    } catch (LabException e) {
                        failure.set(String.valueOf(e.getMessage()));
                        return false;
                    }
                })) {
            throw new LabException(
                    "timed out waiting for %s. %s %s"
                            .formatted(
                                    description,
                                    failure.get(),
                                    second.get("/api/v1/replications").orElseThrow()));
        }
    }

    void saveLog(Path directory) throws IOException {
        Files.copy(
                second.logFile(SERVER),
                directory.resolve("second-site.log"),
                StandardCopyOption.REPLACE_EXISTING);
    }

    @Override
    public void close() {
        second.close();
    }
}

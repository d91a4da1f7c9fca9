package dev.belay.qemu.replica;

import dev.belay.decision.VmInput;
import dev.belay.decision.replica.GuestHealth;
import dev.belay.decision.replica.WatchdogHealth;
import dev.belay.model.spec.GuestProblem;
import dev.belay.model.spec.HealthCheck;
import dev.belay.model.spec.VmSpec;
import dev.belay.os.Await;
import dev.belay.os.TimeMark;
import dev.belay.qemu.guest.GuestProbes;
import dev.belay.qemu.qmp.QmpException;
import java.io.IOException;
import java.nio.file.Files;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Runs a replica's {@link HealthCheck}, and keeps the verdict. */
public final class GuestHealthMonitor {
    private static final Logger log = LoggerFactory.getLogger(GuestHealthMonitor.class);

    private static final Set<String> RUNNING_STATES = Set.of("running", "colo");

    private final Replica replica;
    private final AtomicBoolean isProbing = new AtomicBoolean();

    /** Guarded by this, like the fields below. */
    private GuestHealth health = GuestHealth.UNPROVEN;

    private Optional<String> target = Optional.empty();
    private TimeMark lastProbe = TimeMark.now();

    private WatchdogHealth watchdog = WatchdogHealth.UNPROVEN;
    private boolean hasNewExpiry;
    private boolean hasNewReset;
    private Optional<GuestProblem> expiry = Optional.empty();

    GuestHealthMonitor(Replica replica) {
        this.replica = replica;
    }

    public synchronized void onColdStart() {
        watchdog = WatchdogHealth.STARTED;
        onBoot();
        target = targetOf(replica.spec());
        lastProbe = TimeMark.now();
    }

    /** An installer or rescue system that was booted once from a CD is not expected to pass. */
    private synchronized void onBoot() {
        if (replica.spec().bootOnce().isEmpty() || health.phase() == GuestHealth.Phase.PROVEN) {
            health = health.afterReset();
        }
    }

    synchronized void onQmpEvent(String name) {
        if (name.equals("WATCHDOG") && replica.hasActiveGuest()) {
            hasNewExpiry = true;
        } else if (name.equals("RESET") && replica.hasActiveGuest()) {
            onBoot();
            hasNewExpiry = false;
            hasNewReset = true;
            watchdog = watchdog.with(WatchdogHealth.Verdict.NONE);
            expiry = Optional.empty();
        }
    }

    synchronized Optional<GuestProblem> problem() {
        return expiry.or(health::problem);
    }

    /** Does nothing while the previous probe is still running. */
    public void probeAsync(
            VmSpec spec,
            BooleanSupplier isExcusedByCluster,
            Consumer<VmInput.GuestCheckSeen> onResult) {
        startOverIfChanged(targetOf(spec));
        if (spec.healthCheck().isPresent() && isProbing.compareAndSet(false, true)) {
            Thread.ofVirtual()
                    .name("health-" + spec.name())
                    .start(() -> {
                        try {
                            probe(spec, () -> isExcusedByCluster.getAsBoolean() || isHeldUp());
                            progress().ifPresent(onResult);
                        } finally {
                            isProbing.set(false);
                        }
                    });
        }
    }

    private synchronized Optional<VmInput.GuestCheckSeen> progress() {
        return Optional.of(health.phase())
                .filter(phase -> phase != GuestHealth.Phase.UNPROVEN)
                .map(phase ->
                        new VmInput.GuestCheckSeen(
                                replica.replicaId(), phase == GuestHealth.Phase.PROVEN));
    }

    private synchronized void startOverIfChanged(Optional<String> newTarget) {
        if (!newTarget.equals(target)) {
            target = newTarget;
            health = GuestHealth.UNPROVEN;
            lastProbe = TimeMark.now();
            watchdog = WatchdogHealth.UNPROVEN;
        }
    }

    private void probe(VmSpec spec, BooleanSupplier isExcused) {
        var check = spec.healthCheck().orElseThrow();
        if (check.type() == HealthCheck.Type.WATCHDOG) {
            updateExpiry(check, isExcused.getAsBoolean());
            return;
        }
        var result =
                check.type() == HealthCheck.Type.AGENT
                        ? GuestProbes.agent(replica.files().agentSocket())
                        : check.address()
                                .or(spec::firstAddress)
                                .map(address ->
                                        GuestProbes.tcp(
                                                address, check.port().orElseThrow(), spec.nics()))
                                .orElse(
                                        new GuestHealth.Failed(
                                                "the guest's IP address is unknown; set healthCheck.address",
                                                false));
        onResult(
                spec,
                result instanceof GuestHealth.Failed && isExcused.getAsBoolean()
                        ? new GuestHealth.Excused()
                        : result);
    }

    private synchronized void onResult(VmSpec spec, GuestHealth.Probe result) {
        if (target.equals(targetOf(spec))) {
            health = health.after(spec.healthCheck().orElseThrow(), result, lastProbe.elapsed());
            lastProbe = TimeMark.now();
        }
    }

    /** Returns whether this server keeps the guest from running at full speed. */
    private boolean isHeldUp() {
        var qmp = replica.qmp();
        try {
            return qmp == null
                    || replica.watchdogs().isPaused()
                    || replica.isFreezeRecent()
                    || replica.guestRunState().filter(RUNNING_STATES::contains).isEmpty()
                    || Await.result(qmp.execute("query-migrate", Replica.COMMAND_TIMEOUT))
                            .path("status")
                            .asString("")
                            .equals("active");
        } catch (QmpException _) {
            return true;
        }
    }

    /** An expiry is recorded in a file, because QEMU reports it only once. */
    private synchronized void updateExpiry(HealthCheck check, boolean isExcused) {
        watchdog = watchdog.after(check, hasNewExpiry, isExcused, lastProbe.elapsed());
        lastProbe = TimeMark.now();
        var file = replica.files().watchdogExpiryMarker();
        try {
            if (hasNewExpiry) {
                Files.writeString(file, "");
            } else if (hasNewReset) {
                Files.deleteIfExists(file);
            } else if (watchdog.verdict() == WatchdogHealth.Verdict.NONE && Files.exists(file)) {
                watchdog = watchdog.with(WatchdogHealth.Verdict.OUTDATED);
            }
            hasNewReset = false;
        } catch (IOException e) {
            log.warn("{}: cannot update {}", replica.replicaId(), file, e);
        }
        hasNewExpiry = false;
        expiry = watchdog.problem(check);
    }

    /** A TCP check proves nothing about another address or network (safety rule 38). */
    static Optional<String> targetOf(VmSpec spec) {
        return spec.healthCheck()
                .map(check ->
                        check.type() == HealthCheck.Type.TCP
                                ? check.target() + " through " + spec.nics()
                                : check.target());
    }
}

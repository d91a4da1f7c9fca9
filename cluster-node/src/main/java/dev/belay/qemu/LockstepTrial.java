package dev.belay.qemu;

import dev.belay.decision.DiskHistory;
import dev.belay.model.Epoch;
import dev.belay.model.Incarnation;
import dev.belay.model.PairPurpose;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.NicSpec;
import dev.belay.model.spec.ProtectionLevel;
import dev.belay.model.spec.VmSpec;
import dev.belay.os.Await;
import dev.belay.os.BootClock;
import dev.belay.os.Directories;
import dev.belay.os.TimeMark;
import dev.belay.qemu.host.PairSettings;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.network.TapNames;
import dev.belay.qemu.network.Taps;
import dev.belay.replica.HypervisorException;
import dev.belay.replica.PairRole;
import dev.belay.replica.StopMode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/**
 * One run of the lockstep self-test. The trial starts a tiny guest without an operating system and
 * brings it into lockstep with a second QEMU on the same server. After a few checkpoints, the trial
 * kills the primary and checks that the secondary can continue alone ("go solo"). It uses the
 * production code, but separate directories, tap devices and ports. All methods block.
 *
 * <p>Watchdog processes stop both QEMUs at the timeout, even if the node process dies.
 */
final class LockstepTrial implements LockstepSelfTest.Trial {
    private static final Incarnation INCARNATION = new Incarnation(1);
    private static final int MEMORY_MIB = 16;
    private static final int REQUIRED_CHECKPOINTS = 2;
    private static final VmName VM = new VmName("trial");

    private final List<Path> directories;
    private final QemuSettings primarySettings;
    private final QemuHypervisor primaryHypervisor;
    private final QemuHypervisor secondaryHypervisor;
    private String currentStep = "preparing the test";

    /**
     * Creates a trial.
     *
     * @param machineType the configured machine type or alias
     */
    LockstepTrial(QemuSettings nodeSettings, String machineType) {
        directories = List.of(runDirectory(nodeSettings), dataDirectory(nodeSettings));
        primarySettings = hypervisorSettings(nodeSettings, machineType, "a");
        primaryHypervisor = new QemuHypervisor(primarySettings);
        secondaryHypervisor =
                new QemuHypervisor(hypervisorSettings(nodeSettings, machineType, "b"));
    }

    private static Path runDirectory(QemuSettings nodeSettings) {
        return nodeSettings.runDir().resolve("trial");
    }

    private static Path dataDirectory(QemuSettings nodeSettings) {
        return nodeSettings.disksDir().resolve("trial");
    }

    private static QemuSettings hypervisorSettings(
            QemuSettings nodeSettings, String machineType, String name) {
        for (var attempt = 0; ; attempt++) {
            var settings =
                    new QemuSettings(
                            nodeSettings.qemuBinary(),
                            nodeSettings.storageDaemon(),
                            nodeSettings.qemuImg(),
                            nodeSettings.watchdog(),
                            nodeSettings.accel(),
                            machineType,
                            nodeSettings.cpu(),
                            runDirectory(nodeSettings).resolve(name),
                            dataDirectory(nodeSettings).resolve(name),
                            nodeSettings.serverName() + " " + name + attempt,
                            "127.0.0.1",
                            // Disable the liveness port. An open port would signal to other nodes
                            // that a VM is running here.
                            0,
                            nodeSettings.killBudget(),
                            nodeSettings.sharedDiskPause(),
                            nodeSettings.timeout(),
                            PairSettings.SELF_TEST,
                            nodeSettings.confinement(),
                            nodeSettings.storage(),
                            Optional.empty());
            // Cleanup finds tap devices by a short hash of the server name. Try names until the
            // trial's hash differs from the node's. Otherwise, cleanup would delete the tap devices
            // of real VMs.
            if (!TapNames.of(settings).equals(TapNames.of(nodeSettings))) {
                return settings;
            }
        }
    }

    /** Runs the trial. On failure, the exception's message states which step failed. */
    @Override
    public void run(Duration timeout) {
        var deadline = TimeMark.after(timeout);
        try {
            cleanUp();
            runSteps(deadline);
        } catch (IOException | RuntimeException e) {
            throw new HypervisorException(
                    "error while "
                            + currentStep
                            + ": "
                            + (e instanceof HypervisorException ? e.getMessage() : e.toString()),
                    false);
        }
    }

    private void runSteps(TimeMark deadline) throws IOException {
        var primary = new ReplicaId(VM, new Epoch(1), new ServerName("a"), INCARNATION);
        var secondary = new ReplicaId(VM, new Epoch(2), new ServerName("b"), INCARNATION);
        var bridge = TapNames.of(primarySettings).prefix() + "br";
        var spec = spec(bridge);
        var leaseDeadline = BootClock.nanos() + deadline.remaining().toNanos();
        primaryHypervisor.replicas().extendDeadline(INCARNATION, leaseDeadline);
        secondaryHypervisor.replicas().extendDeadline(INCARNATION, leaseDeadline);
        Taps.createBridge(bridge);
        currentStep = "starting the primary";
        await(primaryHypervisor.replicas().start(primary, spec, DiskHistory.NONE), deadline);
        currentStep = "starting the secondary";
        var address =
                await(
                        secondaryHypervisor
                                .pairs()
                                .prepareSecondary(
                                        secondary,
                                        primary,
                                        PairPurpose.LOCKSTEP,
                                        spec,
                                        DiskHistory.NONE),
                        deadline);
        currentStep = "establishing lockstep";
        await(primaryHypervisor.pairs().sync(primary, secondary, address, (_, _) -> {}), deadline);
        await(secondaryHypervisor.pairs().awaitSync(secondary, primary), deadline);
        currentStep = "waiting for checkpoints";
        var checkpointsCompleted =
                Await.until(
                        deadline.remaining(),
                        () -> primaryHypervisor.checkpointCount(primary) >= REQUIRED_CHECKPOINTS);
        if (!checkpointsCompleted) {
            throw new HypervisorException(
                    "only %d of %d completed"
                            .formatted(
                                    primaryHypervisor.checkpointCount(primary),
                                    REQUIRED_CHECKPOINTS),
                    false);
        }
        currentStep = "failing over to the secondary";
        await(primaryHypervisor.replicas().stop(VM, primary.epoch(), StopMode.KILL), deadline);
        await(secondaryHypervisor.pairs().goSolo(secondary, primary), deadline);
        if (secondaryHypervisor.replicas().runningReplicas().stream()
                .noneMatch(status ->
                        status.running() && status.pairRole() instanceof PairRole.Alone)) {
            throw new HypervisorException(
                    "the secondary is not running: "
                            + secondaryHypervisor.replicas().runningReplicas(),
                    false);
        }
    }

    private static VmSpec spec(String bridge) {
        return VmSpec.of(VM, MEMORY_MIB)
                .withDisks(
                        List.of(
                                new DiskSpec(
                                        "root", DiskKind.MIRRORED, Optional.empty(), "raw", 1)))
                .withNics(List.of(new NicSpec(bridge, "52:54:00:00:00:01", Optional.empty())))
                .withLevel(ProtectionLevel.SYSTEM)
                .withPriority(0);
    }

    private static <T> T await(CompletionStage<T> stage, TimeMark deadline) {
        return Await.result(
                stage.toCompletableFuture()
                        .copy()
                        .orTimeout(deadline.remaining().toNanos(), TimeUnit.NANOSECONDS)
                        .exceptionallyCompose(e ->
                                CompletableFuture.failedFuture(
                                        e instanceof TimeoutException
                                                ? new HypervisorException("timed out", true)
                                                : e)));
    }

    /** Removes the trial's processes and files, including any left by an earlier node process. */
    private void cleanUp() throws IOException {
        Await.result(primaryHypervisor.replicas().killAll());
        Await.result(secondaryHypervisor.replicas().killAll());
        for (var directory : directories) {
            Directories.delete(directory);
        }
    }

    static boolean hasLeftovers(QemuSettings nodeSettings) {
        return Files.exists(runDirectory(nodeSettings))
                || Files.exists(dataDirectory(nodeSettings));
    }

    @Override
    public void close() throws IOException {
        try {
            cleanUp();
        } finally {
            primaryHypervisor.close();
            secondaryHypervisor.close();
        }
    }
}

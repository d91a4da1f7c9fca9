package dev.belay.qemu;

import dev.belay.decision.QemuInfo;
import dev.belay.decision.QemuVersions;
import dev.belay.model.PairPurpose;
import dev.belay.model.ReplicaId;
import dev.belay.model.spec.Firmware;
import dev.belay.model.spec.VmSpec;
import dev.belay.os.TimeMark;
import dev.belay.qemu.host.HostBoot;
import dev.belay.qemu.host.LockstepRepair;
import dev.belay.qemu.host.QemuBuild;
import dev.belay.qemu.lockstep.LockstepRepairs;
import dev.belay.qemu.replica.GuestCpu;
import dev.belay.qemu.replica.QemuCommand;
import dev.belay.qemu.replica.Replica;
import dev.belay.qemu.replica.ReplicaCleaner;
import dev.belay.qemu.replica.RingSelfTest;
import dev.belay.qemu.replication.PairQmp;
import dev.belay.replica.HypervisorException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Identifies the QEMU installed on this server and whether it supports lockstep. Probes again when
 * the binary is replaced. Thread-safe.
 */
final class QemuProber {
    private static final Logger log = LoggerFactory.getLogger(QemuProber.class);
    private static final String ACCEL_OPTION_REGEX = ",accel=[^,]*";
    private static final Duration INITIAL_RETRY_DELAY = Duration.ofSeconds(10);
    private static final Duration MAX_RETRY_DELAY = Duration.ofMinutes(5);

    private record ProbeResult(
            QemuInstallation.Platform platform,
            String version,
            String machineType,
            GuestCpu cpu,
            Supplier<Optional<String>> lockstepProblem) {}

    /**
     * Delays the next probe of a QEMU build after a failure. A different build is probed
     * immediately.
     */
    private record Backoff(QemuBuild build, Duration delay, TimeMark failedAt) {
        boolean shouldPostponeProbe(QemuBuild installedBuild) {
            return build.equals(installedBuild) && !failedAt.isOlderThan(delay);
        }

        Duration nextDelay() {
            return Collections.min(List.of(delay.multipliedBy(2), MAX_RETRY_DELAY));
        }
    }

    private final QemuInstallations installations;
    private final AtomicBoolean probing = new AtomicBoolean();

    /**
     * Lockstep self-tests with the UEFI machine type. They run on demand, because few clusters need
     * them.
     */
    private final Map<QemuInstallation.Platform, LockstepSelfTest> uefiSelfTests =
            new ConcurrentHashMap<>();

    private volatile @Nullable ProbeResult lastResult;
    private volatile boolean hasFlashRepair;
    private volatile TimeMark lastRepairCheck = TimeMark.now();
    private volatile Optional<Backoff> backoff = Optional.empty();

    private volatile Optional<String> lastFailure = Optional.empty();

    QemuProber(QemuInstallations installations) {
        this.installations = installations;
    }

    /**
     * Describes the installed QEMU without waiting for a probe. If the last result is missing or
     * outdated, this method starts a probe in the background and may return empty.
     */
    Optional<QemuInfo> currentInfo() {
        var installation = installations.forNewVm();
        var binary = installation.settings().qemuBinary();
        var build = QemuBuild.of(binary);
        var result = lastResult;
        if (result != null
                && build.map(installation::platform).equals(Optional.of(result.platform()))) {
            return Optional.of(toInfo(result, result.lockstepProblem().get()));
        }
        build.filter(installedBuild ->
                        backoff.filter(lastBackoff ->
                                        lastBackoff.shouldPostponeProbe(installedBuild))
                                .isEmpty())
                .filter(_ -> probing.compareAndSet(false, true))
                .ifPresent(installedBuild ->
                        Thread.ofVirtual()
                                .name("installed-qemu")
                                .start(() -> probe(installation, installedBuild)));
        // If QEMU has become unusable, report that explicitly. Otherwise the cluster would keep
        // relying on the previous report.
        var unavailableReason =
                build.isEmpty() ? Optional.of("cannot find " + binary) : lastFailure;
        return result == null
                ? Optional.empty()
                : unavailableReason.map(reason ->
                        toInfo(
                                result,
                                Optional.of(
                                        "QEMU %s is no longer available: %s"
                                                .formatted(result.version(), reason))));
    }

    /** Does not block. A self-test that gave no verdict is repeated in the background. */
    boolean supportsSecureBootInLockstep() {
        if (!hasFlashRepair && lastRepairCheck.isOlderThan(LockstepRepairs.RETRY_INTERVAL)) {
            lastRepairCheck = TimeMark.now();
            Thread.startVirtualThread(this::checkFlashRepair);
        }
        return hasFlashRepair;
    }

    private void checkFlashRepair() {
        hasFlashRepair =
                new LockstepRepairs(installations.forNewVm().settings())
                        .isProven(LockstepRepair.FLASH);
    }

    private static QemuInfo toInfo(ProbeResult result, Optional<String> lockstepProblem) {
        return new QemuInfo(
                result.version(),
                result.machineType(),
                result.cpu().accelerator(),
                result.cpu().identity(),
                lockstepProblem);
    }

    private void probe(QemuInstallation installation, QemuBuild build) {
        var settings = installation.settings();
        try {
            var version = installation.version();
            var machineType = installation.machineType(Firmware.BIOS);
            var platform = installation.platform(build);
            var cpu = installation.guestCpu();
            log.info(
                    "Guests run with accelerator {} and CPU model {}",
                    cpu.accelerator(),
                    cpu.identity().text());
            var kvmFailure = installation.kvmFailure().filter(_ -> cpu.accelerator().equals("kvm"));
            checkFlashRepair();
            if (settings.storage().usesRing()) {
                // Now, so that no start has to wait for it.
                var _ = RingSelfTest.findProblem(settings);
            }
            var selfTest = new LockstepSelfTest(settings, build, version, machineType, cpu);
            selfTest.start();
            lastResult =
                    new ProbeResult(
                            platform,
                            version,
                            machineType,
                            cpu,
                            () -> kvmFailure.or(selfTest::problem));
            lastFailure = Optional.empty();
            backoff = Optional.empty();
        } catch (RuntimeException e) {
            log.warn(
                    "Cannot identify {}, so lockstep is unavailable on this server: {}",
                    settings.qemuBinary(),
                    e.getMessage());
            lastFailure = Optional.of(String.valueOf(e.getMessage()));
            var delay =
                    backoff.filter(lastBackoff -> lastBackoff.build().equals(build))
                            .map(Backoff::nextDelay);
            backoff =
                    Optional.of(
                            new Backoff(build, delay.orElse(INITIAL_RETRY_DELAY), TimeMark.now()));
        } finally {
            probing.set(false);
        }
    }

    /**
     * Returns why this particular VM cannot run in lockstep. Problems that affect all VMs are
     * reported by {@link #currentInfo} instead. The first UEFI VM triggers an additional self-test.
     * This method blocks briefly.
     */
    Optional<String> vmSpecificLockstepProblem(VmSpec spec) {
        if (spec.firmware() == Firmware.BIOS) {
            return Optional.empty();
        }
        var installation = installations.forNewVm();
        return QemuBuild.of(installation.settings().qemuBinary())
                .flatMap(build ->
                        uefiSelfTests
                                .computeIfAbsent(
                                        installation.platform(build),
                                        _ -> startUefiSelfTest(installation, build))
                                .problem())
                .map("With UEFI, "::concat);
    }

    private static LockstepSelfTest startUefiSelfTest(
            QemuInstallation installation, QemuBuild build) {
        var settings = installation.settings();
        var selfTest =
                new LockstepSelfTest(
                        settings,
                        build,
                        installation.version(),
                        installation.machineType(Firmware.UEFI),
                        installation.guestCpu(),
                        HostBoot.kernelVersion(),
                        () ->
                                new LockstepTrial(
                                        settings.withAccel(installation.guestCpu().accelerator()),
                                        QemuInstallation.machineTypeForFirmware(
                                                settings.machine(), Firmware.UEFI)),
                        LockstepSelfTest.TIMEOUT);
        selfTest.start();
        return selfTest;
    }

    /**
     * Throws if the running QEMU is incompatible with the secondary's QEMU. The installed builds or
     * the settings may have changed since the guest started.
     */
    void requireCompatibleWithSecondary(Replica replica, ReplicaId secondary, PairPurpose purpose) {
        var consequence =
                purpose == PairPurpose.MIGRATION
                        ? "so it cannot be live-migrated. Stop and start the VM instead."
                        : "so its secondary would not match. Stop and start the VM to restore lockstep.";
        var spec = replica.spec();
        var peerQemu = installations.peerQemu(secondary, spec.firmware());
        var settings = installations.forNewVm().settings();
        var runningVersion = queryVersion(new PairQmp(replica.replicaId(), replica::qmp));
        var cpuOption = QemuCommand.cpuOption(settings, spec);
        boolean isCompatible =
                purpose == PairPurpose.MIGRATION
                        ? QemuVersions.canMigrate(runningVersion, peerQemu.version(), cpuOption)
                        : runningVersion.equals(peerQemu.version());
        if (!isCompatible) {
            throw new HypervisorException(
                    "%s is still running on QEMU %s but the other server has %s, %s"
                            .formatted(
                                    replica.replicaId().vm(),
                                    runningVersion,
                                    peerQemu.version(),
                                    consequence),
                    false);
        }
        installations
                .forNewVm()
                .requireExpectedAccelerator(
                        replica.replicaId(), new PairQmp(replica.replicaId(), replica::qmp));
        var pid = replica.manifest().qemu().orElseThrow().program().pid();
        var commandLine = ReplicaCleaner.readCommandLine(Path.of("/proc/" + pid));
        if (commandLine.isEmpty()) {
            throw new HypervisorException(
                    "%s is not running on this server: process %d has exited"
                            .formatted(replica.replicaId(), pid),
                    false);
        }
        describeMachineOrCpuMismatch(
                        commandLine,
                        QemuCommand.machineOption(settings, peerQemu.machine(), spec),
                        cpuOption)
                .ifPresent(mismatch -> {
                    throw new HypervisorException(
                            "%s is still running with %s %s"
                                    .formatted(replica.replicaId().vm(), mismatch, consequence),
                            false);
                });
    }

    static Optional<String> describeMachineOrCpuMismatch(
            List<String> commandLine, String machineOption, String cpuOption) {
        var runningMachine = optionValue(commandLine, "-machine");
        // Ignore the accel option, because {@link QemuInstallation#requireExpectedAccelerator}
        // checks
        // the actual accelerator.
        if (!runningMachine
                .replaceFirst(ACCEL_OPTION_REGEX, "")
                .equals(machineOption.replaceFirst(ACCEL_OPTION_REGEX, ""))) {
            return Optional.of(
                    "machine type %s but the configuration (belay.qemu.machine) now specifies %s,"
                            .formatted(runningMachine, machineOption));
        }
        var runningCpu = optionValue(commandLine, "-cpu");
        return runningCpu.equals(cpuOption.isBlank() ? "" : cpuOption)
                ? Optional.empty()
                : Optional.of(
                        "CPU model '%s' but belay.qemu.cpu is now '%s',"
                                .formatted(runningCpu, cpuOption));
    }

    private static String optionValue(List<String> commandLine, String name) {
        var index = commandLine.indexOf(name);
        return index < 0 || index + 1 >= commandLine.size() ? "" : commandLine.get(index + 1);
    }

    private static String queryVersion(PairQmp qmp) {
        var version = qmp.run("query-version").path("qemu");
        return version.path("major").asInt(0)
                + "."
                + version.path("minor").asInt(0)
                + "."
                + version.path("micro").asInt(0);
    }
}

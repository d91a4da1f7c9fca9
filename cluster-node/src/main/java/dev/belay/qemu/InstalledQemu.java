package dev.belay.qemu;

import dev.belay.decision.Qemu;
import dev.belay.decision.QemuVersions;
import dev.belay.model.Firmware;
import dev.belay.model.PairPurpose;
import dev.belay.model.RunRight;
import dev.belay.model.VmSpec;
import dev.belay.os.TimeMark;
import dev.belay.qemu.host.Boot;
import dev.belay.qemu.host.QemuBuild;
import dev.belay.qemu.pair.PairQmp;
import dev.belay.qemu.replica.GuestCpu;
import dev.belay.qemu.replica.QemuCommand;
import dev.belay.qemu.replica.Remains;
import dev.belay.qemu.replica.Replica;
import dev.belay.replica.HypervisorException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.IntSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Which QEMU this server has; looked at again when its file was replaced. Thread-safe. */
final class InstalledQemu {
    private static final Logger log = LoggerFactory.getLogger(InstalledQemu.class);
    private static final String ACCEL = ",accel=[^,]*";
    private static final Duration FIRST_RETRY = Duration.ofSeconds(10);
    private static final Duration LONGEST_RETRY = Duration.ofMinutes(5);

    /** Older nodes compare the CPU's text as a whole, and report only its model. */
    private static final int CPU_DETAILS_SINCE = 3;

    /** Older nodes cannot parse a text with flags. */
    private static final int CPU_FLAGS_SINCE = 4;

    /**
     * @param unproven why lockstep is unavailable at the moment
     */
    private record Seen(
            Installation.Platform platform,
            String version,
            String machine,
            GuestCpu cpu,
            Supplier<Optional<String>> unproven) {}

    /** When to probe a build again that has failed. Any other build is probed at once. */
    private record Retry(QemuBuild build, Duration delay, TimeMark failedAt) {
        boolean postpones(QemuBuild installed) {
            return build.equals(installed) && !failedAt.isOlderThan(delay);
        }

        Duration nextDelay() {
            return Collections.min(List.of(delay.multipliedBy(2), LONGEST_RETRY));
        }
    }

    private final IntSupplier clusterVersion;
    private final QemuFolders folders;
    private final AtomicBoolean looking = new AtomicBoolean();

    /** Of lockstep with the type of machine that UEFI needs, which few clusters have. */
    private final Map<Installation.Platform, LockstepProof> uefi = new ConcurrentHashMap<>();

    private volatile @Nullable Seen seen;
    private volatile Optional<Retry> retry = Optional.empty();

    /** Why the newest look failed. */
    private volatile Optional<String> failure = Optional.empty();

    InstalledQemu(QemuFolders folders, IntSupplier clusterVersion) {
        this.clusterVersion = clusterVersion;
        this.folders = folders;
    }

    /** Quick; what is not known yet is found out meanwhile. */
    Optional<Qemu> now() {
        var installation = folders.forNew();
        var system = installation.settings().system();
        var build = QemuBuild.of(system);
        var known = seen;
        if (known != null
                && build.map(installation::platform).equals(Optional.of(known.platform()))) {
            return Optional.of(report(known, known.unproven().get()));
        }
        build.filter(there -> retry.filter(last -> last.postpones(there)).isEmpty())
                .filter(_ -> looking.compareAndSet(false, true))
                .ifPresent(there ->
                        Thread.ofVirtual()
                                .name("installed-qemu")
                                .start(() -> look(installation, there)));
        // Whoever believes in the one that was seen hears that it is there no more.
        var gone = build.isEmpty() ? Optional.of("cannot find " + system) : failure;
        return known == null
                ? Optional.empty()
                : gone.map(why ->
                        report(
                                known,
                                Optional.of(
                                        "QEMU %s is no longer available: %s"
                                                .formatted(known.version(), why))));
    }

    private Qemu report(Seen known, Optional<String> unproven) {
        var cpu = known.cpu().identity();
        if (clusterVersion.getAsInt() < CPU_FLAGS_SINCE) {
            cpu = cpu.withCapabilities(List.of(), false);
        }
        return new Qemu(
                known.version(),
                known.machine(),
                known.cpu().accelerator(),
                clusterVersion.getAsInt() < CPU_DETAILS_SINCE ? cpu.model() : cpu.text(),
                unproven);
    }

    private void look(Installation installation, QemuBuild build) {
        var settings = installation.settings();
        try {
            var version = installation.version();
            var machine = installation.machineType(Firmware.BIOS);
            var platform = installation.platform(build);
            var cpu = installation.cpu();
            log.info(
                    "Guests run with accelerator {} and CPU model {}",
                    cpu.accelerator(),
                    cpu.identity().text());
            var broken = installation.kvmFailure().filter(_ -> cpu.accelerator().equals("kvm"));
            var proof = new LockstepProof(settings, build, version, machine, cpu);
            proof.seek();
            seen = new Seen(platform, version, machine, cpu, () -> broken.or(proof::unproven));
            failure = Optional.empty();
            retry = Optional.empty();
        } catch (RuntimeException e) {
            log.warn(
                    "Cannot identify {}, so lockstep is unavailable on this server: {}",
                    settings.system(),
                    e.getMessage());
            failure = Optional.of(String.valueOf(e.getMessage()));
            var delay = retry.filter(last -> last.build().equals(build)).map(Retry::nextDelay);
            retry = Optional.of(new Retry(build, delay.orElse(FIRST_RETRY), TimeMark.now()));
        } finally {
            looking.set(false);
        }
    }

    /**
     * Tells why a VM like this may not run in lockstep here, beside what {@link #now} tells the
     * cluster. It is tried out when the first VM is seen that needs it. Blocks for a moment.
     */
    Optional<String> unproven(VmSpec spec) {
        if (spec.firmware() != Firmware.UEFI) {
            return Optional.empty();
        }
        var installation = folders.forNew();
        return QemuBuild.of(installation.settings().system())
                .flatMap(build ->
                        uefi.computeIfAbsent(
                                        installation.platform(build),
                                        _ -> seek(installation, build))
                                .unproven())
                .map("With UEFI, "::concat);
    }

    private static LockstepProof seek(Installation installation, QemuBuild build) {
        var settings = installation.settings();
        var proof =
                new LockstepProof(
                        settings,
                        build,
                        installation.version(),
                        installation.machineType(Firmware.UEFI),
                        installation.cpu(),
                        Boot.kernel(),
                        () ->
                                new TrialPair(
                                        settings.withAccel(installation.cpu().accelerator()),
                                        Installation.machine(settings.machine(), Firmware.UEFI)),
                        LockstepProof.LIMIT);
        proof.seek();
        return proof;
    }

    /**
     * Its server may have got another QEMU or other settings since the guest started; a second one
     * has the new.
     */
    void refuseUnlike(Replica replica, RunRight secondary, PairPurpose purpose) {
        var then =
                purpose == PairPurpose.MIGRATION
                        ? "so it cannot be live-migrated. Stop and start the VM instead."
                        : "so its secondary would not match. Stop and start the VM to restore lockstep.";
        var spec = replica.manifest().spec();
        var waits = folders.counterpart(secondary, spec.firmware());
        var settings = folders.forNew().settings();
        var runs = version(new PairQmp(replica.right(), replica::qmp));
        var cpu = QemuCommand.cpu(settings, spec);
        boolean isCompatible =
                purpose == PairPurpose.MIGRATION
                        ? QemuVersions.canMigrate(runs, waits.version(), cpu)
                        : runs.equals(waits.version());
        if (!isCompatible) {
            throw new HypervisorException(
                    "%s is still running on QEMU %s but the other server has %s, %s"
                            .formatted(replica.right().vm(), runs, waits.version(), then),
                    false);
        }
        folders.forNew()
                .refuseOtherAccelerator(
                        replica.right(), new PairQmp(replica.right(), replica::qmp));
        var pid = replica.manifest().qemu().orElseThrow().program().pid();
        var line = Remains.arguments(Path.of("/proc/" + pid));
        if (line.isEmpty()) {
            throw new HypervisorException(
                    "%s is not running on this server: process %d has exited"
                            .formatted(replica.right(), pid),
                    false);
        }
        otherMachine(line, QemuCommand.machine(settings, waits.machine(), spec), cpu)
                .ifPresent(other -> {
                    throw new HypervisorException(
                            "%s is still running with %s %s"
                                    .formatted(replica.right().vm(), other, then),
                            false);
                });
    }

    /**
     * What a QEMU that was adopted shows its guest, when another one would start with something
     * else.
     */
    static Optional<String> otherMachine(List<String> line, String machine, String cpu) {
        var ownMachine = option(line, "-machine");
        // The accelerator in use is compared separately.
        if (!ownMachine.replaceFirst(ACCEL, "").equals(machine.replaceFirst(ACCEL, ""))) {
            return Optional.of(
                    "machine type %s but the configuration (belay.qemu.machine) now specifies %s,"
                            .formatted(ownMachine, machine));
        }
        var ownCpu = option(line, "-cpu");
        return ownCpu.equals(cpu.isBlank() ? "" : cpu)
                ? Optional.empty()
                : Optional.of(
                        "CPU model '%s' but belay.qemu.cpu is now '%s',".formatted(ownCpu, cpu));
    }

    /** Empty when it is not there. */
    private static String option(List<String> line, String name) {
        var at = line.indexOf(name);
        return at < 0 || at + 1 >= line.size() ? "" : line.get(at + 1);
    }

    private static String version(PairQmp qmp) {
        var told = qmp.run("query-version").path("qemu");
        return told.path("major").asInt()
                + "."
                + told.path("minor").asInt()
                + "."
                + told.path("micro").asInt();
    }
}

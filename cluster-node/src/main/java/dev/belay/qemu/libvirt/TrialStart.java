package dev.belay.qemu.libvirt;

import dev.belay.model.spec.AdoptedDomain;
import dev.belay.model.spec.VmSpec;
import dev.belay.os.DurableFile;
import dev.belay.os.Sha256;
import dev.belay.os.TimeMark;
import dev.belay.qemu.network.Taps;
import dev.belay.replica.HypervisorException;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import java.util.stream.IntStream;

/**
 * Verifies that libvirt can start an adopted VM (a libvirt domain that Belay controls) on this
 * server, and that libvirt runs {@link LibvirtHook} before the start. The trial VM has no real
 * disks or network and stays paused. The result is kept until the server reboots. All methods
 * block.
 */
public final class TrialStart {
    private static final String FAILURE_PREFIX = "The trial start failed. ";
    private static final Path RESULTS_DIR = Path.of("/run/belay-libvirt");
    private static final Duration RELOAD_TIMEOUT = Duration.ofSeconds(5);

    /** Starts a TPM emulator with blank state, listening on a socket. */
    public interface TpmLauncher {
        Closeable listen(VmSpec spec, Path socket) throws IOException;
    }

    private TrialStart() {}

    /**
     * Returns the last trial's error message, or {@code ""} if that trial passed. Returns an empty
     * Optional if the domain's current XML definition has not been tried.
     */
    public static Optional<String> lastResult(AdoptedDomain adoptedDomain) {
        var hash = Sha256.hex(adoptedDomain.definition());
        return Optional.of(Virsh.readOrEmpty(resultFile(adoptedDomain.uuid())))
                .filter(text -> text.startsWith(hash))
                .map(text -> text.substring(hash.length()));
    }

    /**
     * Returns the error message of the domain's last trial, even if the definition has changed
     * since then.
     */
    public static Optional<String> lastFailure(String uuid) {
        return Optional.of(Virsh.readOrEmpty(resultFile(uuid)).replaceFirst("^[0-9a-f]{64}", ""))
                .filter(text -> !text.isEmpty());
    }

    static void recordResult(AdoptedDomain adoptedDomain, String error) throws IOException {
        DurableFile.write(
                resultFile(adoptedDomain.uuid()), Sha256.hex(adoptedDomain.definition()) + error);
    }

    static void deleteResult(String uuid) throws IOException {
        Files.deleteIfExists(resultFile(uuid));
    }

    private static Path resultFile(String uuid) {
        return RESULTS_DIR.resolve(uuid + ".trial");
    }

    /**
     * Runs the trial and throws if it fails. The domain must have a {@link DomainClaim} and be
     * defined in libvirt. The VM must not be running on this server.
     */
    public static void run(LockedDomain domain, VmSpec spec, TpmLauncher tpmLauncher)
            throws IOException {
        if (startAndCheckHook(domain, spec, tpmLauncher)) {
            return;
        }
        LibvirtHook.reloadLibvirt();
        for (var reloadedAt = TimeMark.now(); !startAndCheckHook(domain, spec, tpmLauncher); ) {
            if (reloadedAt.isOlderThan(RELOAD_TIMEOUT)) {
                throw new HypervisorException(
                        "libvirt does not run Belay's hook. Restart it: systemctl restart libvirtd (or virtqemud).",
                        true);
            }
        }
    }

    private static String remedy(String error) {
        if (error.contains("is not whitelisted") || error.contains("Unknown driver")) {
            return " libvirt's QEMU lacks a block driver that Belay needs. Run the VM on Belay's own QEMU instead: belay vm import.";
        }
        return error.contains("Permission denied")
                ? " Check the kernel log for AppArmor or SELinux denials."
                : "";
    }

    /**
     * Starts the domain once, and returns whether libvirt ran the hook. The hook requires a ticket
     * file and deletes it, so a missing ticket shows that it ran.
     */
    private static boolean startAndCheckHook(
            LockedDomain domain, VmSpec spec, TpmLauncher tpmLauncher) throws IOException {
        var adoptedDomain = spec.adopted().orElseThrow();
        var directory = StartDirectory.withRandomName();
        var definition = new StartDefinition(spec, directory).asTrial();
        var taps =
                IntStream.range(0, spec.nics().size())
                        .mapToObj(i -> "blytry" + adoptedDomain.uuid().substring(0, 8) + i)
                        .toList();
        try {
            if (spec.runsOnXen()) {
                // A real Xen start would allocate all guest memory and read the kernel from the
                // disk. To avoid that, omit the ticket and test only that the hook refuses the
                // start.
                domain.createPaused(spec, definition.withoutElements("devices"), directory);
                return false;
            }
            directory.create(spec.disks().size());
            Taps.create(taps);
            try (var disks = new TrialDisks();
                    Closeable _ =
                            spec.hardware().hasTpm()
                                    ? tpmLauncher.listen(spec, directory.tpmSocket())
                                    : () -> {}) {
                // The trial must not take huge pages that a real start may need.
                domain.createPaused(
                        spec,
                        definition
                                .withoutElements("memoryBacking")
                                .forQemu(taps, disks.qemuArguments(spec, !domain.isAdopted())),
                        directory);
            }
            return Files.notExists(directory.ticketFile());
        } catch (HypervisorException e) {
            var error = String.valueOf(e.getMessage());
            if (spec.runsOnXen() && error.contains(LibvirtHook.REFUSAL_MESSAGE)) {
                return true;
            }
            throw new HypervisorException(FAILURE_PREFIX + error + remedy(error), true);
        } finally {
            // Clear the interrupt flag so that the cleanup also runs after a cancellation.
            boolean interrupted = Thread.interrupted();
            directory.remove();
            Taps.delete(taps);
            Virsh.local().destroyIfStartedByBelay(adoptedDomain.domainName(), adoptedDomain.uuid());
            if (interrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }
}

package dev.belay.qemu;

import dev.belay.os.Sha256;
import dev.belay.qemu.host.HostBoot;
import dev.belay.qemu.host.KvmCheck;
import dev.belay.qemu.host.QemuBuild;
import dev.belay.qemu.host.QemuSettings;
import java.io.IOException;
import java.nio.file.Files;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Chooses between KVM and emulation. QEMU uses KVM whenever it can open the device, even if KVM
 * cannot run guests. This class detects that case and falls back to emulation, if the settings
 * allow emulation. Thread-safe.
 */
final class AcceleratorSelector {
    private static final Logger log = LoggerFactory.getLogger(AcceleratorSelector.class);

    private final QemuSettings settings;
    private final Map<QemuBuild, Optional<String>> kvmFailureByBuild = new ConcurrentHashMap<>();

    AcceleratorSelector(QemuSettings settings) {
        this.settings = settings;
    }

    /** Returns the settings with the accelerator to use. Blocks while KVM is being tested. */
    QemuSettings effectiveSettings(QemuBuild build) {
        return isEmulationAllowed() && kvmFailure(build).isPresent()
                ? settings.withAccel("tcg")
                : settings;
    }

    /**
     * Returns the test failure that proves KVM to be broken, if any. KVM is tested only if it is
     * configured and can be opened. Blocks while KVM is being tested.
     */
    Optional<String> kvmFailure(QemuBuild build) {
        return settings.prefersKvm() && KvmCheck.canOpenDevice()
                ? kvmFailureByBuild.computeIfAbsent(build, this::testKvm)
                : Optional.empty();
    }

    private boolean isEmulationAllowed() {
        return settings.accel().contains("tcg");
    }

    /**
     * Boots a test guest, and returns a failure only if that failure proves that KVM is broken. A
     * success is cached on disk until the server reboots, so that a restarted node need not repeat
     * the test before starting VMs.
     */
    private Optional<String> testKvm(QemuBuild build) {
        var check = KvmCheck.of(settings.qemuBinary());
        if (check.isEmpty()) {
            log.info("Using KVM without testing it, because the test guest is not installed");
            return Optional.empty();
        }
        try {
            var successMarker =
                    settings.runDir()
                            .resolve(
                                    "kvm-works-"
                                            + Sha256.hex(HostBoot.currentId() + build)
                                                    .substring(0, 12));
            if (Files.exists(successMarker)) {
                return Optional.empty();
            }
            var failure = check.get().bootAndFindFailure();
            if (failure.isPresent() && !failure.get().provesKvmIsBroken()) {
                log.error(
                        "{}. The server may be overloaded, so VMs use KVM anyway. See belay doctor",
                        failure.get().reason());
                return Optional.empty();
            }
            if (failure.isPresent()) {
                log.error(
                        "{}. {}. See belay doctor",
                        failure.get().reason(),
                        isEmulationAllowed()
                                ? "VMs run under emulation, which is many times slower"
                                : "VMs will probably hang");
                return failure.map(KvmCheck.Failure::reason);
            }
            Files.createDirectories(settings.runDir());
            Files.writeString(successMarker, "");
        } catch (IOException e) {
            log.warn("Could not record the result of the KVM test", e);
        }
        return Optional.empty();
    }
}

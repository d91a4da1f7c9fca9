package dev.belay.node;

import dev.belay.qemu.host.KvmCheck;
import dev.belay.qemu.host.QemuSettings;
import java.nio.file.Files;
import java.util.Optional;

/** Tests whether KVM works on this machine. The test needs no node configuration. */
public final class LocalKvm {
    private LocalKvm() {}

    /** Boots a test guest with KVM and returns the reason for any failure. This method blocks. */
    public static Optional<String> findFailure() {
        if (!KvmCheck.canOpenDevice()) {
            return Optional.of(
                    Files.exists(KvmCheck.DEVICE)
                            ? "/dev/kvm cannot be opened"
                            : "/dev/kvm is missing");
        }
        var qemu =
                QemuSettings.findProgram(
                        System.getenv().getOrDefault("BELAY_QEMU", ""), "qemu-system-x86_64");
        return KvmCheck.of(qemu)
                .map(check -> check.bootAndFindFailure().map(KvmCheck.Failure::reason))
                .orElse(Optional.of("QEMU or the test guest is missing"));
    }
}

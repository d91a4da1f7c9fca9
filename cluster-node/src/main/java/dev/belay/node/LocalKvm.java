package dev.belay.node;

import dev.belay.qemu.host.KvmCheck;
import dev.belay.qemu.host.QemuSettings;
import java.nio.file.Files;
import java.util.Optional;

/** This machine's KVM, for callers that start nodes and have no node configuration yet. */
public final class LocalKvm {
    private LocalKvm() {}

    /** Returns why it cannot run the test guest with the launcher's QEMU, as a clause. Blocks. */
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
                .map(KvmCheck::findFailure)
                .orElse(Optional.of("QEMU or the test guest is missing"));
    }
}

package dev.belay.node;

import dev.belay.qemu.host.KvmCheck;
import dev.belay.qemu.host.QemuSettings;
import java.nio.file.Files;
import java.util.Optional;

/** This machine's KVM, for callers that start nodes and have no node configuration yet. */
public final class LocalKvm {
    private LocalKvm() {}

    /** Returns why it cannot run the test guest with the launcher's QEMU, as a clause. Blocks. */
    public static Optional<String> failure() {
        if (!KvmCheck.deviceOpens()) {
            return Optional.of(
                    Files.exists(KvmCheck.DEVICE)
                            ? "/dev/kvm cannot be opened"
                            : "/dev/kvm is missing");
        }
        var qemu =
                QemuSettings.program(
                        System.getenv().getOrDefault("BELAY_QEMU", ""), "qemu-system-x86_64");
        return KvmCheck.with(qemu)
                .map(KvmCheck::failure)
                .orElse(Optional.of("QEMU or the test guest is missing"));
    }
}

package dev.belay.qemu.host;

import dev.belay.model.spec.Firmware;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;

/**
 * Locates the UEFI firmware files of Debian's {@code ovmf} package. Files bundled with QEMU take
 * precedence over those installed on this server.
 */
public record UefiFiles(Path qemuBinary) {
    private static final String OVMF_DIR = "usr/share/OVMF";

    /**
     * Returns the path of the firmware image, or empty for the BIOS, which QEMU provides itself.
     */
    public Optional<Path> firmwareImage(Firmware firmware) {
        return switch (firmware) {
            case BIOS -> Optional.empty();
            case UEFI -> Optional.of(find("OVMF_CODE_4M.fd"));
            case UEFI_SECURE -> Optional.of(find("OVMF_CODE_4M.secboot.fd"));
        };
    }

    /**
     * Returns the file of UEFI variables with which a new Secure Boot VM starts. These variables
     * enable Secure Boot and include Microsoft's keys.
     */
    public Path secureBootVariablesTemplate() {
        return find("OVMF_VARS_4M.ms.fd");
    }

    private Path find(String name) {
        var bundled = qemuBinary.resolveSibling("..").resolve(OVMF_DIR).resolve(name).normalize();
        return Files.exists(bundled) ? bundled : Path.of("/", OVMF_DIR, name);
    }
}

package dev.belay.qemu.host;

import dev.belay.model.Firmware;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;

/**
 * The files of Debian's package {@code ovmf}: those that came with a QEMU, or else those that are
 * installed on this server.
 *
 * @param qemu {@code qemu-system-x86_64}
 */
public record UefiFiles(Path qemu) {
    private static final String OVMF_DIR = "usr/share/OVMF";

    /** Empty: QEMU has that firmware itself. */
    public Optional<Path> firmwareImage(Firmware firmware) {
        return switch (firmware) {
            case BIOS -> Optional.empty();
            case UEFI -> Optional.of(find("OVMF_CODE_4M.fd"));
            case UEFI_SECURE -> Optional.of(find("OVMF_CODE_4M.secboot.fd"));
        };
    }

    /** The variables of a new VM with Secure Boot: it is on, and trusts Microsoft's keys. */
    public Path initialVariables() {
        return find("OVMF_VARS_4M.ms.fd");
    }

    private Path find(String name) {
        var bundled = qemu.resolveSibling("..").resolve(OVMF_DIR).resolve(name).normalize();
        return Files.exists(bundled) ? bundled : Path.of("/", OVMF_DIR, name);
    }
}

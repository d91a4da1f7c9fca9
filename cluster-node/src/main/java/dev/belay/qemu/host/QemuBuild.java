package dev.belay.qemu.host;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.Optional;

/**
 * Identifies an installed QEMU executable. A change in size or modification time shows that the
 * executable was replaced.
 */
public record QemuBuild(Path program, long size, long modifiedMillis) {

    /** Returns empty if the file's attributes cannot be read. */
    public static Optional<QemuBuild> of(Path program) {
        try {
            var realPath = program.toRealPath();
            var attributes = Files.readAttributes(realPath, BasicFileAttributes.class);
            return Optional.of(
                    new QemuBuild(
                            realPath, attributes.size(), attributes.lastModifiedTime().toMillis()));
        } catch (IOException e) {
            return Optional.empty();
        }
    }

    /**
     * This text is hashed into the names of stored self-test results, so it must not change when
     * the record or its components are renamed.
     */
    @Override
    public String toString() {
        return "QemuBuild[program=%s, size=%s, modifiedMillis=%s]"
                .formatted(program, size, modifiedMillis);
    }
}

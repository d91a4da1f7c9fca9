package dev.belay.qemu;

import dev.belay.os.Tool;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFileAttributes;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/** Says why this node cannot read a file that a specification names, and what to do. */
final class FileTrouble {
    private static final List<Path> OF_A_PROCESS =
            List.of(Path.of("/proc"), Path.of("/dev/fd"), Path.of("/dev/stdin"));

    /** The bits of a file's mode that tell its kind, and those of a disk. */
    private static final int KIND = 0xF000;

    private static final int DISK = 0x6000;

    private FileTrouble() {}

    /**
     * @param what the file is, with an article
     * @return empty: it can be read
     */
    static Optional<String> of(String what, Path file) {
        var shown = what + " " + Tool.word(file.toString());
        if (OF_A_PROCESS.stream().anyMatch(file.normalize()::startsWith)) {
            return Optional.of(
                    shown
                            + " is a per-process path that the node cannot use. Save the data to a regular file and specify that file.");
        }
        if (!Files.exists(file)) {
            return Optional.of(shown + missing(file));
        }
        if (Files.isDirectory(file)) {
            return Optional.of(shown + " is a directory. Specify a file.");
        }
        if (!Files.isRegularFile(file) && !isDisk(file)) {
            return Optional.of(
                    shown
                            + " is a pipe or other special file. Save its contents to a regular file.");
        }
        return Files.isReadable(file)
                ? Optional.empty()
                : Optional.of(
                        "%s is not readable by this node: it is owned by %s. Grant read access: chmod a+r %s. In a container, you can add the DAC_OVERRIDE capability instead."
                                .formatted(shown, owner(file), Tool.word(file.toString())));
    }

    private static boolean isDisk(Path file) {
        try {
            return ((Integer) Files.getAttribute(file, "unix:mode") & KIND) == DISK;
        } catch (IOException e) {
            return false;
        }
    }

    private static String missing(Path file) {
        var closed =
                Stream.iterate(file.getParent(), folder -> folder != null, Path::getParent)
                        .filter(Files::isDirectory)
                        .findFirst()
                        .filter(folder -> !Files.isExecutable(folder));
        if (closed.isPresent()) {
            return " is not accessible to this node: %s is owned by %s. Grant access: chmod a+x %s"
                    .formatted(
                            closed.get(), owner(closed.get()), Tool.word(closed.get().toString()));
        }
        if (Files.exists(file, LinkOption.NOFOLLOW_LINKS)) {
            return " is a symlink to %s, which does not exist on this server."
                    .formatted(target(file));
        }
        var name = file.toString();
        return !name.strip().equals(name) && Files.exists(Path.of(name.strip()))
                ? " does not exist on this server. Remove the trailing space from the path."
                : " does not exist on this server.";
    }

    private static String target(Path link) {
        try {
            return Files.readSymbolicLink(link).toString();
        } catch (IOException e) {
            return "an unknown target";
        }
    }

    private static String owner(Path file) {
        try {
            var known = Files.readAttributes(file, PosixFileAttributes.class);
            return "user %s with mode %s"
                    .formatted(
                            known.owner().getName(),
                            PosixFilePermissions.toString(known.permissions()));
        } catch (IOException e) {
            return "another user";
        }
    }
}

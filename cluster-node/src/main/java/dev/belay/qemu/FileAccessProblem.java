package dev.belay.qemu;

import dev.belay.os.Tool;
import dev.belay.qemu.storage.BlockDevices;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFileAttributes;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/** Explains why this node cannot read a user-specified file, and suggests a fix. */
final class FileAccessProblem {
    private static final List<Path> PER_PROCESS_PATHS =
            List.of(Path.of("/proc"), Path.of("/dev/fd"), Path.of("/dev/stdin"));

    private FileAccessProblem() {}

    /**
     * Returns the problem, or empty if the file is readable.
     *
     * @param fileLabel the opening words of the message, such as "The file"
     */
    static Optional<String> of(String fileLabel, Path file) {
        var subject = fileLabel + " " + Tool.shellQuote(file.toString());
        if (PER_PROCESS_PATHS.stream().anyMatch(file.normalize()::startsWith)) {
            return Optional.of(
                    subject
                            + " is a per-process path that the node cannot use. Save the data to a regular file and specify that file.");
        }
        if (!Files.exists(file)) {
            return Optional.of(subject + explainMissing(file));
        }
        if (Files.isDirectory(file)) {
            return Optional.of(subject + " is a directory. Specify a file.");
        }
        if (!Files.isRegularFile(file) && !BlockDevices.isBlockDevice(file)) {
            return Optional.of(
                    subject
                            + " is a pipe or other special file. Save its contents to a regular file.");
        }
        return Files.isReadable(file)
                ? Optional.empty()
                : Optional.of(
                        "%s is not readable by this node: it is owned by %s. Grant read access: chmod a+r %s. In a container, you can add the DAC_OVERRIDE capability instead."
                                .formatted(
                                        subject,
                                        describeOwner(file),
                                        Tool.shellQuote(file.toString())));
    }

    private static String explainMissing(Path file) {
        var inaccessibleAncestor =
                Stream.iterate(file.getParent(), directory -> directory != null, Path::getParent)
                        .filter(Files::isDirectory)
                        .findFirst()
                        .filter(directory -> !Files.isExecutable(directory));
        if (inaccessibleAncestor.isPresent()) {
            return " is not accessible to this node: %s is owned by %s. Grant access: chmod a+x %s"
                    .formatted(
                            inaccessibleAncestor.get(),
                            describeOwner(inaccessibleAncestor.get()),
                            Tool.shellQuote(inaccessibleAncestor.get().toString()));
        }
        if (Files.exists(file, LinkOption.NOFOLLOW_LINKS)) {
            return " is a symlink to %s, which does not exist on this server."
                    .formatted(linkTarget(file));
        }
        var pathText = file.toString();
        return !pathText.strip().equals(pathText) && Files.exists(Path.of(pathText.strip()))
                ? " does not exist on this server. Remove the trailing space from the path."
                : " does not exist on this server.";
    }

    private static String linkTarget(Path link) {
        try {
            return Files.readSymbolicLink(link).toString();
        } catch (IOException e) {
            return "an unknown target";
        }
    }

    private static String describeOwner(Path file) {
        try {
            var attributes = Files.readAttributes(file, PosixFileAttributes.class);
            return "user %s with mode %s"
                    .formatted(
                            attributes.owner().getName(),
                            PosixFilePermissions.toString(attributes.permissions()));
        } catch (IOException e) {
            return "another user";
        }
    }
}

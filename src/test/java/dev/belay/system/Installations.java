package dev.belay.system;

import dev.belay.chaos.InstalledCommand;
import dev.belay.lab.Lab;
import dev.belay.lab.LabOptions;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/** Gives each node of a lab its own installation of the last release, and of this build. */
record Installations(Path directory) {
    /** Returns the options for a lab that runs the last release. */
    LabOptions install(LabOptions options) {
        try {
            Script.run(
                    "env",
                    "JAVA_HOME=" + System.getProperty("java.home"),
                    "resources/installations.sh",
                    directory.toString(),
                    "alpha",
                    "bravo",
                    "witness");
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return options.withNodeCommand(List.of(directory.resolve("node").toString()));
    }

    /** Returns the link to the version in which the node starts. */
    Path currentLink(String node) {
        return directory.resolve(node).resolve("current");
    }

    /** Selects "newest" or "previous" without asking {@code belay update}. */
    void select(String node, String link) throws IOException {
        Files.delete(currentLink(node));
        Files.createSymbolicLink(
                currentLink(node), Files.readSymbolicLink(directory.resolve(node).resolve(link)));
    }

    /** Returns a command line that runs {@code belay} like an operator who is on the node. */
    String[] belay(Lab lab, String node, List<String> args) {
        return InstalledCommand.belay(directory, lab, node, args).toArray(String[]::new);
    }
}

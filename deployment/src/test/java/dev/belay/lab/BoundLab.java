package dev.belay.lab;

import java.nio.file.Path;
import java.util.List;

/**
 * A helper program for testing the cleanup of abandoned labs. It starts a {@link Lab} that is bound
 * to its process, and sleeps until the test kills the process.
 */
final class BoundLab {
    private BoundLab() {}

    /**
     * Expects these arguments: the parent directory of the lab, the lab name, and the command that
     * starts a node.
     */
    public static void main(String[] args) {
        var lab =
                Lab.up(
                        LabOptions.of(args[1], 2, 1)
                                .withHome(Path.of(args[0]))
                                .withNodeCommand(List.of(args).subList(2, args.length))
                                .boundToThisProcess());
        System.out.println("up: " + lab.name());
        Shell.sleep(Long.MAX_VALUE);
    }
}

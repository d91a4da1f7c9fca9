package dev.belay.lab;

import java.nio.file.Path;
import java.util.List;

/** Brings up a lab that belongs to this process, and sits there to be killed. */
final class BoundLab {
    private BoundLab() {}

    /** Words: home, name, then the command of a node. */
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

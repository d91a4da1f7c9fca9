package dev.belay.chaos;

import dev.belay.chaos.TargetCluster.Action;
import dev.belay.lab.LabException;
import java.io.IOException;
import java.util.ArrayList;

/** Keeps every processor of this machine busy. */
final class CpuLoad {
    /** Ensures that the busy loops end even if the chaos run crashes. */
    private static final String MAX_SECONDS = "60";

    private CpuLoad() {}

    /** Starts the load, and returns an action that stops it. */
    static Action start() {
        var processes = new ArrayList<Process>();
        try {
            for (int i = Runtime.getRuntime().availableProcessors(); i > 0; i--) {
                processes.add(
                        new ProcessBuilder(
                                        "timeout", MAX_SECONDS, "sh", "-c", "while :; do :; done")
                                .start());
            }
        } catch (IOException e) {
            processes.forEach(Process::destroy);
            throw new LabException("cannot generate CPU load", e);
        }
        // {@code timeout} forwards SIGTERM to the busy loop.
        return () -> processes.forEach(Process::destroy);
    }
}

package dev.belay.chaos;

import dev.belay.chaos.TestedCluster.Mending;
import dev.belay.lab.LabException;
import java.io.IOException;
import java.util.ArrayList;

/** Keeps every processor of this machine busy. */
final class Load {
    /** The load ends by itself after this time, should nobody be left to end it. */
    private static final String MOST_SECONDS = "60";

    private Load() {}

    static Mending begin() {
        var programs = new ArrayList<Process>();
        try {
            for (int one = Runtime.getRuntime().availableProcessors(); one > 0; one--) {
                programs.add(
                        new ProcessBuilder(
                                        "timeout", MOST_SECONDS, "sh", "-c", "while :; do :; done")
                                .start());
            }
        } catch (IOException e) {
            programs.forEach(Process::destroy);
            throw new LabException("cannot generate CPU load", e);
        }
        // The program passes the signal on to what it runs.
        return () -> programs.forEach(Process::destroy);
    }
}

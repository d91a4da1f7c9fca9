package dev.belay.lab;

import java.io.PrintStream;
import java.util.Locale;

/** Prints progress lines, each prefixed with the seconds since the command started. */
public final class TimedProgress implements LabOptions.ProgressListener {
    private final PrintStream out;
    private final long startNanos = System.nanoTime();

    public TimedProgress(PrintStream out) {
        this.out = out;
    }

    @Override
    public synchronized void report(String line) {
        out.printf(Locale.ROOT, "%6.1f s  %s%n", elapsedSeconds(), line);
        out.flush();
    }

    public double elapsedSeconds() {
        return (System.nanoTime() - startNanos) / 1e9;
    }
}

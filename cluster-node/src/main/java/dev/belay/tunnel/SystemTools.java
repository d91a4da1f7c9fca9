package dev.belay.tunnel;

import java.util.List;

/** Runs the system's own programs, {@code ip} say. Blocks, but never for long. */
@FunctionalInterface
public interface SystemTools {
    /**
     * What a program said, and whether it did what it should.
     *
     * @param output standard output and error together
     */
    record Result(boolean ok, String output) {}

    Result run(String input, List<String> command);
}

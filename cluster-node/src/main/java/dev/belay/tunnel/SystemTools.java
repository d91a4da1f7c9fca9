package dev.belay.tunnel;

import java.util.List;

/** Runs system commands such as {@code ip}. Calls block, with a short timeout. */
@FunctionalInterface
public interface SystemTools {
    /**
     * The outcome of a command.
     *
     * @param output standard output and standard error combined
     */
    record Result(boolean ok, String output) {}

    Result run(String input, List<String> command);
}

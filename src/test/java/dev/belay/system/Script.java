package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/** Commands of a checkout that tests run as people do. */
final class Script {
    private Script() {}

    /** The JDK that Belay fetches for a system with an old libc runs only where it lies. */
    static void assumeRelocatableJdk() {
        assumeThat(Path.of(System.getProperty("java.home"), "libc"))
                .as("packaging requires a system JDK 25")
                .doesNotExist();
    }

    /** Puts a script into a folder that is first on the PATH, in place of the real program. */
    static void installFake(Path directory, String program, String script) throws IOException {
        // Another process writes it: what this one starts beside that would keep it busy.
        var writer =
                new ProcessBuilder(
                                "sh",
                                "-c",
                                "cat >\"$0\" && chmod 755 \"$0\"",
                                directory.resolve(program).toString())
                        .redirectErrorStream(true)
                        .start();
        try (var input = writer.outputWriter()) {
            input.write(script);
        }
        assertThat(writer.onExit().join().exitValue()).isZero();
    }

    static ProcessBuilder builder(String... command) {
        var builder = new ProcessBuilder(command).redirectErrorStream(true);
        // The jars are there, and Maven is at work on them.
        builder.environment().put("BELAY_BUILT", "yes");
        return builder;
    }

    /**
     * Shows what it prints while it runs; fails when it does.
     *
     * @return what it printed, errors among it
     */
    static String run(String... command) throws IOException {
        var process = builder(command).start();
        List<String> lines = new ArrayList<>();
        try (var reader = process.inputReader()) {
            for (var line = reader.readLine(); line != null; line = reader.readLine()) {
                System.out.println(line);
                lines.add(line);
            }
        }
        var output = String.join("\n", lines);
        assertThat(process.onExit().join().exitValue()).as(output).isZero();
        return output;
    }
}

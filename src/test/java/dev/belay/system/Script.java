package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/** Runs the repository's scripts the way a user would. */
final class Script {
    private Script() {}

    /**
     * Skips the test if the JDK cannot be copied into a package. On systems with an old libc, Belay
     * downloads a JDK that runs only from its installation directory.
     */
    static void assumeRelocatableJdk() {
        assumeThat(Path.of(System.getProperty("java.home"), "libc"))
                .as("packaging requires a system JDK 25")
                .doesNotExist();
    }

    /**
     * Installs {@code script} as a fake {@code program}. The caller must put {@code directory}
     * first on the PATH.
     */
    static void installFakeProgram(Path directory, String program, String script)
            throws IOException {
        // A separate process writes the file. Otherwise, a process that this JVM starts
        // concurrently could inherit the open file and cause "Text file busy".
        var writer =
                new ProcessBuilder(
                                "sh",
                                "-c",
                                "cat >\"$0\" && chmod 755 \"$0\"",
                                directory.resolve(program).toString())
                        .redirectErrorStream(true)
                        .start();
        try (var stdin = writer.outputWriter()) {
            stdin.write(script);
        }
        assertThat(writer.onExit().join().exitValue()).isZero();
    }

    static ProcessBuilder processBuilder(String... command) {
        var builder = new ProcessBuilder(command).redirectErrorStream(true);
        // Skip the build, because the jars already exist and the running Maven process is using
        // them.
        builder.environment().put("BELAY_BUILT", "yes");
        return builder;
    }

    /**
     * Runs a command, echoes its output, and asserts that it succeeds.
     *
     * @return the combined standard output and standard error
     */
    static String run(String... command) throws IOException {
        var process = processBuilder(command).start();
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

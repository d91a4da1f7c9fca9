package dev.belay.qemu;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.os.Tool;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;

/**
 * Creates executables that a test can run immediately.
 *
 * <p>A separate process writes each file, because Linux refuses to execute a file that is open for
 * writing (ETXTBSY). If this JVM wrote the file, a concurrently forked child could inherit the
 * descriptor and keep the file open.
 */
public final class TestProgram {
    private static final Duration TIMEOUT = Duration.ofSeconds(30);

    private TestProgram() {}

    /** Writes a script that all users may execute, and returns its path. */
    public static Path writeScript(Path file, String script) {
        run(script, "sh", "-c", "cat >\"$0\" && chmod 755 \"$0\"", file.toString());
        return file;
    }

    public static void copy(Path program, Path to) {
        run("", "cp", program.toString(), to.toString());
    }

    private static void run(String stdin, String... command) {
        var result = Tool.run(TIMEOUT, stdin, List.of(command));
        assertThat(result.isSuccess()).as(result.errorMessage()).isTrue();
    }
}

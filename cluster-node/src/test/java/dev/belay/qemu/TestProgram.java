package dev.belay.qemu;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.os.Tool;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;

/**
 * Programs that tests make, and run at once. Another process writes them: whatever this one starts
 * beside that would have the file open for a moment, and Linux runs none that somebody may write.
 */
public final class TestProgram {
    private static final Duration TIMEOUT = Duration.ofSeconds(30);

    private TestProgram() {}

    /**
     * @return the file, which anybody may run
     */
    public static Path write(Path file, String script) {
        run(script, "sh", "-c", "cat >\"$0\" && chmod 755 \"$0\"", file.toString());
        return file;
    }

    public static void copy(Path program, Path to) {
        run("", "cp", program.toString(), to.toString());
    }

    private static void run(String input, String... command) {
        var result = Tool.run(TIMEOUT, input, List.of(command));
        assertThat(result.isSuccess()).as(result.errorMessage()).isTrue();
    }
}

package dev.belay.link;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.os.Tool;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Compiles and runs {@code path-test.c}, which tests the link prober's choice of a path. */
@Tag("network")
class PathChoiceTest {
    private static final String SOURCES = "../deployment/links";

    @Test
    void passesItsTestProgram(@TempDir Path directory) {
        var program = directory.resolve("path-test").toString();
        run(
                "gcc",
                "-I",
                SOURCES,
                "-o",
                program,
                SOURCES + "/path.c",
                "src/test/resources/path-test.c");
        run(program);
    }

    private static void run(String... command) {
        var result = Tool.run(Duration.ofMinutes(1), List.of(command));
        assertThat(result.isSuccess()).as(result.errorMessage()).isTrue();
    }
}

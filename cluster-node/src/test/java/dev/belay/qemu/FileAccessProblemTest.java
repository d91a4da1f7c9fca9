package dev.belay.qemu;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import dev.belay.os.Tool;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class FileAccessProblemTest {
    @TempDir private Path directory;

    private Path image;

    @BeforeEach
    void createImage() throws IOException {
        image = Files.writeString(directory.resolve("web.qcow2"), "data");
    }

    private static String problemWith(Path file) {
        return FileAccessProblem.of("The image", file).orElse("no problem");
    }

    @Test
    void explainsWhyFileIsUnusable() throws IOException {
        assertThat(problemWith(image)).isEqualTo("no problem");
        assertThat(problemWith(directory)).contains("is a directory");
        assertThat(problemWith(directory.resolve("db.qcow2")))
                .endsWith("db.qcow2 does not exist on this server.");
        assertThat(problemWith(Path.of(image + " ")))
                .contains("web.qcow2 ' does not exist", "trailing space");
        var link = Files.createSymbolicLink(directory.resolve("link"), Path.of("/srv/none"));
        assertThat(problemWith(link)).contains("symlink to /srv/none");
    }

    /** Opening a pipe would block forever. Block devices are the only special files allowed. */
    @Test
    void rejectsSpecialFilesWithoutOpeningThem() {
        var pipe = directory.resolve("pipe");
        var result = Tool.run(Duration.ofSeconds(30), List.of("mkfifo", pipe.toString()));
        assertThat(result.isSuccess()).as(result.errorMessage()).isTrue();

        assertThat(problemWith(pipe)).contains("is a pipe");
        assertThat(problemWith(Path.of("/dev/null"))).contains("special file");
    }

    /**
     * A shell's process substitution produces a path under /dev/fd. In the node process, the same
     * path would refer to a different file.
     */
    @Test
    void rejectsPerProcessPaths() {
        assertThat(problemWith(Path.of("/dev/fd/0"))).contains("per-process path");
        assertThat(problemWith(Path.of("/proc/self/fd/0"))).contains("per-process path");
    }

    @Test
    void suggestsChmodForUnreadableFile() throws IOException {
        Files.setPosixFilePermissions(image, PosixFilePermissions.fromString("-w-------"));
        assumeThat(Files.isReadable(image)).as("file is readable (always true for root)").isFalse();

        assertThat(problemWith(image)).contains("mode -w-------", "chmod a+r " + image);
    }
}

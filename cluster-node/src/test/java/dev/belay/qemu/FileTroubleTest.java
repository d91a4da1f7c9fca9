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

/** What people hear of a file that a node cannot read. */
class FileTroubleTest {
    @TempDir private Path folder;

    private Path image;

    @BeforeEach
    void make() throws IOException {
        image = Files.writeString(folder.resolve("web.qcow2"), "some");
    }

    private static String told(Path file) {
        return FileTrouble.of("The image", file).orElse("nothing");
    }

    @Test
    void theCauseIsNamed() throws IOException {
        assertThat(told(image)).isEqualTo("nothing");
        assertThat(told(folder)).contains("is a directory");
        assertThat(told(folder.resolve("db.qcow2")))
                .endsWith("db.qcow2 does not exist on this server.");
        assertThat(told(Path.of(image + " ")))
                .contains("web.qcow2 ' does not exist", "trailing space");
        var link = Files.createSymbolicLink(folder.resolve("link"), Path.of("/srv/none"));
        assertThat(told(link)).contains("symlink to /srv/none");
    }

    /** Whoever opened a pipe would wait for ever; a disk is as good as a file. */
    @Test
    void whatIsNoFileIsNotOpened() {
        var pipe = folder.resolve("pipe");
        var made = Tool.run(Duration.ofSeconds(30), List.of("mkfifo", pipe.toString()));
        assertThat(made.ok()).as(made.complaint()).isTrue();

        assertThat(told(pipe)).contains("is a pipe");
        assertThat(told(Path.of("/dev/null"))).contains("special file");
    }

    /** A shell passes such a name for what a command writes. Here it is a file of the node. */
    @Test
    void aFileThatAnotherProgramHasOpenIsNotTakenForOneOfThisNode() {
        assertThat(told(Path.of("/dev/fd/0"))).contains("per-process path");
        assertThat(told(Path.of("/proc/self/fd/0"))).contains("per-process path");
    }

    @Test
    void aFileOfSomebodyElseComesWithTheRemedy() throws IOException {
        Files.setPosixFilePermissions(image, PosixFilePermissions.fromString("-w-------"));
        assumeThat(Files.isReadable(image)).as("root reads everything").isFalse();

        assertThat(told(image)).contains("mode -w-------", "chmod a+r " + image);
    }
}

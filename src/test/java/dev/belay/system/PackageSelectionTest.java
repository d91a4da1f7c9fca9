package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests which version the package's {@code postinst} selects for a node's next start. */
class PackageSelectionTest {
    @TempDir Path home;

    @ParameterizedTest
    @CsvSource({
        "4, 4, true, run/new",
        "4, , true, run/new",
        "4, 3, true, run/old",
        "4, 1, true, run/old",
        "3, , true, run/old",
        "3, 3, false, run/new"
    })
    void runningNodeKeepsItsVersionIfNewOneSkipsRelease(
            int oldClusterVersion,
            @Nullable Integer recordedVersion,
            boolean isRunning,
            String selected)
            throws IOException {
        var java = Files.createDirectories(home.resolve("run/old/java/bin")).resolve("java");
        Script.run("cp", "/bin/bash", java.toString());
        Files.writeString(home.resolve("run/old/speaks"), oldClusterVersion + "\n");
        Files.writeString(
                Files.createDirectories(home.resolve("run/new")).resolve("speaks"), "5\n");
        Files.writeString(Files.createDirectories(home.resolve("dist")).resolve("version"), "new");
        Files.createSymbolicLink(home.resolve("current"), Path.of("run/old"));
        if (recordedVersion != null) {
            Files.writeString(home.resolve("node-name"), "alpha");
            if (recordedVersion > 1) {
                Files.writeString(home.resolve("cluster-version"), recordedVersion + " 0.4.0");
            }
        }
        var script =
                Files.readString(Path.of("../../deployment/package/debian/postinst"))
                        .replace("home=/usr/lib/belay", "home='" + home + "'")
                        .replace("data=/var/lib/belay", "data='" + home + "'")
                        .replace("systemctl daemon-reload", "true");

        // The shell waits for input, and so stands in for the node.
        var node = new ProcessBuilder(isRunning ? java.toString() : "/bin/bash").start();
        try {
            Script.run("sh", "-c", script, "postinst", "configure", "old");
        } finally {
            node.destroyForcibly();
        }

        assertThat(Files.readSymbolicLink(home.resolve("current"))).hasToString(selected);
        assertThat(Files.readSymbolicLink(home.resolve("newest"))).hasToString("run/new");
    }
}

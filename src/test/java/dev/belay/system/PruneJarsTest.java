package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests {@code prune-jars.sh}, which deletes jars that are no longer on the class path. */
class PruneJarsTest {
    @TempDir Path buildDirectory;

    /**
     * Runs the script for a build whose current jars are {@code log-core-2.jar} and {@code
     * belay-2.jar}.
     */
    private String[] pruneAndListRemainingJars(List<String> initialJars) throws IOException {
        var lib = Files.createDirectory(buildDirectory.resolve("lib"));
        for (var jar : initialJars) {
            Files.createFile(lib.resolve(jar));
        }
        Files.createFile(buildDirectory.resolve("belay.aot"));
        Script.run(
                "../../deployment/setup/prune-jars.sh",
                lib.toString(),
                "/my classes:/repository/log-core-2.jar",
                "belay-2.jar");
        return lib.toFile().list();
    }

    @Test
    void deletesOutdatedJarsAndAotCache() throws IOException {
        assertThat(
                        pruneAndListRemainingJars(
                                List.of(
                                        "belay-1.jar",
                                        "log-core-1.jar",
                                        "log-core-2.jar",
                                        "core-2.jar")))
                .containsExactly("log-core-2.jar");
        assertThat(buildDirectory.resolve("belay.aot")).doesNotExist();
    }

    @Test
    void keepsAotCacheWhenClassPathIsUnchanged() throws IOException {
        assertThat(pruneAndListRemainingJars(List.of("belay-2.jar", "log-core-2.jar"))).hasSize(2);
        assertThat(buildDirectory.resolve("belay.aot")).exists();
    }
}

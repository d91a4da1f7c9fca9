package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests how {@code maven.sh} handles a failed or corrupt download. The script uses the installed
 * {@code mvn} to download the required Maven version. These tests replace {@code mvn} with a fake.
 */
class MavenSetupTest {
    @TempDir Path bin;
    @TempDir Path cache;

    private String buildWithFakeDownload(String downloadScript) throws IOException {
        Script.installFakeProgram(
                bin,
                "mvn",
                "#!/bin/sh\n[ \"$1\" != verify ] || exec echo built\n" + downloadScript);
        return Script.run(
                "env",
                "PATH=" + bin + ":" + System.getenv("PATH"),
                "BELAY_CACHE=" + cache,
                "../../deployment/setup/maven.sh",
                "verify");
    }

    @Test
    void fallsBackToInstalledMavenWhenDownloadFails() throws IOException {
        assertThat(buildWithFakeDownload("echo no route; exit 1"))
                .contains("could not download", "built");
        assertThat(cache.resolve("maven.log")).hasContent("no route");
    }

    @Test
    void stopsBuildWhenDownloadHasWrongChecksum() {
        var downloadScript =
                """
                version=$(echo "$*" | sed 's/.*apache-maven://; s/:.*//')
                echo damaged >"apache-maven-$version-bin.zip"
                """;

        assertThatThrownBy(() -> buildWithFakeDownload(downloadScript))
                .hasMessageContaining("SHA-512")
                .hasMessageNotContaining("No such file")
                .hasMessageNotContaining("built");
        assertThat(cache).isDirectoryNotContaining("glob:**/maven-*");
    }
}

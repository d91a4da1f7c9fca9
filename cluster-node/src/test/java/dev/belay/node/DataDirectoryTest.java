package dev.belay.node;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.cluster.version.ClusterVersion;
import dev.belay.config.NodeStartupException;
import dev.belay.installed.RequiredClusterVersion;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class DataDirectoryTest {
    @TempDir
    @SuppressWarnings("NullAway.Init")
    private Path dir;

    @Test
    void rejectsDirectoryOfAnotherNode() throws IOException {
        Files.writeString(dir.resolve("node-name"), "bravo");

        assertThatThrownBy(() -> DataDirectory.acquire(dir, "alpha"))
                .isInstanceOf(NodeStartupException.class)
                .hasMessageContaining("belongs to node 'bravo'");
    }

    /**
     * The first two Belay releases check only the stored node name, not the cluster version. A
     * version suffix in that name makes those releases reject the directory.
     */
    @Test
    void acceptsOwnDirectoryWithVersionSuffixInNodeName() throws IOException {
        DataDirectory.recordRequiredVersion(dir, "alpha", 2, "0.3");

        assertThat(dir.resolve("node-name"))
                .hasContent("alpha (in a cluster that needs Belay 0.3)");
        assertThatCode(() -> DataDirectory.acquire(dir, "alpha")).doesNotThrowAnyException();
    }

    @Test
    void neverLowersRequiredVersion() throws IOException {
        DataDirectory.recordRequiredVersion(dir, "alpha", 3, "0.3.0");
        DataDirectory.recordRequiredVersion(dir, "alpha", 2, "0.3.0");

        assertThat(RequiredClusterVersion.read(dir))
                .isEqualTo(new RequiredClusterVersion(3, "0.3.0"));
    }

    @Test
    void keepsOldestReleaseThatSupportsRequiredVersion() throws IOException {
        DataDirectory.recordRequiredVersion(dir, "alpha", 2, "0.2.0");
        DataDirectory.recordRequiredVersion(dir, "alpha", 2, "0.3.0");

        assertThat(RequiredClusterVersion.read(dir))
                .isEqualTo(new RequiredClusterVersion(2, "0.2.0"));
    }

    @Test
    void rejectsDirectoryThatRequiresNewerRelease() {
        DataDirectory.recordRequiredVersion(dir, "alpha", ClusterVersion.NEWEST + 1, "9.0");

        assertThatThrownBy(() -> DataDirectory.acquire(dir, "alpha"))
                .isInstanceOf(NodeStartupException.class)
                .hasMessageContaining("requires Belay 9.0");
    }

    @Test
    void acquiringDirectoryDoesNotRecordOwner() {
        DataDirectory.acquire(dir, "wrong");
        DataDirectory.recordOwner(dir, "alpha");

        assertThat(dir.resolve("node-name")).hasContent("alpha");
    }
}

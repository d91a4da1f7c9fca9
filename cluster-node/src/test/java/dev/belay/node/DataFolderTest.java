package dev.belay.node;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.cluster.ClusterVersion;
import dev.belay.config.CannotStart;
import dev.belay.installed.NeededVersion;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class DataFolderTest {
    @TempDir
    @SuppressWarnings("NullAway.Init")
    private Path dir;

    @Test
    void isRefusedToAnotherNode() throws IOException {
        Files.writeString(dir.resolve("node-name"), "bravo");

        assertThatThrownBy(() -> DataFolder.take(dir, "alpha"))
                .isInstanceOf(CannotStart.class)
                .hasMessageContaining("belongs to node 'bravo'");
    }

    /** The first two releases know of no versions, and refuse the folder of another node. */
    @Test
    void ofAClusterWithANewerVersionIsStillTheNodesOwn() throws IOException {
        DataFolder.needs(dir, "alpha", 2, "0.3");

        assertThat(dir.resolve("node-name"))
                .hasContent("alpha (in a cluster that needs Belay 0.3)");
        assertThatCode(() -> DataFolder.take(dir, "alpha")).doesNotThrowAnyException();
    }

    @Test
    void neverForgetsANewerVersionThatItHasNoted() throws IOException {
        DataFolder.needs(dir, "alpha", 3, "0.3.0");
        DataFolder.needs(dir, "alpha", 2, "0.3.0");

        assertThat(NeededVersion.read(dir)).isEqualTo(new NeededVersion(3, "0.3.0"));
    }

    @Test
    void keepsTheOldestReleaseThatSpeaksItsVersion() throws IOException {
        DataFolder.needs(dir, "alpha", 2, "0.2.0");
        DataFolder.needs(dir, "alpha", 2, "0.3.0");

        assertThat(NeededVersion.read(dir)).isEqualTo(new NeededVersion(2, "0.2.0"));
    }

    @Test
    void isRefusedToABuildThatDoesNotSpeakTheClustersVersion() {
        DataFolder.needs(dir, "alpha", ClusterVersion.NEWEST + 1, "9.0");

        assertThatThrownBy(() -> DataFolder.take(dir, "alpha"))
                .isInstanceOf(CannotStart.class)
                .hasMessageContaining("requires Belay 9.0");
    }

    @Test
    void belongsToWhoeverCouldStartOnItFirst() {
        DataFolder.take(dir, "wrong");
        DataFolder.own(dir, "alpha");

        assertThat(dir.resolve("node-name")).hasContent("alpha");
    }
}

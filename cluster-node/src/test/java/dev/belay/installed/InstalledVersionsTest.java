package dev.belay.installed;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.installed.InstalledVersions.Link;
import dev.belay.qemu.TestProgram;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class InstalledVersionsTest {
    private static final String DYNAMIC_LOADER = "usr/lib/x86_64-linux-gnu/ld-linux-x86-64.so.2";

    @TempDir Path home;
    private InstalledVersions versions = new InstalledVersions(Path.of(""));

    /**
     * Installs three Belay releases. The file {@code speaks} holds the highest cluster version that
     * a release supports.
     */
    @BeforeEach
    void install() throws IOException {
        versions = new InstalledVersions(home);
        installProgram("run/0.1.0/java/bin/java");
        installProgram("run/0.1.0/qemu/" + DYNAMIC_LOADER);
        installProgram("run/0.2.0/java/bin/java");
        installProgram("run/0.2.1/java/bin/java");
        installProgram("run/qemu-old/" + DYNAMIC_LOADER);
        installProgram("run/qemu-new/" + DYNAMIC_LOADER);
        Files.writeString(home.resolve("run/0.2.0/speaks"), "2\n");
        Files.writeString(home.resolve("run/0.2.1/speaks"), "2\n");
        link("run/0.2.0/qemu", "../qemu-old");
        link("run/0.2.1/qemu", "../qemu-new");
        link("current", "run/0.2.1");
        link("newest", "run/0.2.1");
        link("previous", "run/0.1.0");
        link("java", "run/0.1.0/java");
    }

    @Test
    void switchesCurrentVersion() {
        versions.setCurrent(versions.get(Link.PREVIOUS).orElseThrow());

        assertThat(versions.get(Link.CURRENT)).isEqualTo(versions.get(Link.PREVIOUS));
        assertThat(home.resolve("current/java/bin/java")).exists();
    }

    @Test
    void keepsPreviousVersionWhileRollbackIsPossible() throws IOException {
        assertThat(cleanUpAtClusterVersion(1)).containsExactlyInAnyOrder("0.2.0", "qemu-old");
        assertThat(home.resolve("java/bin/java")).exists();

        assertThat(cleanUpAtClusterVersion(2)).containsExactly("0.1.0");
        assertThat(versions.get(Link.PREVIOUS)).isEmpty();
        assertThat(home.resolve("java")).as("legacy Java link").doesNotExist();
        assertThat(home.toFile().list()).containsExactlyInAnyOrder("run", "current", "newest");
        assertThat(home.resolve("run").toFile().list())
                .containsExactlyInAnyOrder("0.2.1", "qemu-new");
    }

    /** A running VM keeps using the QEMU build that started it. */
    @Test
    void keepsQemuThatIsInUse() throws IOException {
        var qemuProcess =
                new ProcessBuilder(
                                home.resolve("run/qemu-old").resolve(DYNAMIC_LOADER).toString(),
                                "1000")
                        .start();
        try {
            assertThat(cleanUpAtClusterVersion(2)).containsExactlyInAnyOrder("0.1.0", "0.2.0");
            assertThat(home.resolve("run/qemu-old").resolve(DYNAMIC_LOADER)).exists();
        } finally {
            qemuProcess.destroyForcibly().onExit().join();
        }
        assertThat(versions.deleteUnused(2, "old"::equals))
                .as("QEMU is in use on another server")
                .isEmpty();
        assertThat(cleanUpAtClusterVersion(2)).containsExactly("qemu-old");
    }

    /**
     * The installer creates a version's directory before the link to it, so a new version briefly
     * looks unused.
     */
    @Test
    void keepsVersionThatIsBeingInstalled() throws IOException {
        cleanUpAtClusterVersion(1);
        installProgram("run/0.3.0/java/bin/java");
        assertThat(versions.deleteUnused(1, _ -> false)).isEmpty();

        Files.delete(home.resolve("newest"));
        link("newest", "run/0.3.0");

        assertThat(cleanUpAtClusterVersion(1)).isEmpty();
        assertThat(home.resolve("run/0.3.0")).exists();
    }

    /** Runs several cleanup passes, and returns the names of the deleted directories. */
    private List<String> cleanUpAtClusterVersion(int clusterVersion) throws IOException {
        var deleted = new ArrayList<String>();
        for (int pass = 0; pass < 4; pass++) {
            deleted.addAll(versions.deleteUnused(clusterVersion, _ -> false));
        }
        return deleted;
    }

    private void installProgram(String path) throws IOException {
        var file = home.resolve(path);
        Files.createDirectories(file.getParent());
        TestProgram.copy(Path.of("/bin/sleep"), file);
    }

    private void link(String name, String target) throws IOException {
        Files.createSymbolicLink(home.resolve(name), Path.of(target));
    }
}

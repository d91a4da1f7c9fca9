package dev.belay.chaos;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A container is played by a folder: it runs while that is there, and keeps its last script. */
class ContainerFaultsTest {
    @TempDir
    @SuppressWarnings("NullAway.Init")
    private Path dir;

    @Test
    void aCutIsMendedInAContainerThatRuns() throws IOException {
        Files.createDirectory(container());

        faults().begin(FaultKind.CUT, "web", "alpha").mend();

        assertThat(script()).content().startsWith("nft delete table");
    }

    @Test
    void aCutIsOverWhenItsContainerWasFenced() throws IOException {
        Files.createDirectory(container());
        var mending = faults().begin(FaultKind.CUT, "web", "alpha");

        Files.delete(script());
        Files.delete(container());

        assertThatCode(mending::mend).doesNotThrowAnyException();
    }

    @Test
    void aCutOfAContainerThatIsOffLeavesNothingToMend() {
        var refused =
                catchThrowableOfType(
                        NotDone.class, () -> faults().begin(FaultKind.CUT, "web", "alpha"));

        assertThatCode(refused.undoing()::mend).doesNotThrowAnyException();
    }

    private ContainerFaults faults() {
        return new ContainerFaults(
                words -> {
                    assertThat(words)
                            .containsExactly(
                                    "inspect", "--format", "{{.State.Running}}", "belay-alpha");
                    return Files.exists(container()) + "\n";
                },
                new Reach(List.of("sh", "-c", "cat >\"$0\"", script().toString())));
    }

    private Path container() {
        return dir.resolve("alpha");
    }

    private Path script() {
        return container().resolve("script");
    }
}

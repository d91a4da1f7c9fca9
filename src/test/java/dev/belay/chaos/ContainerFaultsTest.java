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

/**
 * Tests the undo actions that {@code inject} returns. A directory simulates the container, and
 * exists only while the container is running. The fake shell writes each script into that
 * directory.
 */
class ContainerFaultsTest {
    @TempDir
    @SuppressWarnings("NullAway.Init")
    private Path dir;

    @Test
    void undoesPartitionInRunningContainer() throws IOException {
        Files.createDirectory(containerDirectory());

        faults().inject(FaultKind.PARTITION, "web", "alpha").run();

        assertThat(scriptFile()).content().startsWith("nft delete table");
    }

    @Test
    void skipsUndoWhenContainerStoppedAfterInjection() throws IOException {
        Files.createDirectory(containerDirectory());
        var undo = faults().inject(FaultKind.PARTITION, "web", "alpha");

        Files.delete(scriptFile());
        Files.delete(containerDirectory());

        assertThatCode(undo::run).doesNotThrowAnyException();
    }

    @Test
    void skipsUndoWhenContainerStoppedBeforeInjection() {
        var failure =
                catchThrowableOfType(
                        InjectionFailedException.class,
                        () -> faults().inject(FaultKind.PARTITION, "web", "alpha"));

        assertThatCode(failure.undoAction()::run).doesNotThrowAnyException();
    }

    private ContainerFaults faults() {
        return new ContainerFaults(
                args -> {
                    assertThat(args)
                            .containsExactly(
                                    "inspect", "--format", "{{.State.Running}}", "belay-alpha");
                    return Files.exists(containerDirectory()) + "\n";
                },
                new RemoteShell(List.of("sh", "-c", "cat >\"$0\"", scriptFile().toString())));
    }

    private Path containerDirectory() {
        return dir.resolve("alpha");
    }

    private Path scriptFile() {
        return containerDirectory().resolve("script");
    }
}

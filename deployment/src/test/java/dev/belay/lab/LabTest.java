package dev.belay.lab;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Tests starting and removing a {@link Lab}. The namespaces and links are real, so these tests
 * require root.
 */
@Tag("tools")
class LabTest extends FakeNodeLabFixture {
    /** Must differ from the lab names in other test classes, which run in parallel. */
    private static final String LAB_NAME = "lab-test";

    @Test
    void teardownRemovesAllProcessesKernelObjectsAndFiles() {
        var initialKernelObjects = kernelObjects();

        var lab = Lab.up(options(LAB_NAME));

        awaitAllReady(lab);
        assertThat(lab.nodes()).containsExactly("alpha", "bravo", "witness");
        assertThat(lab.apiUri("bravo").getHost()).startsWith("10.91.").endsWith(".12");
        var pids = lab.nodes().stream().flatMap(node -> lab.processIds(node).stream()).toList();
        assertThat(pids).hasSize(6);

        lab.down();

        assertThat(pids)
                .noneMatch(pid -> ProcessHandle.of(pid).isPresent() && !isZombieOrGone(pid));
        assertThat(kernelObjects()).isEqualTo(initialKernelObjects);
        assertThat(home).isEmptyDirectory();
        awaitCondition(() -> loopDeviceFilesUnder(home).isEmpty());
        lab.down();
    }

    @Test
    void labsGetDistinctSubnetsEvenWithDifferentHomeDirectories() {
        var otherHome = home.resolve("elsewhere");
        try (var firstLab = Lab.up(options(LAB_NAME));
                var secondLab = Lab.up(options(LAB_NAME + "-2"));
                var thirdLab = Lab.up(options(LAB_NAME + "-3").withHome(otherHome))) {
            var labs = List.of(firstLab, secondLab, thirdLab);
            labs.forEach(FakeNodeLabFixture::awaitAllReady);
            assertThat(labs).extracting(LabTest::clientSubnet).doesNotHaveDuplicates();
            assertThat(Lab.list(home)).containsExactly(LAB_NAME, LAB_NAME + "-2");
            assertThat(Lab.list(otherHome)).containsExactly(LAB_NAME + "-3");

            firstLab.down();

            awaitAllReady(secondLab);
            awaitAllReady(thirdLab);
        }
    }

    private static String clientSubnet(Lab lab) {
        return lab.apiUri("alpha").getHost().replaceFirst("[0-9]+$", "0/24");
    }

    @Test
    void replacesRunningLabOnlyOnRequest() {
        try (var lab = Lab.up(options(LAB_NAME))) {
            assertThatThrownBy(() -> Lab.up(options(LAB_NAME)))
                    .isInstanceOf(LabException.class)
                    .hasMessageContaining("already up");
            awaitAllReady(lab);

            Lab.up(options(LAB_NAME).withReplaceExisting(true));

            awaitAllReady(lab);
        }
    }

    /**
     * A lab's owner is the process that started it. This test kills the owners of a running lab
     * (suffix "-o") and of a half-started lab (suffix "-h").
     */
    @Test
    void startupRemovesLabsWhoseOwnerWasKilled() throws Exception {
        var initialKernelObjects = kernelObjects();
        var runningLabOwner = startLabOwnerProcess(LAB_NAME + "-o");
        awaitCondition(() -> Lab.list(home).contains(LAB_NAME + "-o") && isUp(LAB_NAME + "-o"));
        var startingLabOwner = startLabOwnerProcess(LAB_NAME + "-h");
        awaitCondition(() -> NodeProcesses.namespaces().contains("belay-" + LAB_NAME + "-h-bravo"));
        assertThat(Lab.list(home)).containsExactly(LAB_NAME + "-h", LAB_NAME + "-o");

        // Kill the owners only after listing the labs. Once a lab has no owner, a parallel test may
        // remove it.
        startingLabOwner.destroyForcibly().waitFor();
        runningLabOwner.destroyForcibly().waitFor();

        var lab = Lab.up(options(LAB_NAME + "-h"));

        assertThat(Lab.list(home)).containsExactly(LAB_NAME + "-h");
        awaitAllReady(lab);
        assertThat(NodeProcesses.namespaces()).noneMatch(name -> name.contains(LAB_NAME + "-o-"));

        // Even without its state file, the lab can be found through its bridge.
        Files.delete(home.resolve(LAB_NAME + "-h/lab.json"));
        Lab.up(options(LAB_NAME)).down();

        assertThat(kernelObjects()).isEqualTo(initialKernelObjects);
        awaitCondition(() -> loopDeviceFilesUnder(home).isEmpty());
    }

    @Test
    void failedStartupIncludesNodeLogInErrorAndCleansUp() {
        var initialKernelObjects = kernelObjects();
        var failingOptions =
                options(LAB_NAME)
                        .withNodeCommand(List.of("sh", "-c", "echo no such thing; exit 3"));

        assertThatThrownBy(() -> Lab.up(failingOptions))
                .isInstanceOf(LabException.class)
                .hasMessageContaining("keeps exiting")
                .hasMessageContaining("no such thing")
                .hasMessageContaining("code 3");

        assertThat(kernelObjects()).isEqualTo(initialKernelObjects);
    }

    private Process startLabOwnerProcess(String name) throws IOException {
        var command = new ArrayList<>(javaCommand("dev.belay.lab.BoundLab"));
        command.addAll(List.of(home.toString(), name));
        command.addAll(fakeNodeCommand());
        return new ProcessBuilder(command)
                .redirectErrorStream(true)
                .redirectOutput(home.resolve(name + ".log").toFile())
                .start();
    }

    private boolean isUp(String name) {
        return new LabStore(home)
                .read(name)
                .filter(state -> state.phase() == LabState.Phase.UP)
                .isPresent();
    }

    /** Returns the namespaces and bridges of this test's labs only. */
    private static List<String> kernelObjects() {
        var kernelObjects = new ArrayList<String>();
        NodeProcesses.namespaces().stream()
                .filter(name -> name.startsWith("belay-" + LAB_NAME))
                .forEach(kernelObjects::add);
        LabNetwork.labBridges().stream()
                .filter(bridge -> bridge.lab().startsWith(LAB_NAME))
                .forEach(bridge -> kernelObjects.add(bridge.toString()));
        return kernelObjects;
    }

    private static boolean isZombieOrGone(long pid) {
        try {
            return Files.readString(Path.of("/proc/" + pid + "/stat")).contains(") Z ");
        } catch (IOException e) {
            return true;
        }
    }
}

package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.lab.TestVm;
import java.io.IOException;
import java.nio.file.Files;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Servers whose QEMU is not where their configuration says, or not as good as the others'. */
@Tag("guests")
class MissingQemuTest {
    @RegisterExtension
    static final LabExtension LAB =
            new LabExtension("noqemu", Map.of("BELAY_QEMU", "/no/such/qemu-system-x86_64"));

    private final Cluster cluster = new Cluster(LAB.lab());

    @Test
    void theServersSayItAndAVmThatNoneOfThemCanRunIsRefused() {
        await().atMost(Cluster.PATIENCE)
                .untilAsserted(() ->
                        assertThat(cluster.lab().lastLogLines("alpha", 400))
                                .anyMatch(line ->
                                        line.contains("this server cannot run VMs")
                                                && line.contains("/no/such/qemu-system")));

        awaitRefused(
                ControlPlaneLossTest.spec("hopeless"),
                "alpha",
                "bravo",
                "QEMU is missing",
                "/no/such/qemu-system",
                "Install");
        assertThat(cluster.lab().get("/api/v1/vms/hopeless")).as("nothing changed").isEmpty();
        cluster.lab().awaitReady(Cluster.PATIENCE);
    }

    @Test
    void aVmRunsOnTheOneServerThatHasItAndTheOtherIsRefusedByName() throws IOException {
        try (var _ = with("alpha", System.getenv("BELAY_QEMU"))) {
            cluster.create("modest", TestVm.Disk.NONE);
            assertThat(cluster.lab().serversRunning("modest")).containsExactly("alpha");
            var answer =
                    awaitRefused(
                            ControlPlaneLossTest.spec("hopeless", "bravo"),
                            "bravo",
                            "QEMU is missing");
            assertThat(answer.detail()).doesNotContain("alpha");
            cluster.delete("modest");
        }
    }

    /** The other server has at least a copy of its disks: for that any QEMU will do. */
    @Test
    void aVmIsNotRaisedWithAQemuThatRunsNothingInLockstepAndSaysWhy() throws IOException {
        var deaf = "case \" $* \" in *' -incoming '*) echo it hears nothing >&2; exit 1 ;; esac";
        try (var _ = with("alpha", System.getenv("BELAY_QEMU"))) {
            try (var _ = with("bravo", program("deaf", deaf))) {
                var vm =
                        TestVm.of("single")
                                .withLevel("SYSTEM")
                                .withDisk(TestVm.Disk.MIRRORED)
                                .withAwait(Cluster.PATIENCE);
                var guest = new Guest(cluster.lab().vm(vm).address());
                awaitExplanation("self-test failed on bravo");
                awaitExplanation("mirrored to server");
                await().atMost(Cluster.PATIENCE)
                        .ignoreExceptions()
                        .untilAsserted(() ->
                                assertThat(cluster.node("bravo").path("explanation").asText())
                                        .contains("Lockstep is unavailable", "self-test failed"));
                cluster.awaitAnswer(guest);
                cluster.awaitOneCopy("single");
                cluster.delete("single");
            }
        }
    }

    /** Another version of QEMU may not understand what the first one sends of a guest that runs. */
    @Test
    void aVmThatCannotGoWhileItRunsStaysUntilItsRestartIsAskedFor() throws IOException {
        var newer =
                "case \" $* \" in *' --version '*) echo QEMU emulator version 11.99.0; exit ;; esac";
        try (var _ = with("alpha", System.getenv("BELAY_QEMU"))) {
            try (var _ = with("bravo", program("newer", newer))) {
                // Start on the newer QEMU, because migration in the other direction is allowed.
                cluster.tell("alpha", "/maintenance");
                var guest = cluster.createWithALine("stays");
                cluster.tell("alpha", "/activate");
                var emptied = cluster.server("stays");
                var epoch = cluster.epoch("stays");

                cluster.tell(emptied, "/maintenance");
                await().atMost(Cluster.PATIENCE)
                        .ignoreExceptions()
                        .untilAsserted(() -> {
                            var left =
                                    cluster.node(emptied)
                                            .path("maintenance")
                                            .path("remaining")
                                            .path(0);
                            assertThat(left.path("vm").asText()).isEqualTo("stays");
                            assertThat(left.path("moves").asBoolean()).isFalse();
                            assertThat(left.path("why").asText()).contains("--restart-vms");
                        });
                assertThat(cluster.epoch("stays")).isEqualTo(epoch);

                cluster.tell(emptied, "/maintenance?restartVms=true");
                cluster.awaitNewer("stays", epoch, guest);
                assertThat(cluster.server("stays")).isEqualTo(cluster.other(emptied));
                assertThat(guest.lines()).isEqualTo(1);
                cluster.assertOneCopy("stays");
                await().atMost(Cluster.PATIENCE)
                        .ignoreExceptions()
                        .until(() ->
                                cluster.node(emptied)
                                        .path("maintenance")
                                        .path("empty")
                                        .asBoolean());

                cluster.tell(emptied, "/activate");
                cluster.delete("stays");
            }
        }
    }

    /** For what it is to be, too: a server that is busy has not yet told what it lacks. */
    private Api.Answer awaitRefused(String spec, String... why) {
        return await().atMost(Cluster.PATIENCE)
                .ignoreExceptions()
                .until(
                        () -> Api.call(cluster.lab(), "POST", "/api/v1/vms", spec),
                        answer ->
                                answer.status() == 422
                                        && Stream.of(why)
                                                .allMatch(answer.body().toString()::contains));
    }

    private void awaitExplanation(String part) {
        await().atMost(Cluster.PATIENCE)
                .ignoreExceptions()
                .untilAsserted(() ->
                        assertThat(cluster.vm("single").path("explanation").asText())
                                .contains(part));
    }

    /** The real one, but for what comes first. */
    private String program(String name, String first) throws IOException {
        var file = Files.createDirectories(cluster.lab().sharedFolder()).resolve(name);
        Files.writeString(
                file,
                "#!/bin/sh\n%s\nexec %s \"$@\"\n".formatted(first, System.getenv("BELAY_QEMU")));
        assertThat(file.toFile().setExecutable(true)).isTrue();
        return file.toString();
    }

    private interface Configured extends AutoCloseable {
        @Override
        void close() throws IOException;
    }

    /** A new process of that node, which has this QEMU until it is closed. */
    private Configured with(String node, String qemu) throws IOException {
        var config = cluster.lab().config(node);
        var before = Files.readString(config);
        Configured back =
                () -> {
                    Files.writeString(config, before);
                    startAnew(node);
                };
        try {
            Files.writeString(config, before + "\nbelay.qemu.system = \"" + qemu + "\"\n");
            startAnew(node);
            return back;
        } catch (AssertionError | RuntimeException e) {
            back.close();
            throw e;
        }
    }

    private void startAnew(String node) {
        cluster.lab().crash(node);
        cluster.lab().awaitReady(node, Cluster.PATIENCE);
    }
}

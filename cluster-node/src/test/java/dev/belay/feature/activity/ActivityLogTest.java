package dev.belay.feature.activity;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.cli.TestCli;
import dev.belay.cluster.version.ClusterVersion;
import dev.belay.decision.VmInput;
import dev.belay.decision.vm.state.VmState;
import dev.belay.http.FakeCluster;
import dev.belay.http.TaskRegistry;
import dev.belay.http.TestNode;
import dev.belay.model.VmName;
import java.time.InstantSource;
import java.util.List;
import java.util.Optional;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.apache.pekko.stream.javadsl.Sink;
import org.apache.pekko.stream.javadsl.Source;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ActivityLogTest {
    private static final VmName WEB = new VmName("web");

    private final TestNode node = new TestNode();

    @AfterEach
    void close() {
        node.close();
    }

    private final TestCli cli = new TestCli(node);

    @BeforeEach
    void createVm() {
        node.cluster.storesAuditRecords = true;
        node.createVm("web");
    }

    private List<String> log(String query) {
        return node.get("/api/v1/activity" + query)
                .body()
                .path("entries")
                .valueStream()
                .map(entry ->
                        "%s: %s: %s %s"
                                .formatted(
                                        entry.path("user").isNull() ? "Belay" : "user",
                                        entry.path("text").asString(),
                                        entry.path("result").asString(),
                                        entry.path("detail").asString())
                                .strip())
                .toList()
                .reversed();
    }

    @Test
    void eachOperationIsOneSentenceWithUserAndResult() {
        cli.output("vm change web --memory 256M --tags prod");
        cli.output("vm stop web --kill");
        cli.output("vm rename web shop");
        cli.output("vm start shop");
        cli.output("vm delete shop --force");
        cli.output("backup target set nas /backup");
        cli.output("backup target set nas /mnt/nas");

        assertThat(log(""))
                .containsExactly(
                        "user: Create web: DONE Running on alpha.",
                        "user: Change web: memoryMiB from 128 to 256; tags added (prod): DONE Takes effect at the next start: memoryMiB.",
                        "user: Power off web: DONE",
                        "Belay: Apply the pending changes of web: memoryMiB from 128 to 256: DONE",
                        "user: Rename web to shop: DONE",
                        "user: Start shop: DONE Running on alpha.",
                        "user: Delete shop: DONE",
                        "user: Add backup target nas: DONE",
                        "user: Change backup target nas: directory from /backup to /mnt/nas: DONE");
        assertThat(log("?name=shop&text=START")).hasSize(2);
        assertThat(log("?name=web")).isEmpty();
        assertThat(log("?by=Belay")).hasSize(1);
    }

    @ParameterizedTest
    @ValueSource(ints = {ClusterVersion.OLDEST, ClusterVersion.NEWEST})
    void rebootIsOneOperationThatRunsUntilVmIsUp(int clusterVersion) {
        node.cluster.clusterVersion = clusterVersion;
        node.cluster.shouldExecuteActions = false;
        var replica = ((VmState.Running) node.cluster.vms().getFirst()).replicaId();
        cli.output("vm reboot web");
        assertThat(log("").getLast()).isEqualTo("user: Reboot web: RUNNING");

        node.cluster.shouldExecuteActions = true;
        node.cluster.deliver(WEB, new VmInput.ReplicaGone(replica, VmInput.Cause.STOPPED, ""));
        assertThat(log("")).hasSize(2).last().isEqualTo("user: Reboot web: DONE Running on alpha.");
    }

    @Test
    void secondRebootDoesNotCancelTheFirst() {
        node.cluster.clusterVersion = ClusterVersion.NEWEST;
        node.cluster.shouldExecuteActions = false;
        cli.output("vm reboot web");
        cli.output("vm reboot web");

        assertThat(log(""))
                .endsWith(
                        "user: Reboot web: RUNNING",
                        "user: Reboot web: DONE It was rebooting already.");
    }

    @Test
    void rebootDuringARestartByBelayRunsUntilVmIsUp() {
        node.cluster.clusterVersion = ClusterVersion.NEWEST;
        node.cluster.shouldExecuteActions = false;
        var replica = ((VmState.Running) node.cluster.vms().getFirst()).replicaId();
        node.cluster.deliver(WEB, new VmInput.GuestPanicked(replica));
        cli.output("vm reboot web");
        assertThat(log("")).contains("user: Reboot web: RUNNING");

        node.cluster.shouldExecuteActions = true;
        node.cluster.deliver(WEB, new VmInput.ReplicaGone(replica, VmInput.Cause.STOPPED, ""));
        assertThat(log("")).contains("user: Reboot web: DONE Running on alpha.");
    }

    @Test
    void failoverIsBelaysOperation() {
        node.cluster.failOverFromAlpha(WEB);

        assertThat(log(""))
                .hasSize(2)
                .last()
                .asString()
                .startsWith("Belay: ")
                .contains("web", "alpha", "DONE It took");
    }

    @Test
    void cloudInitDataIsNotShown() {
        var spec =
                TestNode.validVmSpec("web")
                        .replaceFirst(
                                "\\{",
                                "{\"cloudInit\": {\"userData\": \"#cloud-config\\\\npassword: hunter22\"},");
        assertThat(node.send("PUT", "/api/v1/vms/web", "application/json", spec).status())
                .isEqualTo(202);

        assertThat(log("").getLast()).contains("cloudInit", "not shown").doesNotContain("hunter22");
    }

    @Test
    void taskOfAnotherNodeIsListedCanceledAndLogged() {
        var registry = new TaskRegistry(FakeCluster.BETA);
        var reporter =
                new TaskReporter(
                        FakeCluster.BETA,
                        registry,
                        node.cluster,
                        node.cluster,
                        InstantSource.system());
        var system = ActorSystem.create(Behaviors.empty(), "tasks");
        try {
            var task =
                    registry.track("backUpVm", "Back up web", Optional.of(WEB), Source.never())
                            .to(Sink.ignore())
                            .run(system);
            reporter.poll();
            var listed = node.get("/api/v1/tasks").body().get(0);
            assertThat(listed.path("node").asString()).isEqualTo("beta");
            assertThat(listed.path("waitingFor").asString())
                    .contains("beta, which is not responding");

            assertThat(node.send("DELETE", "/api/v1/tasks/" + task.id(), "", "").status())
                    .isEqualTo(202);
            await().untilAsserted(() -> {
                reporter.poll();
                assertThat(log(""))
                        .contains(
                                "Belay: Back up web: CANCELED",
                                "user: Cancel the task 'Back up web': DONE");
            });

            registry.track("verifyVm", "Verify web", Optional.of(WEB), Source.never())
                    .to(Sink.ignore())
                    .run(system);
            reporter.poll();
            new TaskReporter(
                            FakeCluster.BETA,
                            new TaskRegistry(FakeCluster.BETA),
                            node.cluster,
                            node.cluster,
                            InstantSource.system())
                    .poll();
            assertThat(log("").getLast())
                    .isEqualTo(
                            "Belay: Verify web: FAILED Node beta stopped while it ran the task.");
        } finally {
            system.terminate();
        }
    }
}

package dev.belay.cli.vm;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import dev.belay.cli.TestCli;
import dev.belay.cluster.version.ClusterVersion;
import dev.belay.decision.VmInput;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmState;
import dev.belay.http.FakeCluster;
import dev.belay.http.TestNode;
import dev.belay.model.VmName;
import dev.belay.model.spec.DiskBus;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.NicModel;
import dev.belay.model.spec.NicSpec;
import dev.belay.model.spec.Slots;
import dev.belay.os.Await;
import dev.belay.spec.FieldChange;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests commands as users of other products type them. */
class VmHabitsTest {
    private final TestNode node = new TestNode();

    @AfterEach
    void close() {
        node.close();
    }

    private final TestCli cli = new TestCli(node);

    @BeforeEach
    void createVm() {
        cli.output("vm create web --memory 128M --disk 1G --network br0 --system windows");
    }

    private Vm web() {
        return node.cluster.vms().getFirst().vm();
    }

    private boolean isRebooting() {
        return node.cluster.vms().getFirst() instanceof VmState.Stopping state
                && state.vm().shouldRun();
    }

    @ParameterizedTest
    @ValueSource(ints = {ClusterVersion.OLDEST, ClusterVersion.NEWEST})
    void waitForARebootEndsOnceAStopHasReplacedIt(int clusterVersion) {
        node.cluster.clusterVersion = clusterVersion;
        var guest = ((VmState.Running) node.cluster.vms().getFirst()).replicaId();
        node.cluster.shouldExecuteActions = false;
        var exitCode =
                CompletableFuture.supplyAsync(
                        () -> cli.run("vm reboot web --wait"), Thread::startVirtualThread);
        // Before the update is final, a reboot is a stop and a start. A stop between the two comes
        // before the reboot, and does not replace it.
        assertThat(Await.until(Duration.ofMinutes(1), this::isRebooting)).isTrue();

        node.cluster.deliver(guest.vm(), new VmInput.Stop(false));
        node.cluster.deliver(guest.vm(), new VmInput.ReplicaGone(guest, VmInput.Cause.STOPPED, ""));

        assertThat(exitCode).succeedsWithin(Duration.ofMinutes(1)).isEqualTo(1);
        assertThat(cli.err()).contains("will not start by itself");
    }

    @Test
    void hardwareChangeIsPendingUntilRebootOrDiscard() {
        assertThat(cli.output("vm change web --memory 256M --dry-run"))
                .isEqualTo("memoryMiB from 128 to 256 (at the next start)\n");
        assertThat(web().pendingChange()).isEmpty();

        cli.output("vm change web --memory 256M");
        assertThat(cli.err()).contains("Pending until the next start: memoryMiB from 128 to 256");
        assertThat(cli.output("vm list")).contains("web: pending");
        cli.output("vm change web --discard-pending");
        assertThat(cli.output("vm config web")).doesNotContain("pending");

        cli.output("vm change web --cpus 2");
        cli.output("vm stop web");
        cli.output("vm start web");
        assertThat(web().spec().cpus()).isEqualTo(2);
        assertThat(web().spec().memoryMiB()).isEqualTo(128);
    }

    @Test
    void growsAddsAndReconnectsDevices() {
        cli.output("vm change web --disk data=2G --network br1:20 --network br2");
        assertThat(web().spec().nics())
                .extracting(NicSpec::bridge, NicSpec::vlan)
                .containsExactly(tuple("br1", Optional.of(20)));
        assertThat(web().requestedSpec().nics())
                .extracting(NicSpec::model)
                .containsExactly(NicModel.E1000E, NicModel.E1000E);

        cli.output("vm change web --disk data=+1G");
        assertThat(web().requestedSpec().disks())
                .extracting(DiskSpec::name, DiskSpec::sizeMiB, DiskSpec::bus)
                .containsExactly(
                        tuple("root", 1024, DiskBus.SATA), tuple("data", 3072, DiskBus.SATA));
        assertThat(cli.run("vm change web --disk dat=+1G")).isEqualTo(1);
        assertThat(cli.run("vm change web --disk data=+5")).isEqualTo(1);
    }

    @Test
    void errorsNameOptionInsteadOfJsonField() {
        assertThat(cli.run("vm change web --disk root=lots")).isEqualTo(1);
        assertThat(cli.err()).contains("--disk root=lots: ").doesNotContain("sizeMiB", "openapi");

        assertThat(cli.run("vm change web --network br0:5000")).isEqualTo(1);
        assertThat(cli.err()).contains("--network br0:5000: ").doesNotContain("nics");
    }

    @Test
    void pendingRemovalShowsNoSlotOfDeviceThatStays() {
        cli.output("vm change web --disk data=1G");
        var both = web().requestedSpec();
        var onlySecond =
                Slots.withSlotsOf(
                        both,
                        both.withDisks(
                                both.disks().stream()
                                        .filter(disk -> !disk.name().equals("root"))
                                        .toList()));

        assertThat(FieldChange.between(both, onlySecond))
                .map(FieldChange::field)
                .containsExactly("disks[root]");
        assertThat(FieldChange.between(both, onlySecond.withSlots(Map.of("disks[0]", 3))))
                .map(FieldChange::field)
                .contains("disks[data].slot");
    }

    @Test
    void nicStaysIfVmsServerLacksBridge() {
        node.cluster.eligibilityProblems =
                Map.of(
                        FakeCluster.ALPHA,
                        List.of("There is no bridge br9."),
                        FakeCluster.BETA,
                        List.of());

        assertThat(cli.run("vm change web --network br9")).isEqualTo(1);
        assertThat(web().requestedSpec().nics().getFirst().bridge()).isEqualTo("br0");
    }

    @Test
    void yamlOutputAppliesWithoutChange(@TempDir Path directory) throws IOException {
        cli.output("vm change web --description no --tags 010 --memory 256M");
        Files.writeString(directory.resolve("web.yaml"), cli.output("vm show web -o yaml"));

        assertThat(cli.output("apply -f " + directory)).isEmpty();
    }

    @Test
    void renamedVmKeepsDisksHardwareScheduleAndDependents() {
        cli.output("vm create app --memory 64M");
        cli.output("vm change app --after web");
        cli.output("vm backup web --to /backup --every day");
        assertThat(cli.run("vm rename web shop")).isEqualTo(1);
        assertThat(cli.err()).contains("not stopped");
        cli.output("vm stop web");
        assertThat(cli.run("vm rename web app")).isEqualTo(1);
        var before = node.cluster.vms().getLast().vm();

        cli.output("vm rename web shop");

        var after = node.cluster.vms().getLast().vm();
        assertThat(after.spec()).isEqualTo(before.spec().withName(new VmName("shop")));
        assertThat(after.upToDateServers()).isNotEmpty().isEqualTo(before.upToDateServers());
        assertThat(node.cluster.vms().getFirst().spec().startAfter())
                .containsExactly(new VmName("shop"));
        assertThat(node.get("/api/v1/backups").body().findValuesAsString("vm"))
                .containsExactly("shop");
        assertThat(cli.run("vm rename shop store")).isEqualTo(1);
        assertThat(cli.err()).contains("Start it once first");
    }

    @Test
    void choosesMigrationTargetAndBackupDirectory() {
        node.cluster.streamOutput =
                Optional.of(
                        "{\"done\": true, \"server\": \"alpha\", \"folder\": \"/backup/web-1\"}\n");
        assertThat(cli.run("vm backup web")).isEqualTo(1);
        cli.output("vm backup web --to /backup --every day");
        cli.output("vm backup --all");
        assertThat(node.cluster.lastBackupParameters.orElseThrow().directory())
                .startsWith("/backup/web-");

        cli.output("vm migrate web");
        assertThat(node.cluster.vmRequests.getLast())
                .isEqualTo(new VmInput.Migrate(FakeCluster.BETA));
    }

    @Test
    void filtersListsAndEvents() {
        cli.output("vm create db --memory 64M");
        cli.output("vm change db --tags prod");

        assertThat(cli.output("vm list --tag prod")).contains("db").doesNotContain("web");
        assertThat(cli.output("events --since 2026-10-31")).contains("VmCreated");
        assertThat(cli.output("events --since 2026-11-02T08:00")).isEmpty();
        assertThat(cli.run("events --since 2h")).isZero();
        assertThat(cli.run("events --since yesterday")).isEqualTo(2);
    }

    @Test
    void hintsAtIntendedCommand() {
        assertThat(cli.run("vm snapshot web list")).isEqualTo(2);
        assertThat(cli.err()).contains("belay vm snapshots web");
        cli.run("cluster status");
        assertThat(cli.out()).contains("1 VM");
    }
}

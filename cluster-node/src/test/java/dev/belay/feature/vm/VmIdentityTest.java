package dev.belay.feature.vm;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.cli.TestCli;
import dev.belay.cluster.Singletons;
import dev.belay.cluster.version.ClusterVersion;
import dev.belay.decision.VmInput;
import dev.belay.decision.backup.BackupPlanInput;
import dev.belay.decision.vm.state.Vm;
import dev.belay.http.FakeCluster;
import dev.belay.http.TestNode;
import dev.belay.model.Epoch;
import dev.belay.model.StoredBackup;
import dev.belay.model.VmName;
import dev.belay.replica.DiskFile;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Operations that meet each other, through the real API and state machines. */
class VmIdentityTest {
    private static final String SPEC =
            "{name: %s, memoryMiB: 64, tags: [prod], disks: [{name: d, kind: mirrored, %s}]}";
    private static final String BACKUP =
            "image: /b/web-20270101-000000/d.qcow2, format: qcow2, sizeMiB: 8";
    private static final VmName WEB = new VmName("web");

    private final TestNode node = new TestNode();
    private final TestCli cli = new TestCli(node);

    @TempDir private Path directory;

    @BeforeEach
    void finishUpdate() {
        node.cluster.clusterVersion = ClusterVersion.NEWEST;
    }

    @AfterEach
    void close() {
        node.close();
    }

    private TestNode.Response send(String method, String path, String body) {
        return node.send(method, "/api/v1" + path, "application/yaml", body);
    }

    private void create(String name, String disk) {
        assertThat(send("POST", "/vms", SPEC.formatted(name, disk)).status()).isEqualTo(201);
    }

    private Vm vm(String name) {
        return node.cluster.vms().stream()
                .filter(vm -> vm.name().value().equals(name))
                .findFirst()
                .orElseThrow()
                .vm();
    }

    private void renameWebToShop() {
        create("web", "sizeMiB: 8");
        cli.output("vm stop web");
        cli.output("vm rename web shop");
    }

    private int apply(String text, String options) throws IOException {
        Files.writeString(directory.resolve("all.yaml"), text);
        return cli.run(("apply -f " + directory + " " + options).strip());
    }

    @ParameterizedTest
    @ValueSource(ints = {ClusterVersion.OLDEST, ClusterVersion.NEWEST})
    void disksOfRenamedVmGoToNoOtherVm(int version) {
        node.cluster.clusterVersion = version;
        renameWebToShop();

        for (var request : Map.of("web", "disks=kept", "other", "of=web").entrySet()) {
            var response =
                    send(
                            "POST",
                            "/vms?" + request.getValue(),
                            SPEC.formatted(request.getKey(), "sizeMiB: 8"));
            assertThat(response.body().path("detail").asString()).contains("No orphaned disks");
        }
        assertThat(node.cluster.vms()).hasSize(1);
    }

    @Test
    void disksOfDeletedVmGoToOnlyOneOtherName() {
        create("web", "sizeMiB: 8");
        cli.output("vm delete web --force");

        assertThat(send("POST", "/vms?of=web", SPEC.formatted("a", "sizeMiB: 8")).status())
                .isEqualTo(201);
        assertThat(send("POST", "/vms?of=web", SPEC.formatted("b", "sizeMiB: 8")).status())
                .isEqualTo(422);
        assertThat(vm("a").shouldRun()).isTrue();
        assertThat(vm("a").diskHistory().ownEpochOf(WEB, new Epoch(1))).isPresent();
    }

    @Test
    void fileUnderFormerNameBelongsToRenamedVmAndCannotBeRemoved() {
        renameWebToShop();
        cli.output("vm rename shop store");
        node.cluster.diskFiles.add(
                new DiskFile(
                        WEB,
                        "d",
                        "/legs/web/d.raw",
                        false,
                        Optional.of(new Epoch(1)),
                        8,
                        1,
                        Instant.EPOCH,
                        true));

        assertThat(cli.output("vm disks store")).contains("In use by VM 'store'");
        assertThat(send("DELETE", "/disks?server=alpha&path=/legs/web/d.raw", "").status())
                .isEqualTo(409);
    }

    @Test
    void backupsFollowRenamedVmAndNotItsName() {
        create("web", "sizeMiB: 8");
        var owners = node.cluster.backupHistory.owners();
        var id = owners.findByName(WEB).orElseThrow().id();
        cli.output("vm stop web");
        cli.output("vm rename web shop");
        create("web", "sizeMiB: 8");

        var late = new StoredBackup(FakeCluster.ALPHA, "/b/web-1", "/", "", List.of());
        node.cluster
                .request(
                        Singletons.BACKUP_PLANS,
                        new BackupPlanInput.RecordBackup(WEB, late, id),
                        Optional.empty())
                .toCompletableFuture()
                .join();

        assertThat(owners.findByName(new VmName("shop")).orElseThrow().hasBackup("/b/web-1"))
                .isTrue();
        assertThat(owners.findByName(WEB).orElseThrow().hasBackup("/b/web-1")).isFalse();
        assertThat(send("GET", "/backups/owner?vmId=" + id, "").body().path("vm").asString())
                .isEqualTo("shop");
    }

    @Test
    void leaderUndoesHandoverIfNewNameWasTaken() {
        create("web", "sizeMiB: 8");
        cli.output("vm stop web");
        var old = vm("web");
        create("shop", "sizeMiB: 16");
        node.cluster.deliver(
                WEB, new VmInput.Rename(new VmName("shop"), old.spec(), old.epoch(), true));
        assertThat(send("POST", "/vms", SPEC.formatted("web", "sizeMiB: 8")).status())
                .isEqualTo(409);

        VmRenamer.finishOverdue(node.cluster, node.cluster, FakeCluster.START_TIME.plusSeconds(60));

        assertThat(vm("web").upToDateServers()).isNotEmpty().isEqualTo(old.upToDateServers());
        assertThat(vm("web").diskHistory().ownEpochOf(WEB, new Epoch(1))).isPresent();
        assertThat(node.cluster.unfinishedRenames()).isEmpty();
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void unchangedFileDoesNotUndoRestore(boolean hasStarted) throws IOException {
        var file = SPEC.formatted("web", "image: /images/base.raw");
        assertThat(apply(file, "")).isZero();
        assertThat(
                        send(
                                        "POST",
                                        "/vms/web/replace?start=" + hasStarted,
                                        SPEC.formatted("web", BACKUP))
                                .status())
                .isEqualTo(202);

        assertThat(apply(file, "")).as(cli.err()).isZero();

        assertThat(cli.err()).contains("0 changed");
        assertThat(vm("web").spec().disks().getFirst().path().orElseThrow()).startsWith("/b/");
        assertThat(vm("web").shouldRun()).isEqualTo(hasStarted);
    }

    @Test
    void restoreThatCouldNotStartLeavesVmRunning() {
        create("web", "sizeMiB: 8");
        var before = vm("web");

        var response =
                send(
                        "POST",
                        "/vms/web/replace",
                        SPEC.formatted("web", BACKUP).replace("64", "1000"));

        assertThat(response.body().path("detail").asString()).contains("could not start again");
        assertThat(vm("web")).isEqualTo(before);
    }

    @Test
    void rebootIsRefusedWhilePendingMemoryFitsNowhere() {
        create("web", "sizeMiB: 8");
        cli.output("vm change web --memory 1000M");
        assertThat(cli.err()).contains("No server has room");
        var before = vm("web");

        assertThat(cli.run("vm reboot web")).isOne();

        assertThat(cli.err()).contains("could not start again");
        assertThat(vm("web")).isEqualTo(before);
    }

    @Test
    void applyMovesMacAddressFromOneVmToAnother() throws IOException {
        var vm =
                "{name: %s, memoryMiB: 64, disks: [{name: d, kind: mirrored, sizeMiB: 8}], nics: [{bridge: br0, mac: '52:54:00:00:00:0%d'}]}";
        assertThat(apply("[" + vm.formatted("b", 1) + "]", "--no-start")).isZero();
        var files = "[" + vm.formatted("a", 1) + ", " + vm.formatted("b", 2) + "]";

        assertThat(apply(files, "--no-start")).as(cli.err()).isZero();

        assertThat(cli.out()).containsSubsequence("change VM b", "create VM a");
        assertThat(vm("a").spec().nics().getFirst().mac()).endsWith("01");
    }

    @Test
    void changeThatEndsBackupsWarns() throws IOException {
        create("web", "sizeMiB: 8");
        cli.output("backup target set nas /missing");
        assertThat(cli.err()).contains("/missing does not exist");
        cli.output("backup job set typo --target nas --tag Prod");
        assertThat(cli.err()).contains("selects no VM", "a VM has 'prod'");
        cli.output("backup job set nightly --target nas --tag prod");

        assertThat(apply(SPEC.formatted("web", "sizeMiB: 8").replace("[prod]", "[]"), "--dry-run"))
                .isZero();

        assertThat(cli.err()).contains("The backup job nightly will not back up web");
        var both =
                SPEC.formatted("web", "sizeMiB: 8").replace("prod", "new")
                        + "\n---\n{kind: backup-job, name: nightly, target: nas, tag: new}";
        assertThat(apply(both, "--dry-run")).as(cli.err()).isZero();
        assertThat(cli.out() + cli.err())
                .doesNotContain("job nightly will not", "job nightly selects");
    }

    @Test
    void diskOfPendingChangeCannotBeRemoved() {
        create("web", "sizeMiB: 8}, {name: e, kind: mirrored, sizeMiB: 8");
        cli.output("vm stop web");
        assertThat(send("PUT", "/vms/web", SPEC.formatted("web", "sizeMiB: 8")).status())
                .isEqualTo(202);
        cli.output("vm start web");
        cli.output("vm change web --disk e=8M");
        node.cluster.diskFiles.add(
                new DiskFile(
                        WEB,
                        "e",
                        "/legs/web/e.raw",
                        false,
                        Optional.of(new Epoch(1)),
                        8,
                        1,
                        Instant.EPOCH,
                        true));

        assertThat(send("DELETE", "/disks?server=alpha&path=/legs/web/e.raw", "").status())
                .isEqualTo(409);
    }

    @Test
    void restoredSharedDiskSurvivesOldFileThroughRevertsAndRename() throws IOException {
        var spec = "{name: %s, memoryMiB: 64, disks: [{name: d, kind: shared, path: /nfs/%s.raw}]}";
        assertThat(apply(spec.formatted("web", "original"), "")).as(cli.err()).isZero();
        for (var path : List.of("first", "second")) {
            assertThat(send("POST", "/vms/web/replace", spec.formatted("web", path)).status())
                    .isEqualTo(202);
        }
        cli.output("vm stop web");
        cli.output("vm rename web shop");

        assertThat(apply(spec.formatted("shop", "original"), "")).isOne();

        assertThat(cli.err()).contains("would discard its data");
        assertThat(vm("shop").diskHistory().hasVmRun()).as("jobs still cover it").isTrue();
    }
}

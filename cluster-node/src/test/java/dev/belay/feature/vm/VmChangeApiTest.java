package dev.belay.feature.vm;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.decision.VmInput;
import dev.belay.decision.access.AuditRecord;
import dev.belay.http.ApiLimits;
import dev.belay.http.Caller;
import dev.belay.http.Endpoint;
import dev.belay.http.FakeCluster;
import dev.belay.http.SharedTokenAuth;
import dev.belay.http.TestNode;
import dev.belay.http.TestNode.Response;
import dev.belay.model.Epoch;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.spec.VmSpec;
import dev.belay.replica.DiskFile;
import dev.belay.server.ServerQueryHandler;
import dev.belay.spec.SpecFields;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import tools.jackson.databind.JsonNode;

/**
 * Tests changes to VMs, and the orphaned disks that remain after a VM is deleted. Servers store
 * their disk copies in a directory named "legs". In the disk list, "free" means that no VM uses the
 * disk.
 *
 * <p>A request to create a VM can reuse orphaned disks with {@code disks=kept}. With {@code
 * disks=e2}, it reuses the disks of epoch 2, the deleted VM's second placement. With {@code
 * of=web}, it reuses the disks of the deleted VM "web".
 */
@Timeout(300)
class VmChangeApiTest {
    private static final String VMS_PATH = "/api/v1/vms";
    private static final String WEB_PATH = VMS_PATH + "/web";
    private final TestNode node = new TestNode();

    @AfterEach
    void close() {
        node.close();
    }

    private static String spec(int memoryMiB, int diskMiB) {
        return """
        name: web
        memoryMiB: %d
        disks: [{name: root, kind: mirrored, sizeMiB: %d}]
        """
                .formatted(memoryMiB, diskMiB);
    }

    private Response sendYaml(String method, String path, String body) {
        return node.send(method, path, "application/yaml", body);
    }

    private Response createWebVm(String query) {
        return sendYaml("POST", VMS_PATH + query, spec(128, 64));
    }

    private static String errorDetail(Response response) {
        return response.body().path("detail").asString();
    }

    @Test
    void replacesSpecOfStoppedVm() {
        createWebVm("");
        assertThat(node.post(WEB_PATH + "/stop").status()).isEqualTo(202);

        var response = sendYaml("PUT", WEB_PATH, spec(256, 128));
        assertThat(response.status()).isEqualTo(202);
        assertThat(response.body().path("memoryMiB").asInt()).isEqualTo(256);
        assertThat(response.body().at("/disks/0/sizeMiB").asInt()).isEqualTo(128);
        assertThat(sendYaml("PUT", VMS_PATH, spec(512, 128)).body().path("memoryMiB").asInt())
                .isEqualTo(512);
    }

    @Test
    void appliesLevelWhenSpecIsWrappedInList() {
        createWebVm("?start=false");
        var list =
                "[{name: web, memoryMiB: 128, level: component, disks: [{name: root, kind: mirrored, sizeMiB: 64}]}]";

        assertThat(sendYaml("PUT", WEB_PATH, list).body().path("level").asString())
                .isEqualTo("COMPONENT");
    }

    @Test
    void defersMemoryChangeWhileVmIsRunning() {
        createWebVm("");
        var response = sendYaml("PUT", WEB_PATH, spec(256, 64));
        assertThat(response.status()).isEqualTo(202);
        assertThat(response.body().path("pending").findValuesAsString("field"))
                .containsExactly("memoryMiB");
        assertThat(node.cluster.vms().getFirst().spec().memoryMiB()).isEqualTo(128);
    }

    @Test
    void patchChangesOnlyGivenFields() {
        createWebVm("?start=false");
        var response =
                node.send(
                        "PATCH",
                        WEB_PATH,
                        "application/json",
                        "{\"cpus\": 3, \"disks\": [{\"name\": \"root\", \"sizeMiB\": 99}]}");
        assertThat(response.status()).isEqualTo(202);
        assertThat(response.body().path("cpus").asInt()).isEqualTo(3);
        assertThat(response.body().path("memoryMiB").asInt()).isEqualTo(128);
        assertThat(response.body().at("/disks/0/sizeMiB").asInt()).isEqualTo(99);

        var refusal = sendYaml("PATCH", WEB_PATH, "disks: [{name: data, sizeMiB: 99}]");
        assertThat(refusal.status()).isEqualTo(422);
        assertThat(errorDetail(refusal)).contains("no disk 'data'", "root");
    }

    @Test
    void insertsAndEjectsIsoWhileVmRuns() {
        var cdromPath = WEB_PATH + "/cdroms/install";
        sendYaml("POST", VMS_PATH, spec(128, 64) + "cdroms: [{name: install}]");

        var response = sendYaml("PUT", cdromPath, "image: /srv/a.iso");
        assertThat(response.status()).isEqualTo(202);
        assertThat(response.body().at("/cdroms/0/image").asString()).isEqualTo("/srv/a.iso");
        assertThat(node.send("DELETE", cdromPath, "", "").body().at("/cdroms/0/image").isNull())
                .isTrue();

        var missingIsoMessage = "The ISO /srv/b.iso is not on this server.";
        node.cluster.eligibilityProblems =
                Map.of(
                        new ServerName("alpha"),
                        List.of(missingIsoMessage),
                        new ServerName("beta"),
                        List.of());
        var refusal = sendYaml("PUT", cdromPath, "image: /srv/b.iso");
        assertThat(refusal.status()).isEqualTo(422);
        assertThat(errorDetail(refusal))
                .contains("Cannot insert", "server alpha", missingIsoMessage);
        assertThat(errorDetail(sendYaml("PUT", cdromPath, "image: b.iso"))).contains("absolute");
        assertThat(errorDetail(sendYaml("PUT", cdromPath, "{}"))).contains("image: missing");
        assertThat(errorDetail(sendYaml("PUT", WEB_PATH + "/cdroms/cd", "image: /srv/a.iso")))
                .contains("no CD drive 'cd'", "install");
    }

    /** The size of a disk created from an image can be determined only from its files. */
    @Test
    void refusesToShrinkDiskCreatedFromImage() {
        var imageSpec = spec(128, 64).replace("sizeMiB: 64", "image: /srv/web.raw");
        assertThat(sendYaml("POST", VMS_PATH, imageSpec).status()).isEqualTo(201);
        assertThat(node.post(WEB_PATH + "/stop").status()).isEqualTo(202);
        assertThat(errorDetail(sendYaml("PUT", WEB_PATH, spec(128, 64))))
                .contains("determine the size");

        node.cluster.diskFiles.add(diskFile("/legs/web/root.raw", false, 1));
        var shrinkResponse = sendYaml("PUT", WEB_PATH, spec(128, 63));
        assertThat(shrinkResponse.status()).isEqualTo(409);
        assertThat(errorDetail(shrinkResponse)).contains("'root'", "64 MiB", "Nothing was changed");

        node.send("DELETE", WEB_PATH + "?force=true", "", "");
        var reuseResponse = sendYaml("POST", VMS_PATH + "?disks=kept", spec(128, 63));
        assertThat(errorDetail(reuseResponse)).contains("'root'", "64 MiB", "Nothing was changed");
        assertThat(sendYaml("POST", VMS_PATH + "?disks=kept&start=false", imageSpec).status())
                .isEqualTo(201);
        assertThat(sendYaml("PUT", WEB_PATH, spec(128, 64)).status()).isEqualTo(202);
    }

    @Test
    void refusesOtherNameAndUnknownVm() {
        assertThat(sendYaml("PUT", WEB_PATH, spec(128, 64)).status()).isEqualTo(404);
        createWebVm("");
        var response = sendYaml("PUT", VMS_PATH + "/shop", spec(128, 64));
        assertThat(response.status()).isEqualTo(422);
        assertThat(errorDetail(response)).contains("name:", "'shop'", "belay vm rename shop");
    }

    @Test
    void creatingExistingVmSuggestsChangeCommand() {
        createWebVm("");
        var response = sendYaml("POST", VMS_PATH, spec(256, 64));
        assertThat(response.status()).isEqualTo(409);
        assertThat(response.body().path("hint").asString()).contains("belay vm change -f");
    }

    @Test
    void createWarnsAboutOrphanedDisksAndCanReuseThem() {
        createWebVm("");
        node.send("DELETE", WEB_PATH + "?force=true", "", "");

        var recreateResponse = createWebVm("");
        assertThat(recreateResponse.status()).isEqualTo(201);
        assertThat(recreateResponse.body().path("warnings").toString())
                .contains("orphaned disks: root", "alpha", "--with-old-disks=e2");

        node.send("DELETE", WEB_PATH + "?force=true", "", "");
        assertThat(errorDetail(createWebVm("?disks=kept")))
                .contains("Select one", "e2 (root", "e4 (root");
        var reuseResponse = createWebVm("?disks=e2");
        assertThat(reuseResponse.status()).isEqualTo(201);
        assertThat(reuseResponse.body().path("warnings").toString())
                .doesNotContain("--with-old-disks");
        assertThat(createWebVm("?disks=old").status()).isEqualTo(400);
    }

    @Test
    void vmWithDifferentNameCanInheritDisks() {
        createWebVm("");
        var shopSpec = spec(128, 64).replace("name: web", "name: shop");
        var refusal = sendYaml("POST", VMS_PATH + "?of=web", shopSpec);
        assertThat(refusal.status()).isEqualTo(409);
        assertThat(errorDetail(refusal)).contains("'web'", "needs its disks");

        node.send("DELETE", WEB_PATH + "?force=true", "", "");
        node.cluster.diskFiles.add(diskFile("/legs/web/root.raw", false, 1));
        assertThat(sendYaml("POST", VMS_PATH + "?of=web&start=false", shopSpec).status())
                .isEqualTo(201);
        assertThat(listDisks().findValuesAsString("free")).containsExactly("false");
        assertThat(listDisks().findValuesAsString("explanation").getFirst())
                .contains("'shop'", "when it starts");
    }

    private static DiskFile diskFile(String path, boolean isSetAside, long firstEpoch) {
        return new DiskFile(
                new VmName("web"),
                "root",
                path,
                isSetAside,
                Optional.of(new Epoch(firstEpoch)),
                64,
                1,
                Instant.EPOCH,
                true);
    }

    private JsonNode listDisks() {
        return node.get("/api/v1/disks").body();
    }

    private Response removeDiskFile(String path) {
        return node.send("DELETE", "/api/v1/disks?server=alpha&path=" + path, "", "");
    }

    /** The JSON field "silent" lists the servers that did not respond. */
    @Test
    void removesOnlyUnusedDisks() {
        createWebVm("");
        node.send("DELETE", WEB_PATH + "?force=true", "", "");
        createWebVm("");
        node.cluster.diskFiles.add(diskFile("/legs/web/root.raw", false, 3));
        node.cluster.diskFiles.add(diskFile("/legs/web.before-e2/root.raw", true, 1));

        assertThat(listDisks().path("silent").toString()).isEqualTo("[\"beta\"]");
        assertThat(listDisks().findValuesAsString("free")).containsExactly("true", "false");
        assertThat(listDisks().findValuesAsString("newest")).containsExactly("true", "true");

        var refusal = removeDiskFile("/legs/web/root.raw");
        assertThat(refusal.status()).isEqualTo(409);
        assertThat(errorDetail(refusal)).contains("In use by VM 'web'", "Nothing was removed");
        assertThat(removeDiskFile("/legs/web.before-e2/root.raw").status()).isEqualTo(200);
        assertThat(removeDiskFile("/legs/web.before-e2/root.raw").status()).isEqualTo(404);
        assertThat(node.cluster.diskFiles).hasSize(1);
    }

    /**
     * A partitioned node may have seen that the VM was deleted, but missed that a new VM reuses its
     * disk.
     */
    @Test
    void partitionedNodeTreatsAllDisksAsInUse() {
        createWebVm("");
        node.send("DELETE", WEB_PATH + "?force=true", "", "");
        node.cluster.diskFiles.add(diskFile("/legs/web/root.raw", false, 1));
        assertThat(listDisks().findValuesAsString("free")).containsExactly("true");
        node.cluster.isPartitioned = true;
        assertThat(listDisks().findValuesAsString("free")).containsExactly("false");
        assertThat(removeDiskFile("/legs/web/root.raw").status()).isEqualTo(409);
    }

    /**
     * If an omitted protection level meant the default level, reapplying an old specification could
     * silently lower the VM's protection.
     */
    @Test
    void specWithoutLevelKeepsCurrentLevel() {
        assertThat(sendYaml("POST", VMS_PATH, spec(128, 64)).status()).isEqualTo(201);
        node.post("/api/v1/vms/web/protect?level=component");

        assertThat(
                        sendYaml("PUT", WEB_PATH, spec(128, 64) + "\npriority: 7\n")
                                .body()
                                .path("level")
                                .asString())
                .isEqualTo("COMPONENT");
        assertThat(
                        sendYaml("PUT", WEB_PATH, spec(128, 64) + "\nlevel: restart\n")
                                .body()
                                .path("level")
                                .asString())
                .isEqualTo("RESTART");
    }

    @Test
    void acceptsSizeWithUnit() {
        assertThat(sendYaml("POST", VMS_PATH + "?start=false", spec(128, 64)).status())
                .isEqualTo(201);

        assertThat(sendYaml("PATCH", WEB_PATH, "memoryMiB: 1G").body().path("memoryMiB").asInt())
                .isEqualTo(1024);
    }

    @Test
    void disablesVapicByDefaultOnlyForNewVms() {
        var oldSpec = VmSpec.of(new VmName("web"), 128);
        var audit = new AuditRecord(Instant.EPOCH, "ada", "", "", "Create");
        node.cluster
                .request(oldSpec.name(), new VmInput.Create(oldSpec, false), audit)
                .toCompletableFuture()
                .join();

        var response = sendYaml("PUT", WEB_PATH, spec(256, 64));
        assertThat(response.status()).isEqualTo(202);
        assertThat(response.body().has("vapic")).isFalse();
        assertThat(
                        sendYaml("PUT", WEB_PATH, spec(256, 64) + "vapic: no")
                                .body()
                                .path("vapic")
                                .asString())
                .isEqualTo("false");
        assertThat(sendYaml("PUT", WEB_PATH, spec(128, 64)).body().path("vapic").asString())
                .isEqualTo("false");
        assertThat(
                        sendYaml("POST", VMS_PATH, spec(128, 64).replace("web", "fresh"))
                                .body()
                                .path("vapic")
                                .asString())
                .isEqualTo("false");
    }

    @Test
    void refusesDiskGrowthDuringBackupOrBeyondCapacity() {
        createWebVm("");
        node.cluster.storageStatus =
                new ServerQueryHandler.StorageStatusResponse(true, Optional.empty());
        assertThat(errorDetail(sendYaml("PUT", WEB_PATH, spec(128, 99)))).contains("in progress");
        node.cluster.respondsToStorageQueries = false;
        assertThat(errorDetail(sendYaml("PUT", WEB_PATH, spec(128, 99))))
                .contains("may be backing up");
        node.cluster.respondsToStorageQueries = true;

        node.cluster.storageStatus =
                new ServerQueryHandler.StorageStatusResponse(false, Optional.empty());
        node.cluster.eligibilityProblems =
                Map.of(FakeCluster.ALPHA, List.of("It is too large."), FakeCluster.BETA, List.of());
        assertThat(errorDetail(sendYaml("PUT", WEB_PATH, spec(128, 99))))
                .contains("on alpha", "too large");
        assertThat(node.get(WEB_PATH).body().at("/disks/0/sizeMiB").asInt()).isEqualTo(64);
    }

    @Test
    void rejectedRevertLeavesVmRunning() {
        createWebVm("");
        var vm = node.cluster.vms().getFirst();
        var api =
                node.cluster.context(
                        ApiLimits.DEFAULT,
                        new Endpoint(
                                "127.0.0.1",
                                0,
                                new SharedTokenAuth(Optional.empty()),
                                Optional.empty()));
        var savedSpec = SpecFields.toJson(vm.vm().spec());
        savedSpec.withObject("/disks/0").put("image", "/backup/root.raw");
        Runnable revert = () -> new VmRestorer(api, Caller.ROOT).revert(vm, savedSpec, 64 << 20);

        node.cluster.storageStatus =
                new ServerQueryHandler.StorageStatusResponse(false, Optional.of(1L << 20));
        assertThatThrownBy(revert::run).hasMessageContaining("need 64 MiB");
        node.cluster.storageStatus =
                new ServerQueryHandler.StorageStatusResponse(false, Optional.empty());
        node.cluster.eligibilityProblems = Map.of();
        assertThatThrownBy(revert::run).hasMessageContaining("could not start");
        assertThat(node.cluster.vms()).containsExactly(vm);
    }

    @Test
    void creationWaitsForServersThatAreStillTestingKvm() {
        node.cluster.eligibilityCheckTime = Duration.ofMinutes(1);
        assertThat(errorDetail(sendYaml("POST", VMS_PATH, spec(128, 64)))).contains("no response");
        node.cluster.eligibilityCheckTime = Duration.ofSeconds(8);
        assertThat(sendYaml("POST", VMS_PATH, spec(128, 64)).status()).isEqualTo(201);
    }

    @Test
    void refusesHealthChecksThatCanNeverPass() {
        Map.of(
                        "{type: agent}",
                        "set guestAgent: yes",
                        "{type: tcp}",
                        "port",
                        "{type: tcp, port: 80}",
                        "address is unknown",
                        "{type: tcp, port: 80, address: 127.0.0.1}",
                        "not an IP address at which",
                        "{type: tcp, port: 80, address: web.example}",
                        "not an IP address",
                        "{type: watchdog, port: 80}",
                        "only to type: tcp",
                        "{restart: yes}",
                        "type")
                .forEach((check, cause) -> {
                    var refusal =
                            sendYaml(
                                    "POST",
                                    VMS_PATH,
                                    spec(128, 64) + "nics: [{bridge: br0}]\nhealthCheck: " + check);
                    assertThat(refusal.status()).as(check).isEqualTo(422);
                    assertThat(errorDetail(refusal)).contains(cause);
                });
    }

    @Test
    void healthCheckChangesWhileVmRunsUnlessItAddsADevice() {
        var base = spec(128, 64) + "guestAgent: yes\n";
        assertThat(sendYaml("POST", VMS_PATH, base).body().has("healthCheck")).isFalse();
        var changed = sendYaml("PUT", WEB_PATH, base + "healthCheck: {type: agent}").body();
        assertThat(changed.at("/healthCheck/timeoutSeconds").asInt()).isEqualTo(120);
        assertThat(node.send("PUT", WEB_PATH, "application/json", changed.toString()).status())
                .isEqualTo(202);
        var deferred = sendYaml("PUT", WEB_PATH, base + "healthCheck: {type: watchdog}").body();
        assertThat(changed.has("pending")).isFalse();
        assertThat(deferred.path("pending").findValuesAsString("field"))
                .isNotEmpty()
                .allMatch(field -> field.startsWith("healthCheck"));
    }
}

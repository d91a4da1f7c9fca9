package dev.belay.feature.vm;

import static dev.belay.http.ProblemAssert.assertProblem;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.VmInput;
import dev.belay.http.FakeCluster;
import dev.belay.http.TestNode;
import dev.belay.model.WireNames;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Tests duplicate creation, batch creation, and conflicts with the resources of other VMs. */
class VmCreationTest {
    private static final String SPEC_TEMPLATE =
            "name: %s\nmemoryMiB: 128\ndisks: [{name: root, kind: %s, path: %s}]\n";

    private final TestNode node = new TestNode();

    @AfterEach
    void close() {
        node.close();
    }

    /**
     * In the response, "asDescribed" says whether the existing VM matches the request, and "wished"
     * is a requested value.
     */
    @Test
    void creatingExistingVmReportsWhetherSpecDiffers() {
        node.createVm("web");

        var repeatResponse = node.createVm("web");
        assertProblem(repeatResponse, 409, "name-taken", "same specification");
        assertThat(repeatResponse.body().path("asDescribed").asBoolean()).isTrue();

        var conflictResponse =
                node.send(
                        "POST",
                        "/api/v1/vms?ifMissing=true",
                        "application/json",
                        TestNode.validVmSpec("web").replace("128", "256").replace("br0", "br1"));
        assertProblem(
                conflictResponse,
                409,
                "name-taken",
                "memoryMiB is 128 (requested: 256",
                "nics[0].bridge is br0 (requested: br1");
        assertThat(conflictResponse.body().path("asDescribed").asBoolean(true)).isFalse();
        assertThat(conflictResponse.body().at("/differences/0/wished").asInt()).isEqualTo(256);
    }

    @Test
    void conditionalCreateReturnsExistingVm() {
        assertThat(create("?ifMissing=true", TestNode.validVmSpec("web")).status()).isEqualTo(201);
        node.send("POST", "/api/v1/vms/web/stop", "", "");

        var repeatResponse = create("?ifMissing=true", TestNode.validVmSpec("web"));

        assertThat(repeatResponse.status()).isEqualTo(200);
        assertThat(repeatResponse.body().path("state").asString()).isEqualTo("Stopped");
    }

    @Test
    void createsAllVmsBeforeStartingAny() {
        var response =
                create(
                        "",
                        "%s\n---\n%s"
                                .formatted(TestNode.validVmSpec("web"), specWithOtherIp("db")));

        assertThat(response.status()).isEqualTo(201);
        assertThat(response.body()).hasSize(2);
        assertThat(response.body().findValuesAsString("state")).containsOnly("Running");
        assertThat(node.cluster.vmRequests)
                .extracting(request -> WireNames.of(request.getClass()))
                .containsExactly("Create", "Create", "Start", "Start");
    }

    @Test
    void validatesAllVmsBeforeCreatingAny() {
        var body =
                "[%s, %s]"
                        .formatted(
                                TestNode.validVmSpec("web"),
                                specWithOtherIp("db").replace("128", "9999"));

        assertProblem(create("", body), 422, "no-server-fits", "VM 'db': ");
        assertThat(node.cluster.vmRequests).isEmpty();
    }

    @Test
    void rollsBackCreatedVmsWhenLaterVmIsRefused() {
        node.cluster.rejectedVm = "db";

        var response =
                create(
                        "",
                        "[%s, %s]".formatted(TestNode.validVmSpec("web"), specWithOtherIp("db")));

        assertProblem(response, 409, "conflict", "rolled back");
        assertThat(node.get("/api/v1/vms").body()).isEmpty();
        assertThat(node.cluster.vmRequests).noneMatch(VmInput.Start.class::isInstance);
    }

    /**
     * The reply to the first create command is lost, so the API cannot tell whether this request or
     * another user created the VM.
     */
    @Test
    void rollbackSparesVmThatAnotherUserMayHaveCreated() {
        node.cluster.rejectedVm = "db";
        node.cluster.isPartitioned = true;
        node.cluster.repliesToDrop.set(1);

        var response =
                create(
                        "",
                        "[%s, %s]".formatted(TestNode.validVmSpec("web"), specWithOtherIp("db")));

        assertThat(response.body().path("detail").asString())
                .contains("may not have created web", "before deleting");
        assertThat(node.cluster.vmRequests).noneMatch(VmInput.Delete.class::isInstance);
    }

    @Test
    void storesDiskFormatDetectedByServer() {
        node.cluster.detectedFormats = Map.of(FakeCluster.ALPHA, Map.of("root", "qcow2"));
        node.cluster.eligibilityProblems = Map.of(FakeCluster.ALPHA, List.of());

        create("", SPEC_TEMPLATE.formatted("web", "shared", "/srv/web.img"));

        assertThat(node.get("/api/v1/vms/web").body().at("/disks/0/format").asString())
                .isEqualTo("qcow2");
    }

    @Test
    void requiresExplicitFormatWhenDetectionFails() {
        node.cluster.detectedFormats =
                Map.of(
                        FakeCluster.ALPHA, Map.of("root", "qcow2"),
                        FakeCluster.BETA, Map.of("root", "raw"));
        var body = SPEC_TEMPLATE.formatted("web", "shared", "/srv/web.img");
        assertProblem(create("", body), 422, "invalid-spec", "{alpha=qcow2, beta=raw}");

        node.cluster.eligibilityProblems = Map.of();
        assertProblem(create("", body), 422, "invalid-spec", "no server", "raw or qcow2");
        assertThat(create("", body.replace(".img", ".raw")).status()).isEqualTo(201);
    }

    @Test
    void rejectsMacAddressUsedByAnotherVm() {
        var nicFields = "\"bridge\": \"br0\", \"mac\": \"52:54:00:00:00:01\"";
        create("", TestNode.validVmSpec("web").replace("\"bridge\": \"br0\"", nicFields));

        assertProblem(
                create("", TestNode.validVmSpec("db").replace("\"bridge\": \"br0\"", nicFields)),
                422,
                "invalid-spec",
                "nics[0].mac: VM 'web'",
                "52:54:00:00:00:01 on br0");
    }

    @Test
    void rejectsDiskUsedByAnotherVm() {
        create("", SPEC_TEMPLATE.formatted("web", "shared", "/srv/data.raw"));

        assertProblem(
                create("", SPEC_TEMPLATE.formatted("db", "shared", "/srv/./data.raw")),
                422,
                "invalid-spec",
                "disks[0].path: VM 'web'",
                "two writers");
        assertProblem(
                create("", SPEC_TEMPLATE.formatted("db", "ephemeral", "/srv/data.raw")),
                422,
                "invalid-spec",
                "VM 'web' writes");
    }

    @Test
    void rescueVmMayUseDiskOfStoppedVm() {
        var webSpec = SPEC_TEMPLATE.formatted("web", "shared", "/srv/data.raw");
        create("?start=false", webSpec);
        var response = create("", webSpec.replace("web", "rescue"));
        assertThat(response.status()).isEqualTo(201);
        assertThat(response.body().path("warnings").toString())
                .contains("disk", "stopped VM 'web'");

        assertProblem(node.post("/api/v1/vms/web/start"), 409, "conflict", "VM 'rescue'", "disks");
        node.post("/api/v1/vms/rescue/stop");
        assertThat(node.post("/api/v1/vms/web/start").status()).isEqualTo(202);
    }

    @Test
    void readOnlyDiskMayBeShared() {
        var readOnlyTemplate = SPEC_TEMPLATE.replace("path: %s", "path: %s, readOnly: true");
        assertThat(create("", readOnlyTemplate.formatted("web", "shared", "/srv/x.iso")).status())
                .isEqualTo(201);
        assertThat(create("", readOnlyTemplate.formatted("db", "local", "/srv/x.iso")).status())
                .isEqualTo(201);
        assertProblem(
                create("", SPEC_TEMPLATE.formatted("shop", "shared", "/srv/x.iso")),
                422,
                "invalid-spec",
                "reads this file");
    }

    @Test
    void sameLocalPathOnDifferentServersDoesNotConflict() {
        var placement = "placement: {only: [%s]}\n";
        var spec = SPEC_TEMPLATE.formatted("web", "local", "/srv/data.raw");
        create("", spec + placement.formatted("alpha"));

        assertThat(create("", spec.replace("web", "db") + placement.formatted("beta")).status())
                .isEqualTo(201);
        assertProblem(create("", spec.replace("web", "shop")), 422, "invalid-spec", "VM 'web'");
    }

    private static String specWithOtherIp(String name) {
        return TestNode.validVmSpec(name).replace("192.0.2.7", "192.0.2.8");
    }

    private TestNode.Response create(String query, String body) {
        return node.send("POST", "/api/v1/vms" + query, "application/yaml", body);
    }
}

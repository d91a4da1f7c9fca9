package dev.belay.feature.image;

import static dev.belay.http.ProblemAssert.assertProblem;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.VmInput;
import dev.belay.http.FakeCluster;
import dev.belay.http.TestNode;
import dev.belay.http.TestNode.Response;
import dev.belay.model.VmName;
import dev.belay.model.spec.CdromSpec;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.VmSpec;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Tests the API for cluster images and the VMs that reference them. */
class ImageApiTest {
    private static final String IMAGES_PATH = "/api/v1/images";
    private static final String CHECKSUM = "5".repeat(64);

    private final TestNode node = new TestNode();

    @AfterEach
    void close() {
        node.close();
    }

    private Response addImage(String name) {
        return node.send("PUT", IMAGES_PATH + "/" + name + "?from=/srv/a.img", "", "");
    }

    private Response sendYaml(String method, String path, String body) {
        return node.send(method, path, "application/yaml", body);
    }

    private Response createWebVm(String diskFields, String extraCdromFields) {
        return sendYaml(
                "POST",
                "/api/v1/vms?start=false",
                "{name: web, memoryMiB: 64, disks: [{name: root, %s}], cdroms: [{name: cd%s}]}"
                        .formatted(diskFields, extraCdromFields));
    }

    private VmSpec storedWebSpec() {
        return node.cluster.vms().stream()
                .map(state -> state.vm().spec())
                .filter(spec -> spec.name().equals(new VmName("web")))
                .findFirst()
                .orElseThrow();
    }

    @Test
    void listsWhichServersHaveCompleteImage() {
        assertThat(addImage("debian").raw().body()).contains("\"done\":true");

        var image = node.get(IMAGES_PATH).body().path(0);

        assertThat(image.path("name").asString()).isEqualTo("debian");
        assertThat(image.path("servers").toString()).isEqualTo("[\"alpha\"]");
        assertThat(image.path("lacking").toString())
                .isEqualTo("[{\"server\":\"beta\",\"why\":\"not transferred yet\"}]");
        assertThat(node.cluster.auditRecords.getLast().requestType()).isEqualTo("AddImage");
    }

    @Test
    void newVmReferencesImagesByChecksum() {
        addImage("debian");
        addImage("drivers.iso");

        var response = createWebVm("kind: mirrored, image: debian", ", image: drivers.iso");

        assertThat(response.status()).isEqualTo(201);
        assertThat(response.body().at("/disks/0/path").asString()).isEqualTo("debian");
        assertThat(response.body().at("/cdroms/0/image").asString()).isEqualTo("drivers.iso");
        assertThat(storedWebSpec().disks().getFirst())
                .extracting(DiskSpec::path, DiskSpec::format)
                .containsExactly(Optional.of("debian@" + CHECKSUM + ".qcow2"), "qcow2");
        assertThat(storedWebSpec().cdroms())
                .containsExactly(
                        new CdromSpec("cd", Optional.of("drivers.iso@" + CHECKSUM + ".iso")));
    }

    /** Users often fetch a VM, edit one field, and send the result back. */
    @Test
    void putAcceptsJsonReturnedByGet() {
        addImage("debian");
        createWebVm("kind: mirrored, image: debian", "");
        var originalSpec = storedWebSpec();

        var vmJson = node.get("/api/v1/vms/web").raw().body();

        assertThat(node.send("PUT", "/api/v1/vms/web", "application/json", vmJson).status())
                .isEqualTo(202);
        assertThat(storedWebSpec()).isEqualTo(originalSpec);
        assertThat(
                        node.send("PATCH", "/api/v1/vms/web", "application/json", "{\"cpus\": 2}")
                                .status())
                .isEqualTo(202);
        assertThat(storedWebSpec()).isEqualTo(originalSpec.withCpus(2));
    }

    @Test
    void rejectsInvalidImageReferenceInVmSpec() {
        addImage("debian");
        addImage("win.iso");

        assertProblem(
                createWebVm("kind: mirrored, image: debain", ""),
                422,
                "invalid-spec",
                "disks[0].image: expected an absolute path",
                "(debian, win.iso)",
                "'debain'");
        assertProblem(
                createWebVm("kind: mirrored, image: debian", ", image: debian"),
                422,
                "invalid-spec",
                "cdroms[0].image",
                "not an ISO");
        assertProblem(
                createWebVm("kind: shared, image: debian", ""),
                422,
                "invalid-spec",
                "disks[0].kind",
                "mirrored or ephemeral");
        assertProblem(
                createWebVm("kind: mirrored, format: raw, image: debian", ""),
                422,
                "invalid-spec",
                "omit format");
    }

    @Test
    void refusesToRemoveImageInUse() {
        addImage("win.iso");
        createWebVm("kind: mirrored, sizeMiB: 64", ", image: win.iso");

        assertProblem(
                node.send("DELETE", IMAGES_PATH + "/win.iso", "", ""),
                409,
                "conflict",
                "in use",
                "VM web");

        assertThat(node.send("DELETE", "/api/v1/vms/web/cdroms/cd", "", "").status())
                .isEqualTo(202);
        assertThat(node.send("DELETE", IMAGES_PATH + "/win.iso", "", "").status()).isEqualTo(200);
        assertThat(node.get(IMAGES_PATH).body()).isEmpty();
        assertProblem(
                node.send("DELETE", IMAGES_PATH + "/win.iso", "", ""), 404, "image-not-found");
    }

    @Test
    void undoesRemovalWhenVmIsCreatedFromImageConcurrently() {
        addImage("win.iso");
        var dbSpec =
                VmSpec.of(new VmName("db"), 64)
                        .withCdroms(
                                List.of(
                                        new CdromSpec(
                                                "cd",
                                                Optional.of("win.iso@" + CHECKSUM + ".iso"))));
        node.cluster.beforeImageRemoval =
                () -> node.cluster.deliver(dbSpec.name(), new VmInput.Create(dbSpec, false));

        assertProblem(
                node.send("DELETE", IMAGES_PATH + "/win.iso", "", ""),
                409,
                "conflict",
                "in use",
                "VM db");

        assertThat(node.get(IMAGES_PATH).body().at("/0/name").asString()).isEqualTo("win.iso");
    }

    /** A partitioned node may be unaware of new VMs that use the image. */
    @Test
    void partitionedNodeRefusesToRemoveImage() {
        addImage("debian");
        node.cluster.isPartitioned = true;

        assertProblem(
                node.send("DELETE", IMAGES_PATH + "/debian", "", ""),
                503,
                "not-ready",
                "out of date");

        assertThat(node.get(IMAGES_PATH).body().at("/0/name").asString()).isEqualTo("debian");
    }

    /**
     * A backup contains only mirrored disks. Other disks are recreated from their original image.
     */
    @Test
    void restoresBackupOfVmThatReferencesImage() {
        addImage("debian");
        var spec =
                "{name: web, memoryMiB: 64, disks: [{name: root, kind: mirrored, sizeMiB: 64}, {name: tmp, kind: ephemeral, image: debian}]}";
        assertThat(sendYaml("POST", "/api/v1/vms?start=false", spec).status()).isEqualTo(201);
        node.cluster.streamOutput = Optional.of("{\"done\":true}\n");
        assertThat(node.post("/api/v1/vms/web/backup?to=/backup").status()).isEqualTo(200);
        var savedSpec = node.cluster.lastBackupParameters.orElseThrow().specification();

        var response =
                node.send(
                        "POST",
                        "/api/v1/vms?start=false",
                        "application/json",
                        savedSpec.replace("\"web\"", "\"web2\""));

        assertThat(response.status()).as("%s", response.body()).isEqualTo(201);
        assertThat(response.body().at("/disks/1/path").asString()).isEqualTo("debian");
    }

    @Test
    void nameCanBeReusedAfterAllServersLoseImage() {
        addImage("debian");
        assertProblem(addImage("debian"), 409, "conflict", "'debian'", "already exists");

        node.cluster.imageProblemsByServer = java.util.Map.of(FakeCluster.BETA, java.util.Map.of());

        assertThat(addImage("debian").status()).isEqualTo(200);
    }

    @Test
    void rejectsInvalidFilesAndImageNames() {
        assertProblem(
                node.send("PUT", IMAGES_PATH + "/debian", "", ""),
                400,
                "invalid-parameter",
                "from");
        assertProblem(
                node.send("PUT", IMAGES_PATH + "/debian?from=a.img", "", ""),
                400,
                "invalid-parameter",
                "absolute");
        assertProblem(addImage("-debian"), 400, "invalid-parameter", "letter or digit");
        assertProblem(addImage("a%2Fb"), 400, "invalid-parameter", "letter or digit");
        assertProblem(
                node.send("PUT", IMAGES_PATH + "/debian?from=/srv/a.txt", "", ""),
                409,
                "conflict",
                "/srv/a.txt is not an image");
    }
}

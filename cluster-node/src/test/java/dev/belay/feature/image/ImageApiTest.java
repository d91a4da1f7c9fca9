package dev.belay.feature.image;

import static dev.belay.http.ProblemAssert.assertProblem;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.VmInput;
import dev.belay.http.FakeAdmin;
import dev.belay.http.TestNode;
import dev.belay.http.TestNode.Answer;
import dev.belay.model.CdromSpec;
import dev.belay.model.DiskSpec;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Images of the cluster, and VMs that name them. */
class ImageApiTest {
    private static final String PATH = "/api/v1/images";
    private static final String SUM = "5".repeat(64);

    private final TestNode node = new TestNode();

    @AfterEach
    void close() {
        node.close();
    }

    private Answer add(String name) {
        return node.send("PUT", PATH + "/" + name + "?from=/srv/a.img", "", "");
    }

    private Answer yaml(String method, String path, String body) {
        return node.send(method, path, "application/yaml", body);
    }

    private Answer create(String disk, String drive) {
        return yaml(
                "POST",
                "/api/v1/vms?start=false",
                "{name: web, memoryMiB: 64, disks: [{name: root, %s}], cdroms: [{name: cd%s}]}"
                        .formatted(disk, drive));
    }

    private VmSpec web() {
        return node.admin.vms().stream()
                .map(vm -> vm.vm().spec())
                .filter(spec -> spec.name().equals(new VmName("web")))
                .findFirst()
                .orElseThrow();
    }

    @Test
    void eachServerTellsWhetherItHasAnImageWhole() {
        assertThat(add("debian").raw().body()).contains("\"done\":true");

        var image = node.get(PATH).body().path(0);

        assertThat(image.path("name").asText()).isEqualTo("debian");
        assertThat(image.path("servers").toString()).isEqualTo("[\"alpha\"]");
        assertThat(image.path("lacking").toString())
                .isEqualTo("[{\"server\":\"beta\",\"why\":\"not transferred yet\"}]");
        assertThat(node.admin.asked.getLast().what()).isEqualTo("AddImage");
    }

    @Test
    void aVmKeepsTheBytesThatItsImagesHadWhenItWasMade() {
        add("debian");
        add("drivers.iso");

        var made = create("kind: mirrored, image: debian", ", image: drivers.iso");

        assertThat(made.status()).isEqualTo(201);
        assertThat(made.body().at("/disks/0/path").asText()).isEqualTo("debian");
        assertThat(made.body().at("/cdroms/0/image").asText()).isEqualTo("drivers.iso");
        assertThat(web().disks().getFirst())
                .extracting(DiskSpec::path, DiskSpec::format)
                .containsExactly(Optional.of("debian@" + SUM + ".qcow2"), "qcow2");
        assertThat(web().cdroms())
                .containsExactly(new CdromSpec("cd", Optional.of("drivers.iso@" + SUM + ".iso")));
    }

    /** People send what they were shown, with a field changed. */
    @Test
    void whatIsShownOfAVmCanBeSentAgain() {
        add("debian");
        create("kind: mirrored, image: debian", "");
        var before = web();

        var shown = node.get("/api/v1/vms/web").raw().body();

        assertThat(node.send("PUT", "/api/v1/vms/web", "application/json", shown).status())
                .isEqualTo(202);
        assertThat(web()).isEqualTo(before);
        assertThat(
                        node.send("PATCH", "/api/v1/vms/web", "application/json", "{\"cpus\": 2}")
                                .status())
                .isEqualTo(202);
        assertThat(web()).isEqualTo(before.withCpus(2));
    }

    @Test
    void aWrongImageIsRefusedWithThoseThatThereAre() {
        add("debian");
        add("win.iso");

        assertProblem(
                create("kind: mirrored, image: debain", ""),
                422,
                "invalid-spec",
                "disks[0].image: expected an absolute path",
                "(debian, win.iso)",
                "'debain'");
        assertProblem(
                create("kind: mirrored, image: debian", ", image: debian"),
                422,
                "invalid-spec",
                "cdroms[0].image",
                "not an ISO");
        assertProblem(
                create("kind: shared, image: debian", ""),
                422,
                "invalid-spec",
                "disks[0].kind",
                "mirrored or ephemeral");
        assertProblem(
                create("kind: mirrored, format: raw, image: debian", ""),
                422,
                "invalid-spec",
                "omit format");
    }

    @Test
    void anImageStaysWhileAVmNamesIt() {
        add("win.iso");
        create("kind: mirrored, sizeMiB: 64", ", image: win.iso");

        assertProblem(
                node.send("DELETE", PATH + "/win.iso", "", ""),
                409,
                "conflict",
                "in use",
                "VM web");

        assertThat(node.send("DELETE", "/api/v1/vms/web/cdroms/cd", "", "").status())
                .isEqualTo(202);
        assertThat(node.send("DELETE", PATH + "/win.iso", "", "").status()).isEqualTo(200);
        assertThat(node.get(PATH).body()).isEmpty();
        assertProblem(node.send("DELETE", PATH + "/win.iso", "", ""), 404, "image-not-found");
    }

    @Test
    void anImageComesBackIfAVmWasMadeOfItMeanwhile() {
        add("win.iso");
        var db =
                VmSpec.of(new VmName("db"), 64)
                        .withCdroms(
                                List.of(
                                        new CdromSpec(
                                                "cd", Optional.of("win.iso@" + SUM + ".iso"))));
        node.admin.meanwhile = () -> node.admin.tell(db.name(), new VmInput.Create(db, false));

        assertProblem(
                node.send("DELETE", PATH + "/win.iso", "", ""), 409, "conflict", "in use", "VM db");

        assertThat(node.get(PATH).body().at("/0/name").asText()).isEqualTo("win.iso");
    }

    /** There may be VMs of which such a node has not heard. */
    @Test
    void aNodeThatIsCutOffRemovesNoImage() {
        add("debian");
        node.admin.cutOff = true;

        assertProblem(
                node.send("DELETE", PATH + "/debian", "", ""), 503, "not-ready", "out of date");

        assertThat(node.get(PATH).body().at("/0/name").asText()).isEqualTo("debian");
    }

    /** A backup has mirrored disks only. Others begin as the same image as before. */
    @Test
    void aBackupOfAVmThatNamesAnImageCanBeRestored() {
        add("debian");
        var web =
                "{name: web, memoryMiB: 64, disks: [{name: root, kind: mirrored, sizeMiB: 64}, {name: tmp, kind: ephemeral, image: debian}]}";
        assertThat(yaml("POST", "/api/v1/vms?start=false", web).status()).isEqualTo(201);
        node.admin.says = Optional.of("{\"done\":true}\n");
        assertThat(node.post("/api/v1/vms/web/backup?to=/backup").status()).isEqualTo(200);
        var saved = node.admin.backup.orElseThrow().specification();

        var restored =
                node.send(
                        "POST",
                        "/api/v1/vms?start=false",
                        "application/json",
                        saved.replace("\"web\"", "\"web2\""));

        assertThat(restored.status()).as("%s", restored.body()).isEqualTo(201);
        assertThat(restored.body().at("/disks/1/path").asText()).isEqualTo("debian");
    }

    @Test
    void aNameIsTakenUntilNoServerHasTheImage() {
        add("debian");
        assertProblem(add("debian"), 409, "conflict", "'debian'", "already exists");

        node.admin.copies = java.util.Map.of(FakeAdmin.BETA, java.util.Map.of());

        assertThat(add("debian").status()).isEqualTo(200);
    }

    @Test
    void badFilesAndNamesAreRefused() {
        assertProblem(node.send("PUT", PATH + "/debian", "", ""), 400, "invalid-parameter", "from");
        assertProblem(
                node.send("PUT", PATH + "/debian?from=a.img", "", ""),
                400,
                "invalid-parameter",
                "absolute");
        assertProblem(add("-debian"), 400, "invalid-parameter", "letter or digit");
        assertProblem(add("a%2Fb"), 400, "invalid-parameter", "letter or digit");
        assertProblem(
                node.send("PUT", PATH + "/debian?from=/srv/a.txt", "", ""),
                409,
                "conflict",
                "/srv/a.txt is no image");
    }
}

package dev.belay.feature.vm;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.JsonNode;
import dev.belay.http.Caller;
import dev.belay.http.Endpoint;
import dev.belay.http.FakeAdmin;
import dev.belay.http.Gate;
import dev.belay.http.Limits;
import dev.belay.http.TestNode;
import dev.belay.http.TestNode.Answer;
import dev.belay.model.Epoch;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.replica.DiskFile;
import dev.belay.server.ServerDesk;
import dev.belay.spec.SpecFields;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** VMs that change, and disks that outlive them. */
@Timeout(300)
class ChangeApiTest {
    private static final String ALL = "/api/v1/vms";
    private static final String WEB = ALL + "/web";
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

    private Answer yaml(String method, String path, String body) {
        return node.send(method, path, "application/yaml", body);
    }

    private Answer create(String query) {
        return yaml("POST", ALL + query, spec(128, 64));
    }

    private static String detail(Answer answer) {
        return answer.body().path("detail").asText();
    }

    @Test
    void aStoppedVmGetsAnotherSpecification() {
        create("");
        assertThat(node.post(WEB + "/stop").status()).isEqualTo(202);

        var changed = yaml("PUT", WEB, spec(256, 128));
        assertThat(changed.status()).isEqualTo(202);
        assertThat(changed.body().path("memoryMiB").asInt()).isEqualTo(256);
        assertThat(changed.body().at("/disks/0/sizeMiB").asInt()).isEqualTo(128);
        assertThat(yaml("PUT", ALL, spec(512, 128)).body().path("memoryMiB").asInt())
                .isEqualTo(512);
    }

    @Test
    void aSpecificationInAListChangesTheLevelToo() {
        create("?start=false");
        var list =
                "[{name: web, memoryMiB: 128, level: component, disks: [{name: root, kind: mirrored, sizeMiB: 64}]}]";

        assertThat(yaml("PUT", WEB, list).body().path("level").asText()).isEqualTo("COMPONENT");
    }

    @Test
    void whatNeedsAStopIsRefusedWithTheWayThere() {
        create("");
        var refused = yaml("PUT", WEB, spec(256, 64));
        assertThat(refused.status()).isEqualTo(409);
        assertThat(detail(refused)).contains("its memory", "belay vm stop web");
    }

    @Test
    void singleThingsChangeAndTheOthersStay() {
        create("?start=false");
        var changed =
                node.send(
                        "PATCH",
                        WEB,
                        "application/json",
                        "{\"cpus\": 3, \"disks\": [{\"name\": \"root\", \"sizeMiB\": 99}]}");
        assertThat(changed.status()).isEqualTo(202);
        assertThat(changed.body().path("cpus").asInt()).isEqualTo(3);
        assertThat(changed.body().path("memoryMiB").asInt()).isEqualTo(128);
        assertThat(changed.body().at("/disks/0/sizeMiB").asInt()).isEqualTo(99);

        var unknown = yaml("PATCH", WEB, "disks: [{name: data, sizeMiB: 99}]");
        assertThat(unknown.status()).isEqualTo(422);
        assertThat(detail(unknown)).contains("no disk 'data'", "root");
    }

    @Test
    void aMediumComesAndGoesWhileItRuns() {
        var drive = WEB + "/cdroms/install";
        yaml("POST", ALL, spec(128, 64) + "cdroms: [{name: install}]");

        var inserted = yaml("PUT", drive, "image: /srv/a.iso");
        assertThat(inserted.status()).isEqualTo(202);
        assertThat(inserted.body().at("/cdroms/0/image").asText()).isEqualTo("/srv/a.iso");
        assertThat(node.send("DELETE", drive, "", "").body().at("/cdroms/0/image").isNull())
                .isTrue();

        var missing = "The medium of the drive 'install' /srv/b.iso is not on this server.";
        node.admin.obstacles =
                Map.of(
                        new ServerName("alpha"),
                        List.of(missing),
                        new ServerName("beta"),
                        List.of());
        var refused = yaml("PUT", drive, "image: /srv/b.iso");
        assertThat(refused.status()).isEqualTo(422);
        assertThat(detail(refused)).contains("Cannot insert", "server alpha", missing);
        assertThat(detail(yaml("PUT", drive, "image: b.iso"))).contains("absolute");
        assertThat(detail(yaml("PUT", drive, "{}"))).contains("image: missing");
        assertThat(detail(yaml("PUT", WEB + "/cdroms/cd", "image: /srv/a.iso")))
                .contains("no CD drive 'cd'", "install");
    }

    /** Only its files tell how large a disk is that began as an image. */
    @Test
    void aSizeInPlaceOfAnImageIsNoSmaller() {
        var image = spec(128, 64).replace("sizeMiB: 64", "image: /srv/web.raw");
        assertThat(yaml("POST", ALL, image).status()).isEqualTo(201);
        assertThat(node.post(WEB + "/stop").status()).isEqualTo(202);
        assertThat(detail(yaml("PUT", WEB, spec(128, 64)))).contains("determine the size");

        node.admin.files.add(file("/legs/web/root.raw", false, 1));
        var smaller = yaml("PUT", WEB, spec(128, 63));
        assertThat(smaller.status()).isEqualTo(409);
        assertThat(detail(smaller)).contains("'root'", "64 MiB", "Nothing was changed");

        node.send("DELETE", WEB + "?force=true", "", "");
        var heir = yaml("POST", ALL + "?disks=kept", spec(128, 63));
        assertThat(detail(heir)).contains("'root'", "64 MiB", "Nothing was changed");
        assertThat(yaml("POST", ALL + "?disks=kept&start=false", image).status()).isEqualTo(201);
        assertThat(yaml("PUT", WEB, spec(128, 64)).status()).isEqualTo(202);
    }

    @Test
    void aVmKeepsItsNameAndHasToExist() {
        assertThat(yaml("PUT", WEB, spec(128, 64)).status()).isEqualTo(404);
        create("");
        var other = yaml("PUT", ALL + "/shop", spec(128, 64));
        assertThat(other.status()).isEqualTo(422);
        assertThat(detail(other)).contains("name:", "'shop'", "renamed");
    }

    @Test
    void whoeverCreatesItAgainLearnsHowToChangeIt() {
        create("");
        var again = yaml("POST", ALL, spec(256, 64));
        assertThat(again.status()).isEqualTo(409);
        assertThat(again.body().path("hint").asText()).contains("belay vm change -f");
    }

    @Test
    void aNewVmSaysWhichOldDisksAreKeptAndGoesOnWithThem() {
        create("");
        node.send("DELETE", WEB + "?force=true", "", "");

        var anew = create("");
        assertThat(anew.status()).isEqualTo(201);
        assertThat(anew.body().path("warnings").toString())
                .contains("orphaned disks: root", "alpha", "--with-old-disks=e2");

        node.send("DELETE", WEB + "?force=true", "", "");
        assertThat(detail(create("?disks=kept"))).contains("Select one", "e2 (root", "e4 (root");
        var heir = create("?disks=e2");
        assertThat(heir.status()).isEqualTo(201);
        assertThat(heir.body().path("warnings").toString()).doesNotContain("--with-old-disks");
        assertThat(create("?disks=old").status()).isEqualTo(400);
    }

    @Test
    void aVmOfAnotherNameGoesOnWithTheDisks() {
        create("");
        var shop = spec(128, 64).replace("name: web", "name: shop");
        var early = yaml("POST", ALL + "?of=web", shop);
        assertThat(early.status()).isEqualTo(409);
        assertThat(detail(early)).contains("'web'", "needs its disks");

        node.send("DELETE", WEB + "?force=true", "", "");
        node.admin.files.add(file("/legs/web/root.raw", false, 1));
        assertThat(yaml("POST", ALL + "?of=web&start=false", shop).status()).isEqualTo(201);
        assertThat(disks().findValuesAsText("free")).containsExactly("false");
        assertThat(disks().findValuesAsText("explanation").getFirst())
                .contains("'shop'", "when it starts");
    }

    private static DiskFile file(String path, boolean aside, long began) {
        return new DiskFile(
                new VmName("web"),
                "root",
                path,
                aside,
                Optional.of(new Epoch(began)),
                64,
                1,
                Instant.EPOCH,
                true);
    }

    private JsonNode disks() {
        return node.get("/api/v1/disks").body();
    }

    private Answer remove(String path) {
        return node.send("DELETE", "/api/v1/disks?server=alpha&path=" + path, "", "");
    }

    @Test
    void onlyWhatNoVmNeedsIsRemoved() {
        create("");
        node.send("DELETE", WEB + "?force=true", "", "");
        create("");
        node.admin.files.add(file("/legs/web/root.raw", false, 3));
        node.admin.files.add(file("/legs/web.before-e2/root.raw", true, 1));

        assertThat(disks().path("silent").toString()).isEqualTo("[\"beta\"]");
        assertThat(disks().findValuesAsText("free")).containsExactly("true", "false");
        assertThat(disks().findValuesAsText("newest")).containsExactly("true", "true");

        var own = remove("/legs/web/root.raw");
        assertThat(own.status()).isEqualTo(409);
        assertThat(detail(own)).contains("In use by VM 'web'", "Nothing was removed");
        assertThat(remove("/legs/web.before-e2/root.raw").status()).isEqualTo(200);
        assertThat(remove("/legs/web.before-e2/root.raw").status()).isEqualTo(404);
        assertThat(node.admin.files).hasSize(1);
    }

    /** A node that is cut off may know of a deletion, and not of the VM that came after. */
    @Test
    void whatIsNotKnownForCertainIsNotFree() {
        create("");
        node.send("DELETE", WEB + "?force=true", "", "");
        node.admin.files.add(file("/legs/web/root.raw", false, 1));
        assertThat(disks().findValuesAsText("free")).containsExactly("true");
        node.admin.cutOff = true;
        assertThat(disks().findValuesAsText("free")).containsExactly("false");
        assertThat(remove("/legs/web/root.raw").status()).isEqualTo(409);
    }

    /** Whoever raised it since would lose that without a word. */
    @Test
    void aFileWithoutALevelLeavesThatAsItIs() {
        assertThat(yaml("POST", ALL, spec(128, 64)).status()).isEqualTo(201);
        node.post("/api/v1/vms/web/protect?level=component");

        assertThat(
                        yaml("PUT", WEB, spec(128, 64) + "\npriority: 7\n")
                                .body()
                                .path("level")
                                .asText())
                .isEqualTo("COMPONENT");
        assertThat(
                        yaml("PUT", WEB, spec(128, 64) + "\nlevel: restart\n")
                                .body()
                                .path("level")
                                .asText())
                .isEqualTo("RESTART");
    }

    @Test
    void sizesMayHaveAUnit() {
        assertThat(yaml("POST", ALL + "?start=false", spec(128, 64)).status()).isEqualTo(201);

        assertThat(yaml("PATCH", WEB, "memoryMiB: 1G").body().path("memoryMiB").asInt())
                .isEqualTo(1024);
    }

    @Test
    void onlyNewVmsLoseVapic() {
        create("?start=false");
        node.admin.finish();

        var changed = yaml("PUT", WEB, spec(256, 64));
        assertThat(changed.status()).isEqualTo(202);
        assertThat(changed.body().has("vapic")).isFalse();
        assertThat(yaml("PUT", WEB, spec(256, 64) + "vapic: no").body().path("vapic").asText())
                .isEqualTo("false");
        assertThat(yaml("PUT", WEB, spec(128, 64)).body().path("vapic").asText())
                .isEqualTo("false");
        assertThat(
                        yaml("POST", ALL, spec(128, 64).replace("web", "fresh"))
                                .body()
                                .path("vapic")
                                .asText())
                .isEqualTo("false");
    }

    @Test
    void aDiskDoesNotGrowDuringABackupOrBeyondItsServer() {
        create("");
        node.admin.storage = new ServerDesk.StorageTold(true, Optional.empty());
        assertThat(detail(yaml("PUT", WEB, spec(128, 99)))).contains("in progress");
        node.admin.answersAboutStorage = false;
        assertThat(detail(yaml("PUT", WEB, spec(128, 99)))).contains("may be backing up");
        node.admin.answersAboutStorage = true;

        node.admin.storage = new ServerDesk.StorageTold(false, Optional.empty());
        node.admin.obstacles =
                Map.of(FakeAdmin.ALPHA, List.of("It is too large."), FakeAdmin.BETA, List.of());
        assertThat(detail(yaml("PUT", WEB, spec(128, 99)))).contains("on alpha", "too large");
        assertThat(node.get(WEB).body().at("/disks/0/sizeMiB").asInt()).isEqualTo(64);
    }

    @Test
    void aRevertThatCouldNotFinishLeavesTheVmRunning() {
        create("");
        var vm = node.admin.vms().getFirst();
        var api =
                node.admin.context(
                        Limits.DEFAULT,
                        new Endpoint("127.0.0.1", 0, new Gate(Optional.empty()), Optional.empty()));
        var saved = SpecFields.of(vm.vm().spec());
        saved.withObject("/disks/0").put("image", "/backup/root.raw");
        Runnable revert = () -> new VmRestorer(api, Caller.ROOT).revert(vm, saved, 64 << 20);

        node.admin.storage = new ServerDesk.StorageTold(false, Optional.of(1L << 20));
        assertThatThrownBy(revert::run).hasMessageContaining("need 64 MiB");
        node.admin.storage = new ServerDesk.StorageTold(false, Optional.empty());
        node.admin.obstacles = Map.of();
        assertThatThrownBy(revert::run).hasMessageContaining("could not start");
        assertThat(node.admin.vms()).containsExactly(vm);
    }
}

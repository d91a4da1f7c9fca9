package dev.belay.feature.vm;

import static dev.belay.http.ProblemAssert.assertProblem;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.VmInput;
import dev.belay.http.FakeAdmin;
import dev.belay.http.TestNode;
import dev.belay.model.WireNames;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** One VM that is there already, several at once, and what another VM has. */
class VmCreationTest {
    private static final String DISK =
            "name: %s\nmemoryMiB: 128\ndisks: [{name: root, kind: %s, path: %s}]\n";

    private final TestNode node = new TestNode();

    @AfterEach
    void close() {
        node.close();
    }

    @Test
    void theSameVmAgainIsToldFromAnother() {
        node.create("web");

        var again = node.create("web");
        assertProblem(again, 409, "name-taken", "same specification");
        assertThat(again.body().path("asDescribed").asBoolean()).isTrue();

        var other =
                node.send(
                        "POST",
                        "/api/v1/vms?ifMissing=true",
                        "application/json",
                        TestNode.spec("web").replace("128", "256").replace("br0", "br1"));
        assertProblem(
                other,
                409,
                "name-taken",
                "memoryMiB is 128 (requested: 256",
                "nics[0].bridge is br0 (requested: br1");
        assertThat(other.body().path("asDescribed").asBoolean(true)).isFalse();
        assertThat(other.body().at("/differences/0/wished").asInt()).isEqualTo(256);
    }

    @Test
    void whoWantsItOnlyIfItIsMissingGetsWhatIsThere() {
        assertThat(create("?ifMissing=true", TestNode.spec("web")).status()).isEqualTo(201);
        node.send("POST", "/api/v1/vms/web/stop", "", "");

        var again = create("?ifMissing=true", TestNode.spec("web"));

        assertThat(again.status()).isEqualTo(200);
        assertThat(again.body().path("state").asText()).isEqualTo("Stopped");
    }

    @Test
    void severalAreMadeBeforeOneStarts() {
        var answer = create("", "%s\n---\n%s".formatted(TestNode.spec("web"), other("db")));

        assertThat(answer.status()).isEqualTo(201);
        assertThat(answer.body()).hasSize(2);
        assertThat(answer.body().findValuesAsText("state")).containsOnly("Running");
        assertThat(node.admin.requests)
                .extracting(request -> WireNames.of(request.getClass()))
                .containsExactly("Create", "Create", "Start", "Start");
    }

    @Test
    void allAreCheckedBeforeOneIsMade() {
        var text = "[%s, %s]".formatted(TestNode.spec("web"), other("db").replace("128", "9999"));

        assertProblem(create("", text), 422, "no-server-fits", "VM 'db': ");
        assertThat(node.admin.requests).isEmpty();
    }

    @Test
    void thoseThatWereMadeAreTakenAwayWhenOneIsRefused() {
        node.admin.refused = "db";

        var answer = create("", "[%s, %s]".formatted(TestNode.spec("web"), other("db")));

        assertProblem(answer, 409, "conflict", "rolled back");
        assertThat(node.get("/api/v1/vms").body()).isEmpty();
        assertThat(node.admin.requests).noneMatch(VmInput.Start.class::isInstance);
    }

    /** It may be one that somebody else made in the same moment, and runs. */
    @Test
    void aVmOfWhichNobodyKnowsWhoMadeItIsNotTakenAway() {
        node.admin.refused = "db";
        node.admin.cutOff = true;
        node.admin.lost.set(1);

        var answer = create("", "[%s, %s]".formatted(TestNode.spec("web"), other("db")));

        assertThat(answer.body().path("detail").asText())
                .contains("may not have created web", "before deleting");
        assertThat(node.admin.requests).noneMatch(VmInput.Delete.class::isInstance);
    }

    @Test
    void theFormatThatAServerFindsStaysWithTheVm() {
        node.admin.formats = Map.of(FakeAdmin.ALPHA, Map.of("root", "qcow2"));
        node.admin.obstacles = Map.of(FakeAdmin.ALPHA, List.of());

        create("", DISK.formatted("web", "shared", "/srv/web.img"));

        assertThat(node.get("/api/v1/vms/web").body().at("/disks/0/format").asText())
                .isEqualTo("qcow2");
    }

    @Test
    void aFormatThatNobodyCanTellIsAskedFor() {
        node.admin.formats =
                Map.of(
                        FakeAdmin.ALPHA, Map.of("root", "qcow2"),
                        FakeAdmin.BETA, Map.of("root", "raw"));
        var text = DISK.formatted("web", "shared", "/srv/web.img");
        assertProblem(create("", text), 422, "invalid-spec", "{alpha=qcow2, beta=raw}");

        node.admin.obstacles = Map.of();
        assertProblem(create("", text), 422, "invalid-spec", "no server", "raw or qcow2");
        assertThat(create("", text.replace(".img", ".raw")).status()).isEqualTo(201);
    }

    @Test
    void aMacOfAnotherVmIsRefusedWithItsName() {
        var mac = "\"bridge\": \"br0\", \"mac\": \"52:54:00:00:00:01\"";
        create("", TestNode.spec("web").replace("\"bridge\": \"br0\"", mac));

        assertProblem(
                create("", TestNode.spec("db").replace("\"bridge\": \"br0\"", mac)),
                422,
                "invalid-spec",
                "nics[0].mac: VM 'web'",
                "52:54:00:00:00:01 on br0");
    }

    @Test
    void aDiskOfAnotherVmIsRefusedWithItsName() {
        create("", DISK.formatted("web", "shared", "/srv/data.raw"));

        assertProblem(
                create("", DISK.formatted("db", "shared", "/srv/./data.raw")),
                422,
                "invalid-spec",
                "disks[0].path: VM 'web'",
                "two writers");
        assertProblem(
                create("", DISK.formatted("db", "ephemeral", "/srv/data.raw")),
                422,
                "invalid-spec",
                "VM 'web' writes");
    }

    @Test
    void aRescueVmMayHaveTheDiskOfOneThatIsStopped() {
        var web = DISK.formatted("web", "shared", "/srv/data.raw");
        create("?start=false", web);
        var rescue = create("", web.replace("web", "rescue"));
        assertThat(rescue.status()).isEqualTo(201);
        assertThat(rescue.body().path("warnings").toString()).contains("disk", "stopped VM 'web'");

        assertProblem(node.post("/api/v1/vms/web/start"), 409, "conflict", "VM 'rescue'", "disks");
        node.post("/api/v1/vms/rescue/stop");
        assertThat(node.post("/api/v1/vms/web/start").status()).isEqualTo(202);
    }

    @Test
    void whatNobodyWritesSeveralMayHave() {
        var iso = DISK.replace("path: %s", "path: %s, readOnly: true");
        assertThat(create("", iso.formatted("web", "shared", "/srv/x.iso")).status())
                .isEqualTo(201);
        assertThat(create("", iso.formatted("db", "local", "/srv/x.iso")).status()).isEqualTo(201);
        assertProblem(
                create("", DISK.formatted("shop", "shared", "/srv/x.iso")),
                422,
                "invalid-spec",
                "reads this file");
    }

    @Test
    void theSamePathOnTwoServersIsTwoFiles() {
        var on = "placement: {only: [%s]}\n";
        var disk = DISK.formatted("web", "local", "/srv/data.raw");
        create("", disk + on.formatted("alpha"));

        assertThat(create("", disk.replace("web", "db") + on.formatted("beta")).status())
                .isEqualTo(201);
        assertProblem(create("", disk.replace("web", "shop")), 422, "invalid-spec", "VM 'web'");
    }

    private static String other(String name) {
        return TestNode.spec(name).replace("192.0.2.7", "192.0.2.8");
    }

    private TestNode.Answer create(String query, String text) {
        return node.send("POST", "/api/v1/vms" + query, "application/yaml", text);
    }
}

package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.belay.lab.Lab;
import dev.belay.lab.TestVm;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Random;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Snapshots, incremental backups and disk growth, with a real guest at each level. */
@Tag("backup")
class SnapshotTest {
    @RegisterExtension
    static final LabExtension LAB =
            new LabExtension(
                    "snapshot", options -> options.withSettings("belay.calm.cool-down = 1s"));

    private static final int SHELL = 10;
    private static final long MIB = 1 << 20;

    private final Lab lab = LAB.lab();
    private final Cluster cluster = new Cluster(lab);

    @AfterEach
    void leaveAsFound() {
        lab.servers().forEach(lab::start);
        lab.awaitReady(Cluster.PATIENCE);
        lab.get("/api/v1/vms")
                .orElseThrow()
                .forEach(vm -> cluster.delete(vm.path("name").asText()));
    }

    @ParameterizedTest
    @ValueSource(strings = {"restart", "component", "system"})
    void aDiskGrowsAndIsReverted(String level) throws IOException {
        var guest = createWithShell(level);
        belay("vm protect %s --level %s --wait", level, level);
        awaitProtected(level);
        assertThat(guest.append("kept")).contains(1L);
        belay("vm snapshot %s one --wait", level);
        assertThat(guest.append("discarded")).contains(2L);
        belay("vm snapshot %s two --wait", level);

        var boot = guest.bootId();
        belay("vm change %s --disk data=200M", level);
        assertThat(guest.append("while it grows")).contains(3L);
        awaitProtected(level);
        assertThat(guest.bootId()).isEqualTo(boot);
        assertThat(guest.append("grown")).contains(4L);
        assertThat(guest.ask(SHELL, "cat /sys/block/vda/size"))
                .contains(String.valueOf(200 * MIB / 512));
        assertThat(
                        guest.ask(
                                SHELL,
                                "echo new | dd of=/dev/vda bs=1M seek=199 conv=fsync 2>/dev/null; echo $?"))
                .contains("0");
        for (var server : lab.servers()) {
            assertThat(leg(server, level)).hasSize(200 * MIB);
            try (var file = new RandomAccessFile(leg(server, level).toFile(), "r")) {
                file.seek(199 * MIB);
                assertThat(file.readLine()).isEqualTo("new");
            }
        }

        belay("vm snapshots %s --remove one", level);
        belay("vm revert %s two --yes --wait", level);
        cluster.awaitAnswer(guest);
        assertThat(guest.lines()).isEqualTo(2);
        // Only now: an emulated secondary can crash while the guest boots, and is then replaced.
        awaitProtected(level);
        assertThat(Files.mismatch(leg("alpha", level), leg("bravo", level))).isEqualTo(-1);

        // The VM needs the snapshot no longer, not even for a new second copy.
        belay("vm snapshots %s --remove two", level);
        assertThat(belay("vm snapshots %s", level)).contains("no snapshots");
        belay("vm migrate %s %s --wait", level, cluster.other(cluster.server(level)));
        awaitProtected(level);
        assertThat(guest.append("after")).contains(3L);
    }

    @Test
    void aRevertIsFinishedAfterAPowerCut() {
        var guest = cluster.create("cut", TestVm.Disk.MIRRORED);
        awaitProtected("cut");
        guest.append("kept");
        belay("vm snapshot cut one --wait");
        guest.append("discarded");
        var server = cluster.server("cut");

        lab.kill(server);
        belay("vm revert cut one --yes");

        cluster.awaitRunning("cut");
        lab.start(server);
        awaitProtected("cut");
        cluster.awaitAnswer(guest);
        assertThat(guest.lines()).isEqualTo(1);
        assertThat(belay("vm verify cut --no-repair")).doesNotContain("differ");
    }

    @Test
    void anIncrementalBackupHoldsOnlyTheChangesAndRestores(@TempDir Path folder)
            throws IOException {
        var random = new Random(1);
        var bytes = new byte[64 * (int) MIB];
        random.nextBytes(bytes);
        var image = Files.write(folder.resolve("full.raw"), bytes);
        var target = Files.createDirectory(folder.resolve("backups"));
        belay("vm create data --memory 64M --image %s --wait", image);
        awaitProtected("data");
        belay("vm stop data --kill --wait");
        var full = backUp(target);

        for (int k = 0; k < bytes.length / 4096 / 100; k++) {
            var block = new byte[4096];
            random.nextBytes(block);
            System.arraycopy(
                    block,
                    0,
                    bytes,
                    4096 * (1 + random.nextInt(bytes.length / 4096 - 1)),
                    block.length);
        }
        for (var server : lab.servers()) {
            Files.write(lab.disks(server).resolve("legs/data/root.raw"), bytes);
        }
        var increment = backUp(target);

        double ratio =
                (double) Files.size(increment.resolve("root.qcow2"))
                        / Files.size(full.resolve("root.qcow2"));
        System.out.printf("measured: the increment is %.2f%% of the full backup%n", 100 * ratio);
        assertThat(ratio).isLessThan(0.02);
        assertThat(belay("vm backup verify %s", target)).doesNotContain("damaged");
        belay("vm restore %s --as copy --wait", increment);
        assertThat(lab.disks(cluster.server("copy")).resolve("legs/copy/root.raw"))
                .hasBinaryContent(bytes);
        belay("vm clone data twin");
        belay("vm start twin --wait");
        assertThat(lab.disks(cluster.server("twin")).resolve("legs/twin/root.raw"))
                .hasBinaryContent(bytes);

        belay("vm clone data older --from %s", full.getFileName());
        belay("vm start older --wait");
        assertThat(lab.disks(cluster.server("older")).resolve("legs/older/root.raw"))
                .hasSameBinaryContentAs(image);

        var away = Files.move(full, folder.resolve("away"));
        var refusal =
                Api.call(lab, "POST", "/api/v1/vms/data/revert?to=" + increment.getFileName(), "");
        assertThat(refusal.detail())
                .contains("depends on the backup " + full.getFileName(), "Nothing was changed");
        Files.move(away, full);
        var third = backUp(target);
        assertThat(full).as("the increment, which is kept, needs it").exists();
        assertThat(Files.size(third.resolve("root.qcow2")))
                .as("a new chain")
                .isGreaterThan(60 * MIB);

        api("PUT", "/backup-pins/test?folder=" + increment);
        backUp(target);
        assertThat(api("DELETE", "/vms/data/backups/" + increment.getFileName()).toString())
                .contains("still needs");
        assertThat(full).as("the pinned increment needs it").exists();
        api("DELETE", "/backup-pins/test");
        backUp(target);
        assertThat(full).doesNotExist();
    }

    @Test
    void aRevertIsUndoneWhenItsSnapshotIsOnAServerThatIsDown() throws IOException {
        var guest = cluster.create("undo", TestVm.Disk.MIRRORED);
        awaitProtected("undo");
        guest.append("saved");
        belay("vm snapshot undo pre --wait");
        guest.append("after the snapshot");
        var readers = api("GET", "/vms/undo/backups").at("/0/servers");
        assertThat(readers).hasSize(1);
        stop("undo");
        addExtraDisk();
        start("undo", guest);
        awaitProtected("undo");
        stop("undo");

        assertThatThrownBy(() -> belay("vm revert undo pre")).hasMessageContaining("(extra)");
        assertThat(belay("vm revert undo pre --yes")).contains("detached: extra");
        assertThat(api("GET", "/disks").path("disks"))
                .filteredOn(file -> file.path("vm").asText().equals("undo"))
                .isNotEmpty()
                .noneMatch(file -> file.path("free").asBoolean());
        assertThat(addExtraDisk()).contains("'extra' is a new disk");

        var holder = readers.path(0).asText();
        lab.kill(holder);
        assertThat(belay("vm snapshots undo")).contains("pre", "unavailable", holder);
        assertThat(api("POST", "/vms/undo/snapshots?as=pre").toString()).contains("already has");
        await().atMost(Cluster.PATIENCE)
                .ignoreExceptions()
                .until(() -> belay("vm revert undo --undo").contains("again"));
        start("undo", guest);
        assertThat(guest.lines()).isEqualTo(2);

        lab.start(holder);
        awaitProtected("undo");
        assertThat(api("GET", "/vms/undo/backups").at("/0/servers")).isEqualTo(readers);
        belay("vm revert undo pre --yes --wait");
        cluster.awaitAnswer(guest);
        assertThat(guest.lines()).isEqualTo(1);
        awaitProtected("undo");
        stop("undo");
        belay("vm revert undo --undo");
        start("undo", guest);
        assertThat(guest.lines()).isEqualTo(2);
        awaitProtected("undo");
        assertThat(Files.mismatch(leg("alpha", "undo"), leg("bravo", "undo"))).isEqualTo(-1);
    }

    private String addExtraDisk() {
        var spec = (ObjectNode) cluster.vm("undo");
        spec.withArray("disks")
                .addObject()
                .put("name", "extra")
                .put("kind", "mirrored")
                .put("sizeMiB", 8);
        var answer = Api.call(lab, "PUT", "/api/v1/vms/undo", spec.toString());
        assertThat(answer.status()).as(answer.detail()).isEqualTo(202);
        return answer.body().path("warnings").toString();
    }

    private void stop(String vm) {
        belay("vm stop %s --kill --wait", vm);
    }

    private void start(String vm, Guest guest) {
        api("POST", "/vms/" + vm + "/start");
        cluster.awaitAnswer(guest);
    }

    private JsonNode api(String method, String path) {
        return Api.call(lab, method, "/api/v1" + path, "").body();
    }

    private Guest createWithShell(String name) {
        var guest = cluster.create(name, TestVm.Disk.MIRRORED);
        belay("vm stop %s --wait", name);
        var spec = (ObjectNode) cluster.vm(name);
        spec.put("commandLine", spec.path("commandLine").asText() + " belay.shell=" + SHELL);
        assertThat(Api.call(lab, "PUT", "/api/v1/vms/" + name, spec.toString()).status())
                .isEqualTo(202);
        belay("vm start %s", name);
        cluster.awaitAnswer(guest);
        return guest;
    }

    private Path backUp(Path target) throws IOException {
        var line =
                belay("vm backup data --to %s --keep 2 -o json", target)
                        .lines()
                        .filter(one -> one.startsWith("{"))
                        .findFirst()
                        .orElseThrow();
        return Path.of(new ObjectMapper().readTree(line).path("folder").asText());
    }

    private Path leg(String server, String vm) {
        return lab.disks(server).resolve("legs/%s/data.raw".formatted(vm));
    }

    private void awaitProtected(String name) {
        new DebianServer(lab, name, "").awaitProtected();
    }

    private String belay(String words, Object... values) {
        try {
            return Script.run(
                    ("../../belay " + words.formatted(values) + " --lab " + lab.name()).split(" "));
        } catch (Exception e) {
            throw new IllegalStateException(e);
        }
    }
}

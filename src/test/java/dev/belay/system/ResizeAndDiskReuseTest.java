package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.input.Mappers;
import java.util.List;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/** Resizes a VM, deletes it, and reuses its disk in a new VM. No acknowledged write may be lost. */
@Tag("disks")
class ResizeAndDiskReuseTest {
    private static final String VM = "changed";
    private static final Pattern OLD_DISKS_HINT = Pattern.compile("--with-old-disks=(e[0-9]+)");
    private static final String VM_PATH = "/api/v1/vms/" + VM;

    @RegisterExtension static final LabExtension LAB = LabExtension.shared();

    private final ClusterDriver cluster = new ClusterDriver(LAB.lab());

    private JsonNode callApi(String method, String path, String body) {
        var response = RawApi.call(cluster.lab(), method, path, body);
        assertThat(response.status())
                .as("%s %s: %s", method, path, response.body())
                .isLessThan(300);
        return response.body();
    }

    private void stopVm() {
        callApi("POST", VM_PATH + "/stop?kill=true", "");
        await().atMost(ClusterDriver.TIMEOUT)
                .ignoreExceptions()
                .until(() -> cluster.vm(VM).path("state").asString().equals("Stopped"));
    }

    private List<String> diskCopySizesMiB() {
        return callApi("GET", "/api/v1/disks", "")
                .path("disks")
                .valueStream()
                .filter(file -> file.path("vm").asString().equals(VM))
                .map(file -> file.path("sizeMiB").asString())
                .toList();
    }

    private ObjectNode specToRecreateVm() {
        var vm = cluster.vm(VM);
        var spec = Mappers.PLAIN.createObjectNode();
        for (var field : new String[] {"name", "memoryMiB", "kernel", "initrd", "commandLine"}) {
            spec.set(field, vm.path(field));
        }
        var disk = spec.putArray("disks").addObject();
        disk.put("name", "data").put("kind", "mirrored");
        disk.set("sizeMiB", vm.at("/disks/0/sizeMiB"));
        spec.putArray("nics").addObject().put("bridge", "br0");
        return spec;
    }

    @Test
    void keepsDataWhenVmIsResizedAndNewVmInheritsDisk() {
        var mirroredVm = MirroredVmDriver.create(cluster, VM);
        var guest = mirroredVm.guest();
        assertThat(guest.appendLineToDisk("first")).contains(1L);

        stopVm();
        callApi(
                "PATCH",
                VM_PATH,
                "{\"memoryMiB\": 160, \"disks\": [{\"name\": \"data\", \"sizeMiB\": 96}]}");
        callApi("POST", VM_PATH + "/start", "");
        mirroredVm.awaitMirrored();
        assertThat(guest.diskLineCount()).isEqualTo(1);
        assertThat(diskCopySizesMiB()).containsExactly("96", "96");
        var failedServer = cluster.serverOf(VM);
        mirroredVm.assertFailsOver(() -> cluster.lab().cutPower(failedServer));
        cluster.lab().start(failedServer);
        mirroredVm.awaitMirrored();

        var spec = specToRecreateVm();
        var linesBeforeDeletion = guest.diskLineCount();
        cluster.deleteVm(VM);
        var hint = OLD_DISKS_HINT.matcher(createVm("", spec).path("warnings").toString());
        assertThat(hint.find()).isTrue();
        cluster.awaitReachable(guest);
        assertThat(guest.diskLineCount()).isZero();

        // The warning above suggested a way to reuse the old disks. That must work even though the
        // new VM has since started with an empty disk.
        cluster.deleteVm(VM);
        createVm("?disks=" + hint.group(1), spec);
        mirroredVm.awaitMirrored();
        assertThat(guest.diskLineCount()).isEqualTo(linesBeforeDeletion);

        var latestEpoch = cluster.epoch(VM);
        cluster.deleteVm(VM);
        createVm("?of=%s&disks=e%d".formatted(VM, latestEpoch), spec.put("name", "renamed"));
        cluster.awaitRunning("renamed");
        cluster.awaitReachable(guest);
        assertThat(guest.diskLineCount()).isEqualTo(linesBeforeDeletion);
    }

    /**
     * Creates a VM. In the query, "of" names the deleted VM whose disks to reuse, and "disks" gives
     * that VM's last epoch (run number), such as "e7".
     */
    private JsonNode createVm(String query, ObjectNode spec) {
        return callApi("POST", "/api/v1/vms" + query, spec.toString());
    }
}

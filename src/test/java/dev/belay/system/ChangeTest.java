package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.List;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** A VM gets larger, and its disk outlives it. No acknowledged line is lost by either. */
@Tag("disks")
class ChangeTest {
    private static final String VM = "changed";
    private static final Pattern WHOSE = Pattern.compile("--with-old-disks=(e[0-9]+)");
    private static final String PATH = "/api/v1/vms/" + VM;

    @RegisterExtension static final LabExtension LAB = LabExtension.shared();

    private final Cluster cluster = new Cluster(LAB.lab());

    private JsonNode call(String method, String path, String body) {
        var answer = Api.call(cluster.lab(), method, path, body);
        assertThat(answer.status()).as("%s %s: %s", method, path, answer.body()).isLessThan(300);
        return answer.body();
    }

    private void stop() {
        call("POST", PATH + "/stop?kill=true", "");
        await().atMost(Cluster.PATIENCE)
                .ignoreExceptions()
                .until(() -> cluster.vm(VM).path("state").asText().equals("Stopped"));
    }

    /** Others have left theirs in the same lab. */
    private List<String> sizes() {
        return call("GET", "/api/v1/disks", "")
                .path("disks")
                .valueStream()
                .filter(file -> file.path("vm").asText().equals(VM))
                .map(file -> file.path("sizeMiB").asText())
                .toList();
    }

    /** As it was created, in the words of a specification. */
    private ObjectNode spec() {
        var now = cluster.vm(VM);
        var spec = new ObjectMapper().createObjectNode();
        for (var field : new String[] {"name", "memoryMiB", "kernel", "initrd", "commandLine"}) {
            spec.set(field, now.path(field));
        }
        var disk = spec.putArray("disks").addObject();
        disk.put("name", "data").put("kind", "mirrored");
        disk.set("sizeMiB", now.at("/disks/0/sizeMiB"));
        spec.putArray("nics").addObject().put("bridge", "br0");
        return spec;
    }

    @Test
    void aVmGrowsAndAnHeirGoesOnWithItsDisk() {
        var copied = CopiedVm.create(cluster, VM);
        var guest = copied.guest();
        assertThat(guest.append("first")).contains(1L);

        stop();
        call(
                "PATCH",
                PATH,
                "{\"memoryMiB\": 160, \"disks\": [{\"name\": \"data\", \"sizeMiB\": 96}]}");
        call("POST", PATH + "/start", "");
        copied.awaitMirrored();
        assertThat(guest.lines()).isEqualTo(1);
        assertThat(sizes()).containsExactly("96", "96");
        var lost = cluster.server(VM);
        copied.startsElsewhere(() -> cluster.lab().kill(lost));
        cluster.lab().start(lost);
        copied.awaitMirrored();

        var spec = spec();
        var lines = guest.lines();
        cluster.delete(VM);
        var hint = WHOSE.matcher(create("", spec).path("warnings").toString());
        assertThat(hint.find()).isTrue();
        cluster.awaitAnswer(guest);
        assertThat(guest.lines()).isZero();

        // Whoever reads the hint only then follows it.
        cluster.delete(VM);
        create("?disks=" + hint.group(1), spec);
        copied.awaitMirrored();
        assertThat(guest.lines()).isEqualTo(lines);

        var newest = cluster.epoch(VM);
        cluster.delete(VM);
        create("?of=%s&disks=e%d".formatted(VM, newest), spec.put("name", "renamed"));
        cluster.awaitRunning("renamed");
        cluster.awaitAnswer(guest);
        assertThat(guest.lines()).isEqualTo(lines);
    }

    private JsonNode create(String query, ObjectNode spec) {
        return call("POST", "/api/v1/vms" + query, spec.toString());
    }
}

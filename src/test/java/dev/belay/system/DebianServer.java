package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.belay.lab.Lab;
import dev.belay.programs.DebianGuest;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Objects;
import java.util.stream.Collectors;

/** A VM of what {@code deployment/guest/server.sh} makes, with a SATA disk and an e1000e card. */
record DebianServer(Lab lab, String name, String address) {
    private static final ObjectMapper JSON = new ObjectMapper();

    /** Returns when it answers. */
    static DebianServer create(Lab lab, String name, String firmware) throws IOException {
        return create(
                lab,
                name,
                JSON.readTree(
                        """
                        {"memoryMiB": 384, "firmware": "%s", "guestAgent": true,
                         "disks": [{"name": "root", "kind": "mirrored", "bus": "sata", "image": "%s"}],
                         "nics": [{"bridge": "br0", "model": "e1000e"}]}\
                        """
                                .formatted(firmware, file("disk"))));
    }

    /** Makes a VM of a backup, with an address of its own, and returns when it answers. */
    static DebianServer restore(Lab lab, String name, Path backup) throws IOException {
        var spec = (ObjectNode) JSON.readTree(backup.resolve("vm.json").toFile());
        return create(lab, name, spec.put("level", "restart"));
    }

    private static DebianServer create(Lab lab, String name, JsonNode spec) {
        var vm =
                lab.vm(
                        name,
                        address -> {
                            ((ObjectNode) spec.at("/nics/0"))
                                    .put("mac", mac(address))
                                    .put("address", address);
                            return ((ObjectNode) spec).put("name", name);
                        });
        var server = new DebianServer(lab, name, vm.address());
        server.awaitBoot();
        return server;
    }

    /** The guest takes its address from its MAC. */
    static String mac(String address) {
        return Arrays.stream(address.split("\\.", -1))
                .map(part -> "%02x".formatted(Integer.parseInt(part)))
                .collect(Collectors.joining(":", "52:54:", ""));
    }

    static Path file(String name) {
        return Path.of(
                Objects.requireNonNull(
                        System.getenv("BELAY_GUEST_SERVER"),
                        "./belay test sets BELAY_GUEST_SERVER"),
                name);
    }

    Guest guest() {
        return new Guest(address);
    }

    void awaitBoot() {
        await().atMost(DebianGuest.BOOT).until(guest()::answers);
        await().atMost(DebianGuest.BOOT).until(() -> begin("true").waitFor() == 0);
    }

    /** Waits until a second server has all that the VM needs. */
    void awaitProtected() {
        await().atMost(Cluster.PATIENCE)
                .ignoreExceptions()
                .untilAsserted(() -> {
                    var vm = new Cluster(lab).vm(name);
                    assertThat(vm.path("protection").asText())
                            .as("%s", vm.path("explanation"))
                            .isEqualTo("PROTECTED");
                });
    }

    /**
     * @param what {@code /protect?level=system}, say
     */
    Api.Answer tell(String what) {
        return Api.call(lab, "POST", "/api/v1/vms/" + name + what, "");
    }

    /** Runs a line of the shell as its root, and returns what that printed. */
    String run(String line) throws IOException, InterruptedException {
        var ssh = begin(line);
        var said = new String(ssh.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        assertThat(ssh.waitFor()).as("%s: %s", line, said).isZero();
        return said.strip();
    }

    private Process begin(String line) {
        try {
            return new ProcessBuilder(
                            "ssh",
                            "-n",
                            "-F",
                            "none",
                            "-i",
                            file("key").toString(),
                            "-oBatchMode=yes",
                            "-oStrictHostKeyChecking=no",
                            "-oUserKnownHostsFile=/dev/null",
                            "-oLogLevel=ERROR",
                            "-oConnectTimeout=60",
                            "-oServerAliveInterval=60",
                            "root@" + address,
                            line)
                    .redirectErrorStream(true)
                    .start();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Has the cluster plan backups, and returns the first one when it is whole. */
    JsonNode backUp(Path folder) {
        var plan = "/api/v1/vms/" + name + "/backup/plan";
        var planned = Api.call(lab, "PUT", plan, "{\"to\": \"%s\"}".formatted(folder));
        assertThat(planned.status()).as(planned.detail()).isEqualTo(200);
        var tried =
                await().atMost(Cluster.PATIENCE)
                        .until(
                                () -> Api.call(lab, "GET", "/api/v1/backups", "").body().path(0),
                                one -> one.hasNonNull("saved") || one.hasNonNull("failed"));
        assertThat(tried.hasNonNull("saved")).as("%s", tried).isTrue();
        assertThat(Api.call(lab, "DELETE", plan, "").status()).isEqualTo(200);
        return tried.path("saved");
    }
}

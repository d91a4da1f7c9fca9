package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.input.Mappers;
import dev.belay.lab.Lab;
import dev.belay.programs.DebianGuest;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Objects;
import java.util.stream.Collectors;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.ObjectMapper;
import tools.jackson.databind.node.ObjectNode;

/**
 * A test VM with a SATA disk and an e1000e NIC. It runs the Debian server image that {@code
 * deployment/guest/server.sh} builds.
 */
record DebianTestVm(Lab lab, String name, String address) {
    private static final ObjectMapper JSON = Mappers.PLAIN;

    /** Creates the VM, and waits until its guest responds. */
    static DebianTestVm create(Lab lab, String name, String firmware) throws IOException {
        return create(
                lab,
                name,
                JSON.readTree(
                        """
                        {"memoryMiB": 384, "firmware": "%s", "guestAgent": true,
                         "disks": [{"name": "root", "kind": "mirrored", "bus": "sata", "image": "%s"}],
                         "nics": [{"bridge": "br0", "model": "e1000e"}]}\
                        """
                                .formatted(firmware, artifactPath("disk"))));
    }

    /** Restores a backup as a new VM with its own address, and waits until its guest responds. */
    static DebianTestVm restore(Lab lab, String name, Path backup) throws IOException {
        var spec = (ObjectNode) JSON.readTree(backup.resolve("vm.json").toFile());
        return create(lab, name, spec.put("level", "restart"));
    }

    private static DebianTestVm create(Lab lab, String name, JsonNode spec) {
        var vm =
                lab.createVm(
                        name,
                        address -> {
                            ((ObjectNode) spec.at("/nics/0"))
                                    .put("mac", macFor(address))
                                    .put("address", address);
                            return ((ObjectNode) spec).put("name", name);
                        });
        var debianVm = new DebianTestVm(lab, name, vm.address());
        debianVm.awaitBoot();
        return debianVm;
    }

    /** Encodes an IP address in a MAC address, which the guest decodes to configure its network. */
    static String macFor(String address) {
        return Arrays.stream(address.split("\\.", -1))
                .map(octet -> "%02x".formatted(Integer.parseInt(octet)))
                .collect(Collectors.joining(":", "52:54:", ""));
    }

    /** Returns a file that the image build produced, such as the disk or the SSH key. */
    static Path artifactPath(String name) {
        return Path.of(
                Objects.requireNonNull(
                        System.getenv("BELAY_GUEST_SERVER"),
                        "./belay test sets BELAY_GUEST_SERVER"),
                name);
    }

    GuestClient guest() {
        return new GuestClient(address);
    }

    void awaitBoot() {
        await().atMost(DebianGuest.BOOT_TIMEOUT).until(guest()::isReachable);
        await().atMost(DebianGuest.BOOT_TIMEOUT).until(() -> startSsh("true").waitFor() == 0);
    }

    void awaitProtected() {
        await().atMost(ClusterDriver.TIMEOUT)
                .ignoreExceptions()
                .untilAsserted(() -> {
                    var vm = new ClusterDriver(lab).vm(name);
                    assertThat(vm.path("protection").asString())
                            .as("%s", vm.path("explanation"))
                            .isEqualTo("PROTECTED");
                });
    }

    /** Requests an action on the VM, such as {@code /protect?level=system}. */
    RawApi.Response postAction(String actionPath) {
        return RawApi.call(lab, "POST", "/api/v1/vms/" + name + actionPath, "");
    }

    /** Runs a shell command as root in the guest, and returns its output. */
    String run(String command) throws IOException, InterruptedException {
        var ssh = startSsh(command);
        var output = new String(ssh.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        assertThat(ssh.waitFor()).as("%s: %s", command, output).isZero();
        return output.strip();
    }

    private Process startSsh(String command) {
        try {
            return new ProcessBuilder(
                            "ssh",
                            "-n",
                            "-F",
                            "none",
                            "-i",
                            artifactPath("key").toString(),
                            "-oBatchMode=yes",
                            "-oStrictHostKeyChecking=no",
                            "-oUserKnownHostsFile=/dev/null",
                            "-oLogLevel=ERROR",
                            "-oConnectTimeout=60",
                            "-oServerAliveInterval=60",
                            "root@" + address,
                            command)
                    .redirectErrorStream(true)
                    .start();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Backs up the VM by setting a temporary backup plan, and returns the completed backup. */
    JsonNode backUp(Path directory) {
        var planPath = "/api/v1/vms/" + name + "/backup/plan";
        var planResponse =
                RawApi.call(lab, "PUT", planPath, "{\"to\": \"%s\"}".formatted(directory));
        assertThat(planResponse.status()).as(planResponse.errorText()).isEqualTo(200);
        var planStatus =
                await().atMost(ClusterDriver.TIMEOUT)
                        .until(
                                () -> RawApi.call(lab, "GET", "/api/v1/backups", "").body().path(0),
                                status ->
                                        status.hasNonNull("saved") || status.hasNonNull("failed"));
        assertThat(planStatus.hasNonNull("saved")).as("%s", planStatus).isTrue();
        assertThat(RawApi.call(lab, "DELETE", planPath, "").status()).isEqualTo(200);
        return planStatus.path("saved");
    }
}

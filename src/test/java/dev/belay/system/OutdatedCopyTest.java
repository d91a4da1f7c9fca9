package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.lab.Lab;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.UUID;
import java.util.stream.StreamSupport;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** A server loses its link to the other server, and then fails with the only up-to-date disks. */
@Tag("disks")
class OutdatedCopyTest {
    private static final List<String> VMS = List.of("copied", "twin");

    @RegisterExtension static final LabExtension LAB = LabExtension.shared();

    @Test
    void startsFromFormerMirrorAndSecondaryAndKeepsNewerFiles() throws Exception {
        var lab = LAB.lab();
        var cluster = new ClusterDriver(lab);
        var mirrored = MirroredVmDriver.create(cluster, "copied");
        var twin = MirroredVmDriver.create(cluster, "twin");
        var guests = List.of(mirrored.guest(), twin.guest());
        var lost = cluster.serverOf("copied");
        var survivor = cluster.otherServer(lost);
        twin.postAction("/move?to=" + lost);
        await().atMost(ClusterDriver.TIMEOUT).until(() -> cluster.serverOf("twin").equals(lost));
        twin.setProtectionLevel("system");
        awaitState(cluster, "twin", "Lockstep");
        var lineCounts =
                guests.stream().map(guest -> guest.appendLineToDisk("kept").orElseThrow()).toList();

        // Kill the secondary, because either instance could win if only the link failed.
        lab.qemuProcesses("twin").stream()
                .filter(qemu -> qemu.node().equals(survivor))
                .forEach(qemu -> ProcessHandle.of(qemu.pid()).orElseThrow().destroyForcibly());
        lab.cutNetwork(lost, survivor, Lab.Direction.BOTH);
        // A resync is prepared, but cannot reach the copy.
        await().atMost(ClusterDriver.TIMEOUT)
                .until(() ->
                        VMS.stream().allMatch(vm -> Files.exists(file(survivor, vm, "mark.json"))));
        var newerLine = UUID.randomUUID().toString();
        for (var guest : guests) {
            cluster.awaitReachable(guest);
            assertThat(guest.appendLineToDisk(newerLine)).isPresent();
        }
        assertThat(belay(false, "vm start copied --from-outdated-copy --yes")).contains("running");

        lab.cutPower(lost);
        await().atMost(ClusterDriver.TIMEOUT)
                .ignoreExceptions()
                .until(() -> {
                    belay(true, "server confirm-off " + lost + " --yes-i-checked");
                    return VMS.stream()
                            .allMatch(vm ->
                                    cluster.vm(vm).path("state").asString().equals("Waiting"));
                });
        assertThat(belay(false, "status")).contains("start copied --from-outdated-copy");
        assertThat(belay(false, "vm start copied --from-outdated-copy"))
                .contains("The copy on " + survivor + " fell behind at 2", "add --yes");

        for (var vm : VMS) {
            belay(true, "vm start " + vm + " --from-outdated-copy --yes");
        }
        guests.forEach(cluster::awaitReachable);
        assertThat(guests.stream().map(GuestClient::diskLineCount).toList()).isEqualTo(lineCounts);

        lab.start(lost);
        lab.nodes().forEach(lab::healNetwork);
        mirrored.awaitMirrored();
        awaitState(cluster, "twin", "Lockstep");
        try (var kept =
                Files.newDirectoryStream(
                        lab.disksDirectory(lost).resolve("legs"), "copied.before-*")) {
            assertThat(StreamSupport.stream(kept.spliterator(), false).toList())
                    .anySatisfy(directory ->
                            assertThat(
                                            Files.readString(
                                                            directory.resolve("data.raw"),
                                                            StandardCharsets.ISO_8859_1)
                                                    .indexOf(newerLine))
                                    .isNotNegative());
        }
        assertThat(belay(true, "vm disks copied")).contains("start from an outdated copy");
    }

    private static Path file(String server, String vm, String name) {
        return LAB.lab().disksDirectory(server).resolve("legs").resolve(vm).resolve(name);
    }

    private static void awaitState(ClusterDriver cluster, String vm, String state) {
        await().atMost(ClusterDriver.TIMEOUT)
                .ignoreExceptions()
                .untilAsserted(
                        () -> assertThat(cluster.vm(vm).path("state").asString()).isEqualTo(state));
    }

    private static String belay(boolean succeeds, String arguments)
            throws IOException, InterruptedException {
        var command = "../../belay " + arguments + " --lab " + LAB.lab().name();
        var process = Script.processBuilder(command.split(" ", -1)).start();
        var output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        if ((process.waitFor() == 0) != succeeds) {
            throw new IOException(command + ": " + output);
        }
        return output.replaceAll("\\s+", " ");
    }
}

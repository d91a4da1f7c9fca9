package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.programs.MemoryLoad;
import dev.belay.programs.MemoryLoad.Change;
import java.io.IOException;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Asks for memory copies that cannot finish, because the guest must not be slowed down. */
@Tag("lockstep")
class DeclinedCopyTest {
    private static final String VM = "busy";
    private static final String RATES =
            "the guest wrote \\d+ MB/s of memory, and the link carried [\\d.]+ MB/s";

    @RegisterExtension
    static final LabExtension LAB =
            new LabExtension(
                    "declined", options -> options.withSettings("belay.qemu.max-throttle = 0"));

    @Test
    void vmKeepsItsMirrorAndTheStatusNamesBothRates() throws IOException {
        var lab = LAB.lab();
        var cluster = new ClusterDriver(lab);
        var guest =
                new GuestClient(
                        lab.createVm(VM, address -> MemoryLoad.spec(VM, address, 320)).address());
        var driver = new MirroredVmDriver(cluster, VM, guest);
        driver.awaitMirrored();
        var server = cluster.serverOf(VM);
        lab.servers().forEach(name -> lab.limitBandwidth(name, 240));
        try (var load = new MemoryLoad(guest.address(), 160)) {
            load.write(200, Change.WHOLE_PAGE);

            driver.postAction("/move");
            cluster.awaitField(VM, "explanation", "live migration was declined.*" + RATES);
            cluster.awaitField(VM, "movingTo", "null");
            driver.awaitMirrored();

            assertThatThrownBy(() ->
                            cluster.belay("vm protect %s --level system --wait".formatted(VM)))
                    .hasMessageFindingMatch("did not enter lockstep.*" + RATES);
            assertThat(cluster.vm(VM).path("explanation").asString())
                    .contains("its disks are mirrored");
            assertThat(cluster.serverOf(VM)).isEqualTo(server);

            load.pause();
            cluster.belay("vm protect %s --level system --wait".formatted(VM));
            assertThat(cluster.vm(VM).has("declined")).isFalse();
            assertThat(load.isMemoryIntact()).isTrue();
            assertThat(lab.get("/api/v1/events?from=1&max=1000").orElseThrow().toString())
                    .contains("MirrorReached")
                    .doesNotContain("SoloGranted");
        }
    }
}

package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.time.Instant;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/**
 * Damages the disk copies of a lockstep pair. The damaged member must leave it, unnoticed by the
 * guest.
 */
@Tag("lockstep")
class LockstepDamageTest {
    @RegisterExtension static final LabExtension LAB = LabExtension.shared();

    @Test
    void rebuildsEitherMembersCopyWithoutReboot() throws IOException {
        var cluster = new ClusterDriver(LAB.lab());
        var vm = DiskCopiesDriver.create(cluster, "harmed", "SYSTEM");
        var bootId = vm.guest().bootId();
        var block = vm.writeBlock();
        var primary = vm.primary();
        var secondary = vm.peer();

        var since = Instant.now();
        vm.on(secondary).truncate(0);
        vm.awaitIncident(since, secondary, "emptied|shortened");
        vm.awaitProtected();
        assertThat(vm.primary()).isEqualTo(primary);
        vm.assertIntactEverywhere(block);

        vm.on(primary).delete();
        vm.awaitIncident(since, primary, "deleted while it was in use");
        vm.awaitProtected();
        assertThat(vm.primary()).isEqualTo(secondary);
        vm.assertIntactEverywhere(block);
        assertThat(vm.guest().bootId()).isEqualTo(bootId);
    }
}

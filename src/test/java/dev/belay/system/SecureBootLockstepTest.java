package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.lab.SteadyClient;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Runs Debian with Secure Boot, a SATA disk and an e1000e NIC in lockstep. */
@Tag("guests")
class SecureBootLockstepTest {
    private static final String VM = "secure";

    @RegisterExtension static final LabExtension LAB = new LabExtension("secure2");

    private final ClusterDriver cluster = new ClusterDriver(LAB.lab());

    @Test
    void uefiVariableSurvivesTakeoverAndColdStart() throws Exception {
        var vm = DebianTestVm.create(LAB.lab(), VM, "uefi-secure");
        var bootId = vm.guest().bootId();
        assertThat(vm.postAction("/protect?level=system").status()).isEqualTo(202);
        LAB.lab().awaitLockstep(VM, ClusterDriver.TIMEOUT.multipliedBy(3));

        try (var client = LockstepVmDriver.connectClient(vm.address())) {
            // Each instance writes a different value, so only a checkpoint can make them agree.
            vm.run(SecureBootTest.DEFINE_NOTE_FUNCTION + "note $(date +%N)");
            var value = SecureBootTest.readVariable(vm);
            assertThat(value).hasSize(9);
            assertThat(cluster.vm(VM).path("failovers").asInt()).isZero();

            LAB.lab().cutPower(cluster.serverOf(VM));
            assertThat(client.awaitMoreReplies()).matches(SteadyClient.Stats::isErrorFree);
            assertThat(SecureBootTest.readVariable(vm)).isEqualTo(value);
            assertThat(vm.guest().bootId()).isEqualTo(bootId);

            ProcessHandle.of(LAB.lab().qemuProcesses(VM).getFirst().pid())
                    .orElseThrow()
                    .destroyForcibly();
            vm.awaitBoot();
            assertThat(vm.guest().bootId()).isNotEqualTo(bootId);
            assertThat(SecureBootTest.readVariable(vm)).isEqualTo(value);
            SecureBootTest.assertSecureBootEnabled(vm);
        }
    }
}

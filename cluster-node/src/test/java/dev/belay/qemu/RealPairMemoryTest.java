package dev.belay.qemu;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.model.PairPurpose;
import dev.belay.model.spec.DiskSpec;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests that a pair can run for a long time. Even an idle one takes 200,000 checkpoints a day. */
@Tag("lockstep")
@Timeout(1800)
class RealPairMemoryTest {
    private static final int ROUNDS = Boolean.getBoolean("belay.deep") ? 199 : 31;
    private static final int CHECKPOINTS_PER_ROUND = 20;
    private static final long MAX_GROWTH_PER_CHECKPOINT_KIB = 2;
    private static final long MAX_PRIMARY_GROWTH_KIB = 32 << 10;

    private static final Pattern WRITABLE_MEMORY = Pattern.compile("VmData:\\s+(\\d+)");

    /** Uses the median round, because a healthy heap also grows and shrinks occasionally. */
    @Test
    void checkpointsLeakNoMemory() throws Exception {
        try (var lab = new PairLab()) {
            lab.useDataDisk(DiskSpec.TPM_STATE, PairPurpose.LOCKSTEP);
            lab.useSpec(lab.spec().withScreen(Optional.of(true)).withGuestAgent(true));
            lab.start(lab.a, 1);
            lab.enterLockstep(1);
            var primary = lab.qemuProcess(lab.a, 1);
            var secondary = lab.qemuProcess(lab.b, 2);
            var primaryGrowth = new ArrayList<Long>();
            var secondaryGrowth = new ArrayList<Long>();

            for (int round = 0; round < ROUNDS; round++) {
                long primaryBefore = allocatedKib(primary);
                long secondaryBefore = allocatedKib(secondary);
                forceCheckpoints(lab);
                primaryGrowth.add(allocatedKib(primary) - primaryBefore);
                secondaryGrowth.add(allocatedKib(secondary) - secondaryBefore);
            }

            System.out.printf(
                    "measured: KiB per round on the primary %s, on the secondary %s%n",
                    primaryGrowth, secondaryGrowth);
            assertThat(
                            lab.a
                                    .hypervisor()
                                    .inspector()
                                    .lockstepStatistics()
                                    .getFirst()
                                    .divergedCheckpoints())
                    .isGreaterThan(ROUNDS * CHECKPOINTS_PER_ROUND / 2);
            assertThat(List.of(primaryGrowth, secondaryGrowth))
                    .allSatisfy(growth ->
                            assertThat(growth.stream().sorted().toList().get(ROUNDS / 2))
                                    .isLessThan(
                                            CHECKPOINTS_PER_ROUND * MAX_GROWTH_PER_CHECKPOINT_KIB));
            // A buffer that grows by doubling leaves the median at zero.
            assertThat(primaryGrowth.stream().mapToLong(Long::longValue).sum())
                    .as("total growth of the primary")
                    .isLessThan(MAX_PRIMARY_GROWTH_KIB);
        }
    }

    /** Each new connection needs a checkpoint. */
    private static void forceCheckpoints(PairLab lab) throws IOException {
        for (int index = 0; index < CHECKPOINTS_PER_ROUND; index++) {
            try (var connection = IdleEchoConnection.connect(lab.guestAddress(), 7, 60_000)) {
                connection.verifyEcho();
            }
        }
    }

    /** Unlike the resident size, this does not change when the guest touches more of its memory. */
    private static long allocatedKib(ProcessHandle qemu) throws IOException {
        var status = Files.readString(Path.of("/proc/" + qemu.pid(), "status"));
        return Long.parseLong(
                WRITABLE_MEMORY.matcher(status).results().findFirst().orElseThrow().group(1));
    }
}

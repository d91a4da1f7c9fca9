package dev.belay.qemu;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.model.PairPurpose;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests that a pair can run for a long time. Even an idle one takes 200,000 checkpoints a day. */
@Tag("lockstep")
@Timeout(1800)
class RealPairMemoryTest {
    private static final int CHECKPOINTS = Boolean.getBoolean("belay.deep") ? 5000 : 400;

    /** Covers the free memory that QEMU's allocator keeps. */
    private static final long MAX_GROWTH_KIB = 16 << 10;

    /** Larger mappings hold the guest's memory and translated code, which fill up over time. */
    private static final long MAX_HEAP_MAPPING_KIB = 100 << 10;

    private static final Pattern MAPPING =
            Pattern.compile("(?ms)^Size: +(\\d+).*?^Anonymous: +(\\d+)");

    @Test
    void checkpointsLeakNoMemory() throws Exception {
        try (var lab = new PairLab()) {
            lab.useDataDisk(PairLab.disk("data"), PairPurpose.LOCKSTEP);
            lab.start(lab.a, 1);
            lab.enterLockstep(1);
            var primary = lab.qemuProcess(lab.a, 1);
            var secondary = lab.qemuProcess(lab.b, 2);
            forceCheckpoints(lab, 50);
            long primaryBefore = heapKib(primary);
            long secondaryBefore = heapKib(secondary);

            forceCheckpoints(lab, CHECKPOINTS);

            long primaryGrowth = heapKib(primary) - primaryBefore;
            long secondaryGrowth = heapKib(secondary) - secondaryBefore;
            System.out.printf(
                    "measured: in %d checkpoints, the primary grew by %d KiB and the secondary by %d KiB%n",
                    CHECKPOINTS, primaryGrowth, secondaryGrowth);
            assertThat(primaryGrowth).isLessThan(MAX_GROWTH_KIB);
            assertThat(secondaryGrowth).isLessThan(MAX_GROWTH_KIB);
        }
    }

    /** Each new connection needs a checkpoint. */
    private static void forceCheckpoints(PairLab lab, int count) throws IOException {
        for (int index = 0; index < count; index++) {
            try (var connection = IdleEchoConnection.connect(lab.guestAddress(), 7, 60_000)) {
                connection.verifyEcho();
            }
        }
    }

    private static long heapKib(ProcessHandle qemu) throws IOException {
        return MAPPING.matcher(Files.readString(Path.of("/proc/" + qemu.pid(), "smaps")))
                .results()
                .filter(mapping -> Long.parseLong(mapping.group(1)) < MAX_HEAP_MAPPING_KIB)
                .mapToLong(mapping -> Long.parseLong(mapping.group(2)))
                .sum();
    }
}

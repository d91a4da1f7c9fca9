package dev.belay.qemu.lockstep;

import java.io.IOException;
import java.util.Arrays;
import java.util.List;

/**
 * Checks that page deltas leave a secondary with exactly the primary's memory. A byte changes in
 * the last pass before lockstep, and then changes back, which a delta from a stale cache would
 * omit.
 *
 * @param busyAddress a byte that the guest keeps setting to the same value
 */
record DeltaSelfTest(BareMachine primary, BareMachine secondary, int busyAddress) {
    private static final int MEMORY_BYTES = 16 << 20;
    private static final int CHECKPOINTS = 3;

    boolean keepsMemoriesEqual() throws IOException {
        int revertedAddress = busyAddress + 100;
        int counterAddress = busyAddress + 200;
        copyUntilPageIsCached(counterAddress);
        primary.write(revertedAddress, 1);
        primary.monitor("migrate_continue pre-switchover");
        secondary.waitUntil(() -> secondary.migration().path("status").asString("").equals("colo"));
        primary.waitUntil(() -> primary.migration().path("status").asString("").equals("colo"));

        primary.write(revertedAddress, 0);
        for (int checkpoint = 1; checkpoint <= CHECKPOINTS; checkpoint++) {
            int value = 100 + checkpoint;
            primary.write(counterAddress, value);
            secondary.waitUntil(() -> {
                RepairSelfTest.setLongCheckpointDelay(primary);
                return secondary.read(counterAddress) == value;
            });
        }
        return Arrays.equals(primary.readAll(MEMORY_BYTES), secondary.readAll(MEMORY_BYTES));
    }

    /** QEMU caches the pages that it sends in a second pass, unless that pass is the last. */
    private void copyUntilPageIsCached(int counterAddress) {
        for (var machine : List.of(primary, secondary)) {
            machine.monitor("migrate_set_capability return-path on");
            machine.monitor("migrate_set_capability x-colo on");
        }
        primary.monitor("migrate_set_capability xbzrle on");
        primary.monitor("migrate_set_capability pause-before-switchover on");
        primary.monitor("migrate_set_parameter downtime-limit 0");
        // This keeps the first pass from ending before the page has changed.
        primary.monitor("migrate_set_parameter max-bandwidth 1000B");
        RepairSelfTest.setLongCheckpointDelay(primary);
        primary.monitor("cont");
        secondary.monitor("migrate_incoming " + secondary.migrationUri());
        primary.monitor("migrate -d " + secondary.migrationUri());
        primary.waitUntil(() -> primary.migration().path("ram").path("duplicate").asLong(0) > 0);
        primary.write(counterAddress, 1);
        primary.monitor("migrate_set_parameter max-bandwidth 0");
        primary.waitUntil(
                () -> primary.migration().path("xbzrle-cache").path("cache-miss").asLong(0) > 0);
        primary.monitor("migrate_set_parameter downtime-limit 1000");
        primary.waitUntil(this::isPaused);
    }

    private boolean isPaused() {
        return primary.migration().path("status").asString("").equals("pre-switchover");
    }
}

package dev.belay.lab;

import java.time.Duration;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;

/** The third part of {@link Demo}: a VM keeps running when its server's disk fails. */
record DiskFailureDemo(Lab lab, Consumer<String> output) {
    private static final String VM = "db";
    private static final Duration TIMEOUT = Duration.ofSeconds(120);
    private static final Duration REQUEST_INTERVAL = Duration.ofMillis(5);
    private static final int RECORDS_PER_BATCH = 10;
    private static final long POLL_MILLIS = 50;

    void run() {
        output.accept("");
        output.accept(
                "Part 4: disk failure. Creating VM '" + VM + "' at protection level 'component'.");
        var guest =
                lab.createVm(
                        TestVm.of(VM)
                                .withLevel("COMPONENT")
                                .withDisk(TestVm.Disk.MIRRORED)
                                .withBootTimeout(TIMEOUT));
        await("the disk to be mirrored", () -> !vmField("secondary").isEmpty());
        var failingServer = vmField("primary");
        var diskRecords = new GuestRecords(guest.address());
        diskRecords.append(RECORDS_PER_BATCH);
        try (var client = new SteadyClient(guest.address(), REQUEST_INTERVAL)) {
            lab.injectFault(failingServer, ComponentFault.DISK_ERROR);
            output.accept(
                    "The disk in "
                            + failingServer
                            + " has failed: every read and write returns an error.");
            diskRecords.append(RECORDS_PER_BATCH);
            await(
                    "the VM to migrate off the degraded server",
                    () -> !vmField("primary").equals(failingServer));
            diskRecords.append(RECORDS_PER_BATCH);
            var stats = client.awaitMoreReplies();
            if (!stats.isErrorFree()) {
                throw new LabException(
                        "the client lost its connection or got an incorrect reply: " + stats);
            }
            output.accept(
                    "The VM kept running from its mirror and was live-migrated to %s. Slowest reply: %d ms. Test records on disk: %d of %d."
                            .formatted(
                                    vmField("primary"),
                                    stats.longestWait().toMillis(),
                                    diskRecords.count(),
                                    3 * RECORDS_PER_BATCH));
        }
        lab.repair(failingServer, ComponentFault.Component.DISK);
    }

    private String vmField(String field) {
        return lab.get("/api/v1/vms/" + VM)
                .map(vm -> vm.path(field).isString() ? vm.path(field).asString("") : "")
                .orElse("");
    }

    private static void await(String description, BooleanSupplier condition) {
        Demo.await(description, TIMEOUT, POLL_MILLIS, condition);
    }
}

package dev.belay.lab;

import java.time.Duration;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;

/** In the demo, a disk fails under a VM that does not notice. */
record DemoComponent(Lab lab, Consumer<String> say) {
    private static final String VM = "db";
    private static final Duration PATIENCE = Duration.ofSeconds(120);
    private static final Duration BETWEEN_LINES = Duration.ofMillis(5);
    private static final int LINES = 10;
    private static final long LOOK_MILLIS = 50;

    void show() {
        say.accept("");
        say.accept(
                "Part 3: disk failure. Creating VM '" + VM + "' at protection level 'component'.");
        var guest =
                lab.vm(
                        TestVm.of(VM)
                                .withLevel("COMPONENT")
                                .withDisk(TestVm.Disk.MIRRORED)
                                .withAwait(PATIENCE));
        await("the disk to be mirrored", () -> !text("secondary").isEmpty());
        var server = text("primary");
        var lines = new GuestLines(guest.address());
        lines.append(LINES);
        try (var client = new SteadyClient(guest.address(), BETWEEN_LINES)) {
            lab.fail(server, PartFault.DISK_ERROR);
            say.accept(
                    "The disk in "
                            + server
                            + " has failed: every read and write returns an error.");
            lines.append(LINES);
            await(
                    "the VM to migrate off the degraded server",
                    () -> !text("primary").equals(server));
            lines.append(LINES);
            var seen = client.seenSoon();
            if (!seen.isFlawless()) {
                throw new LabException(
                        "the client lost its connection or got an incorrect reply: " + seen);
            }
            say.accept(
                    "The VM kept running from its mirror and was live-migrated to %s. Slowest reply: %d ms. Test records on disk: %d of %d."
                            .formatted(
                                    text("primary"),
                                    seen.longest().toMillis(),
                                    lines.count(),
                                    3 * LINES));
        }
        lab.repair(server, PartFault.Part.DISK);
    }

    private String text(String field) {
        return lab.get("/api/v1/vms/" + VM)
                .map(vm -> vm.path(field).isTextual() ? vm.path(field).asText() : "")
                .orElse("");
    }

    private static void await(String what, BooleanSupplier done) {
        Demo.await(what, PATIENCE, LOOK_MILLIS, done);
    }
}

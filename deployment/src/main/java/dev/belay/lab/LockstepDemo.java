package dev.belay.lab;

import java.time.Duration;
import java.util.Locale;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;

/**
 * The second part of {@link Demo}. A VM runs in lockstep on two servers, a primary and a secondary.
 * A client's TCP connection to the VM survives three power cuts.
 */
record LockstepDemo(Lab lab, Consumer<String> output) {
    private static final String VM = "twin";
    private static final Duration TIMEOUT = Duration.ofSeconds(120);
    private static final Duration OBSERVATION_TIME = Duration.ofSeconds(4);
    private static final Duration REQUEST_INTERVAL = Duration.ofMillis(5);
    private static final int REPLIES_AFTER_CUT = 100;
    private static final int RECORDS_PER_BATCH = 10;
    private static final long POLL_MILLIS = 50;

    /**
     * Cuts the power three times. The first cut hits the primary. The second hits the same server,
     * which has become the secondary. The third hits the new primary.
     */
    Lab.Guest run() {
        output.accept("");
        output.accept(
                "Part 2: fault tolerance. Creating VM '"
                        + VM
                        + "' at protection level 'system', which runs it on two servers in lockstep.");
        var guest =
                lab.createVm(
                        TestVm.of(VM)
                                .withLevel("SYSTEM")
                                .withDisk(TestVm.Disk.MIRRORED)
                                .withBootTimeout(TIMEOUT));
        awaitLockstep();
        var diskRecords = new GuestRecords(guest.address());
        try (var client = new SteadyClient(guest.address(), REQUEST_INTERVAL)) {
            output.accept(
                    "A test client keeps one TCP connection to %s open and sends a request %d ms after each reply."
                            .formatted(guest.address(), REQUEST_INTERVAL.toMillis()));
            Shell.sleep(OBSERVATION_TIME.toMillis());
            var originalPrimary = vmField("primary");
            diskRecords.append(RECORDS_PER_BATCH);
            powerCycle(originalPrimary, client);
            diskRecords.append(RECORDS_PER_BATCH);
            powerCycle(originalPrimary, client);
            diskRecords.append(RECORDS_PER_BATCH);
            powerCycle(vmField("primary"), client);
            output.accept(
                    "The connection survived three power cuts. %d replies: none lost, corrupted or duplicated. Test records on disk: %d of %d."
                            .formatted(
                                    requireErrorFree(client.stats()).replyCount(),
                                    diskRecords.count(),
                                    3 * RECORDS_PER_BATCH));
        }
        return guest;
    }

    private void powerCycle(String server, SteadyClient client) {
        var wasPrimary = vmField("primary").equals(server);
        client.resetLongestWait();
        lab.cutPower(server);
        var repliesBeforeCut = client.stats().replyCount();
        output.accept(
                "Cut power to %s (%s) after %d replies."
                        .formatted(
                                server,
                                wasPrimary ? "the primary" : "the secondary",
                                repliesBeforeCut));
        await(
                "the VM to continue on the surviving server",
                () ->
                        isVmRunningWithout(server)
                                && client.stats().replyCount()
                                        > repliesBeforeCut + REPLIES_AFTER_CUT);
        output.accept(
                "%s %s. Slowest reply: %d ms."
                        .formatted(
                                wasPrimary ? "Failed over to" : "Still running on",
                                vmField("primary"),
                                requireErrorFree(client.stats()).longestWait().toMillis()));
        client.resetLongestWait();
        lab.start(server);
        output.accept(server + " is powered on again. Restoring lockstep.");
        awaitLockstep();
        output.accept(
                "Slowest reply while restoring lockstep: %d ms."
                        .formatted(
                                requireErrorFree(client.awaitMoreReplies())
                                        .longestWait()
                                        .toMillis()));
        Shell.sleep(OBSERVATION_TIME.toMillis());
    }

    private boolean isVmRunningWithout(String server) {
        return !vmField("primary").equals(server) && !vmField("state").equals("Lockstep");
    }

    /** Throws if the client saw an error, including a lost or duplicate reply. */
    private static SteadyClient.Stats requireErrorFree(SteadyClient.Stats stats) {
        if (!stats.isErrorFree()) {
            throw new LabException(
                    "the client lost its connection or got an incorrect reply: " + stats);
        }
        return stats;
    }

    private void awaitLockstep() {
        await("protection", () -> vmField("state").equals("Lockstep"));
        output.accept(
                String.format(
                        Locale.ROOT,
                        "The VM is protected: primary on %s, secondary on %s.",
                        vmField("primary"),
                        vmField("secondary")));
    }

    private String vmField(String field) {
        return lab.get("/api/v1/vms/" + VM).map(vm -> vm.path(field).asString("")).orElse("");
    }

    private static void await(String description, BooleanSupplier condition) {
        Demo.await(description, TIMEOUT, POLL_MILLIS, condition);
    }
}

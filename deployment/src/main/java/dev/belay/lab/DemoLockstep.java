package dev.belay.lab;

import java.time.Duration;
import java.util.Locale;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;

/**
 * The demo's finale: a VM on two servers, one TCP connection, thousands of replies. A server loses
 * power, returns and loses it again, then the other one does, and nobody notices.
 */
record DemoLockstep(Lab lab, Consumer<String> say) {
    private static final String VM = "twin";
    private static final Duration PATIENCE = Duration.ofSeconds(120);
    private static final Duration LOOK_AROUND = Duration.ofSeconds(4);
    private static final Duration BETWEEN_LINES = Duration.ofMillis(5);
    private static final int MORE_REPLIES = 100;
    private static final int LINES = 10;
    private static final long LOOK_MILLIS = 50;

    void show() {
        say.accept("");
        say.accept(
                "Part 2: fault tolerance. Creating VM '"
                        + VM
                        + "' at protection level 'system', which runs it on two servers in lockstep.");
        var guest =
                lab.vm(
                        TestVm.of(VM)
                                .withLevel("SYSTEM")
                                .withDisk(TestVm.Disk.MIRRORED)
                                .withAwait(PATIENCE));
        protectedAgain();
        var lines = new GuestLines(guest.address());
        try (var client = new SteadyClient(guest.address(), BETWEEN_LINES)) {
            say.accept(
                    "A test client keeps one TCP connection to %s open and sends a request %d ms after each reply."
                            .formatted(guest.address(), BETWEEN_LINES.toMillis()));
            Shell.pause(LOOK_AROUND.toMillis());
            var first = text("primary");
            lines.append(LINES);
            cut(first, client);
            lines.append(LINES);
            cut(first, client);
            lines.append(LINES);
            cut(text("primary"), client);
            say.accept(
                    "The connection survived three power cuts. %d replies: none lost, corrupted or duplicated. Test records on disk: %d of %d."
                            .formatted(
                                    flawless(client.seen()).replies(), lines.count(), 3 * LINES));
        }
    }

    /** Cuts a server's power and gives it back; the other server has the VM all the while. */
    private void cut(String dying, SteadyClient client) {
        var ranThere = text("primary").equals(dying);
        client.forget();
        lab.kill(dying);
        var before = client.seen().replies();
        say.accept(
                "Cut power to %s (%s) after %d replies."
                        .formatted(dying, ranThere ? "the primary" : "the secondary", before));
        await(
                "the VM to continue on the surviving server",
                () -> isAloneWithout(dying) && client.seen().replies() > before + MORE_REPLIES);
        say.accept(
                "%s %s. Slowest reply: %d ms."
                        .formatted(
                                ranThere ? "Failed over to" : "Still running on",
                                text("primary"),
                                flawless(client.seen()).longest().toMillis()));
        client.forget();
        lab.start(dying);
        say.accept(dying + " is powered on again. Restoring lockstep.");
        protectedAgain();
        say.accept(
                "Slowest reply while restoring lockstep: %d ms."
                        .formatted(flawless(client.seenSoon()).longest().toMillis()));
        Shell.pause(LOOK_AROUND.toMillis());
    }

    private boolean isAloneWithout(String server) {
        return !text("primary").equals(server) && !text("state").equals("Lockstep");
    }

    /**
     * Throws if the client noticed anything. Each reply carries its number, so one that is lost or
     * comes twice counts as wrong.
     */
    private static SteadyClient.Seen flawless(SteadyClient.Seen seen) {
        if (!seen.isFlawless()) {
            throw new LabException(
                    "the client lost its connection or got an incorrect reply: " + seen);
        }
        return seen;
    }

    private void protectedAgain() {
        await("protection", () -> text("state").equals("Lockstep"));
        say.accept(
                String.format(
                        Locale.ROOT,
                        "The VM is protected: primary on %s, secondary on %s.",
                        text("primary"),
                        text("secondary")));
    }

    private String text(String field) {
        return lab.get("/api/v1/vms/" + VM).map(vm -> vm.path(field).asText()).orElse("");
    }

    private static void await(String what, BooleanSupplier done) {
        Demo.await(what, PATIENCE, LOOK_MILLIS, done);
    }
}

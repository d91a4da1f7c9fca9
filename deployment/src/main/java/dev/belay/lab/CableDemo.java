package dev.belay.lab;

import java.time.Duration;
import java.util.Set;
import java.util.function.Consumer;
import tools.jackson.databind.JsonNode;

/** The part of the demo that pulls a cluster cable under a lockstep VM. */
record CableDemo(Lab lab, Consumer<String> output) {
    private static final Duration TIMEOUT = Duration.ofMinutes(2);
    private static final long POLL_MILLIS = 250;

    void run(Lab.Guest guest) {
        lab.awaitLockstep(guest.name(), TIMEOUT);
        Demo.await("both links", TIMEOUT, POLL_MILLIS, () -> linkStates().equals(Set.of("UP")));
        var before = status(guest);
        var primary = before.path("primary").asString("");
        var secondary = before.path("secondary").asString("");
        int link = lab.linkInUse(primary, secondary);
        output.accept("");
        output.accept(
                "Part 3: cable failure. The servers share two links, and lockstep uses link %d. Pulling that cable on %s."
                        .formatted(link, primary));
        try (var client = new SteadyClient(guest.address())) {
            lab.cutLink(primary, link, LinkFault.CARRIER, Lab.Direction.BOTH);
            Demo.await(
                    "the link to be reported",
                    TIMEOUT,
                    POLL_MILLIS,
                    () -> linkStates().contains("DOWN"));
            var stats = client.awaitMoreReplies();
            if (!stats.isErrorFree()) {
                throw new LabException(
                        "the client lost its connection or got an incorrect reply: " + stats);
            }
            output.accept(
                    "Traffic moved to link %d. Failovers: %d. Slowest reply: %d ms."
                            .formatted(
                                    lab.linkInUse(primary, secondary),
                                    status(guest).path("failovers").asInt(0)
                                            - before.path("failovers").asInt(0),
                                    stats.longestWait().toMillis()));
        } finally {
            lab.healLink(primary, link);
        }
    }

    private JsonNode status(Lab.Guest guest) {
        return lab.get("/api/v1/vms/" + guest.name()).orElseThrow();
    }

    private Set<String> linkStates() {
        return Set.copyOf(
                lab.get("/api/v1/cluster/links").orElseThrow().findValuesAsString("state"));
    }
}

package dev.belay.cli.common;

import static java.util.stream.Collectors.joining;

import dev.belay.cli.client.ApiClient.Response;
import dev.belay.cli.client.ApiPaths;
import dev.belay.os.TimeMark;
import java.time.Duration;
import java.util.Optional;
import java.util.stream.Stream;
import tools.jackson.databind.JsonNode;

/** Follows and reports the devices that a change adds to a running VM. */
public final class AddedDevices {
    private static final Duration TIMEOUT = Duration.ofSeconds(30);
    private static final Duration POLL_INTERVAL = Duration.ofMillis(200);

    private AddedDevices() {}

    public static Optional<String> describe(JsonNode vm) {
        return Optional.of(
                        vm.at("/adding/changes")
                                .valueStream()
                                .map(ChangeList::describe)
                                .collect(joining("; ")))
                .filter(text -> !text.isEmpty());
    }

    /** Waits while the devices are being added, and returns the VM's latest state. */
    public static Response await(Session session, Response accepted) throws InterruptedException {
        var changes = describe(accepted.body());
        if (changes.isEmpty()) {
            return accepted;
        }
        var deadline = TimeMark.after(TIMEOUT);
        var latest = accepted;
        while (describe(latest.body()).isPresent()
                && !latest.body().at("/adding/waitsWhile").isString()
                && !deadline.hasPassed()) {
            Thread.sleep(POLL_INTERVAL);
            latest = session.client().get(ApiPaths.vm(accepted.body().path("name").asString("")));
        }
        var vm = latest.body();
        var name = vm.path("name").asString("");
        if (describe(vm).isPresent()) {
            session.report(
                    "%s gets this without a restart, as soon as possible: %s."
                            .formatted(name, changes.get()));
        } else if (hasSameGuestAndDevices(accepted.body(), vm)) {
            session.report("%s got this without a restart: %s.".formatted(name, changes.get()));
        } else if (vm.at("/adding/failure").isString()) {
            session.report(
                    "WARNING: %s: %s".formatted(name, vm.at("/adding/failure").asString("")));
        }
        return latest;
    }

    private static boolean hasSameGuestAndDevices(JsonNode before, JsonNode after) {
        return !after.has("adding")
                && Stream.of("desired", "primary", "failovers", "cpus", "disks", "nics")
                        .allMatch(field -> before.path(field).equals(after.path(field)));
    }
}

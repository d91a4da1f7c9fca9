package dev.belay.cli.vm;

import dev.belay.cli.client.ApiClient.Response;
import dev.belay.cli.client.ApiPaths;
import dev.belay.cli.client.CliException;
import dev.belay.cli.common.Session;
import dev.belay.os.TimeMark;
import java.time.Duration;

/**
 * Replaces a VM during a restore, by deleting it and creating a new VM with the same name. The old
 * disks stay on the servers.
 */
record VmReplacement(Session session, String name) {
    private static final Duration DELETE_TIMEOUT = Duration.ofMinutes(2);
    private static final Duration POLL_INTERVAL = Duration.ofMillis(250);

    interface VmCreator {
        Response create() throws InterruptedException;
    }

    Response replaceWith(VmCreator creator) throws InterruptedException {
        session.report("Powering off and replacing %s.".formatted(name));
        session.client().sendWithoutBody("DELETE", ApiPaths.vm(name) + "?force=true");
        var deadline = TimeMark.after(DELETE_TIMEOUT);
        while (session.client().getIfExists(ApiPaths.vm(name)).isPresent()) {
            if (deadline.hasPassed()) {
                throw new CliException(
                        "The VM '%s' is still being deleted, so the backup was not restored."
                                .formatted(name),
                        "Check belay vm show %s for the cause, then run this command again."
                                .formatted(name));
            }
            Thread.sleep(POLL_INTERVAL);
        }
        try {
            return creator.create();
        } catch (CliException e) {
            throw new CliException(
                    "The VM '%s' was deleted, but restoring it failed: %s"
                            .formatted(name, e.getMessage()),
                    "Run this command again. The old disks were kept: belay vm disks " + name);
        }
    }
}

package dev.belay.chaos;

import dev.belay.chaos.TargetCluster.Guest;
import dev.belay.lab.LabException;
import dev.belay.lab.LabOptions.ProgressListener;
import java.io.IOException;
import java.time.Duration;

/**
 * Records the contents of every disk copy at the end of a chaos run. The servers are taken out of
 * service one at a time, which forces each VM to use the copy on its other server. Each VM is
 * killed and restarted before its disk is read, so that cached data is not mistaken for data on
 * disk.
 */
final class DiskReader {
    private static final Duration TIMEOUT = Duration.ofSeconds(120);

    private final TargetCluster cluster;
    private final VmStatusPoller statusPoller;
    private final HistoryRecorder recorder;
    private final StoppableWaiter waiter;
    private final ProgressListener progress;

    DiskReader(
            TargetCluster cluster,
            VmStatusPoller statusPoller,
            HistoryRecorder recorder,
            StoppableWaiter waiter,
            ProgressListener progress) {
        this.cluster = cluster;
        this.statusPoller = statusPoller;
        this.recorder = recorder;
        this.waiter = waiter;
        this.progress = progress;
    }

    void readAllCopies() {
        cluster.passDisksThroughStandbys();
        statusPoller.reset();
        await(
                "all VMs to be protected",
                () -> statusPoller.haveAllVmsBeenProtectedFor(Duration.ofSeconds(2)));
        if (cluster.servers().isEmpty()) {
            progress.report("reading the disks");
            restartAndReadDisks("");
        }
        for (var excludedServer : cluster.servers()) {
            progress.report("reading the disks with no VMs on " + excludedServer);
            var restoreServer = cluster.takeOutOfService(excludedServer);
            try {
                restartAndReadDisks(excludedServer);
            } finally {
                cleanUpWithRetries("evacuation of " + excludedServer, restoreServer);
            }
            await(
                    "all VMs to be protected",
                    () -> statusPoller.haveAllVmsBeenProtectedFor(Duration.ofSeconds(2)));
        }
    }

    /** Restarts all guests before reading any, so that they boot in parallel. */
    private void restartAndReadDisks(String excludedServer) {
        cluster.guests().forEach(guest -> restart(guest, excludedServer));
        cluster.guests().forEach(guest -> readDisk(guest, excludedServer));
    }

    private void restart(Guest guest, String excludedServer) {
        var vmPath = "/api/v1/vms/" + guest.name();
        await(guest.name() + " to run elsewhere", () -> runsElsewhere(vmPath, excludedServer));
        try {
            postWithRetries(vmPath + "/stop?kill=true");
            await(guest.name() + " to stop", () -> fieldEquals(vmPath, "state", "Stopped"));
        } finally {
            cleanUpWithRetries(vmPath + "/start", () -> cluster.post(vmPath + "/start"));
        }
    }

    private void readDisk(Guest guest, String excludedServer) {
        var vmPath = "/api/v1/vms/" + guest.name();
        await(guest.name() + " to run", () -> runsElsewhere(vmPath, excludedServer));
        var server = cluster.get(vmPath).orElseThrow().path("primary").asString();
        await(
                "the disk of " + guest.name(),
                guest.protocol().bootTimeout(),
                () -> tryRecordLines(guest, server));
    }

    private void cleanUpWithRetries(String description, TargetCluster.Action cleanup) {
        if (!StoppableWaiter.retryEvenIfRunStopped(TIMEOUT, cleanup)) {
            progress.report("NOT REPAIRED: " + description);
        }
    }

    /**
     * Adds a "had" entry to the run's history, with the number of lines that earlier runs wrote to
     * the guest's disk. The check of the history then ignores those lines.
     */
    static void recordInitialLineCount(HistoryRecorder recorder, Guest guest) {
        try {
            var lineCount = guest.protocol().storedLineCount(guest.address());
            recorder.record("disk", "had", "vm", guest.name(), "lines", lineCount);
        } catch (IOException e) {
            // Assume an empty disk. The history check will then flag any lines from earlier runs,
            // because no client of this run wrote them.
        }
    }

    private boolean runsElsewhere(String vmPath, String excludedServer) {
        return cluster.get(vmPath)
                .filter(vm -> vm.path("primary").isString())
                .filter(vm -> !vm.path("primary").asString().equals(excludedServer))
                .isPresent();
    }

    private boolean fieldEquals(String vmPath, String field, String value) {
        return cluster.get(vmPath)
                .filter(vm -> vm.path(field).asString().equals(value))
                .isPresent();
    }

    private void postWithRetries(String requestPath) {
        await(
                requestPath,
                () -> {
                    cluster.post(requestPath);
                    return true;
                });
    }

    private void await(String description, StoppableWaiter.Condition condition) {
        await(description, TIMEOUT, condition);
    }

    private void await(String description, Duration timeout, StoppableWaiter.Condition condition) {
        var done =
                waiter.await(
                        timeout,
                        () -> {
                            try {
                                return condition.holds();
                            } catch (LabException e) {
                                return false;
                            }
                        });
        if (!done) {
            throw new LabException(
                    "timed out waiting for %s after %d s"
                            .formatted(description, timeout.toSeconds()));
        }
    }

    /**
     * Copies the disk's lines into the history. The entry "file" marks their start, and the entry
     * "whole" marks a completed read.
     */
    private boolean tryRecordLines(Guest guest, String server) {
        var vm = guest.name();
        try {
            var _ =
                    guest.protocol()
                            .storedLineCount(guest.address()); // Fails until the guest responds.
            recorder.record("disk", "file", "vm", vm, "from", server);
            guest.protocol()
                    .readLines(
                            guest.address(),
                            (number, line) -> {
                                recorder.record(
                                        "disk", "line", "vm", vm, "from", server, "n", number,
                                        "text", line);
                                return !waiter.isStopped();
                            });
            if (waiter.isStopped()) {
                return false;
            }
            recorder.record("disk", "whole", "vm", vm, "from", server);
            return true;
        } catch (IOException e) {
            return false;
        }
    }
}

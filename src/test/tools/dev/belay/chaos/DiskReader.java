package dev.belay.chaos;

import dev.belay.chaos.TestedCluster.Guest;
import dev.belay.lab.LabException;
import dev.belay.lab.LabOptions.Progress;
import java.io.IOException;
import java.time.Duration;

/**
 * At the end, notes what is on each copy of each VM's disk. For that each server in turn is off, or
 * empty, and the VMs are killed and boot elsewhere: what a guest only remembers does not count.
 */
final class DiskReader {
    private static final Duration LONGEST = Duration.ofSeconds(120);

    private final TestedCluster cluster;
    private final Claims claims;
    private final Recorder recorder;
    private final Patience patience;
    private final Progress progress;

    DiskReader(
            TestedCluster cluster,
            Claims claims,
            Recorder recorder,
            Patience patience,
            Progress progress) {
        this.cluster = cluster;
        this.claims = claims;
        this.recorder = recorder;
        this.patience = patience;
        this.progress = progress;
    }

    void read() {
        if (cluster.servers().isEmpty()) {
            progress.say("reading the disks");
            readAll("");
        }
        for (var off : cluster.servers()) {
            progress.say("reading the disks with no VMs on " + off);
            var vacated = cluster.vacate(off);
            try {
                readAll(off);
            } finally {
                insist("evacuation of " + off, vacated);
            }
            expect("all VMs to be protected", () -> claims.areFull(Duration.ofSeconds(2)));
        }
    }

    /** All guests are started anew before the first one is read, so that they boot side by side. */
    private void readAll(String off) {
        cluster.guests().forEach(guest -> restart(guest, off));
        cluster.guests().forEach(guest -> read(guest, off));
    }

    private void restart(Guest guest, String off) {
        var path = "/api/v1/vms/" + guest.name();
        expect(guest.name() + " to run elsewhere", () -> runsWithout(path, off));
        try {
            order(path + "/stop?kill=true");
            expect(guest.name() + " to stop", () -> says(path, "state", "Stopped"));
        } finally {
            insist(path + "/start", () -> cluster.post(path + "/start"));
        }
    }

    private void read(Guest guest, String off) {
        var path = "/api/v1/vms/" + guest.name();
        expect(guest.name() + " to run", () -> runsWithout(path, off));
        var server = cluster.get(path).orElseThrow().path("primary").asText();
        expect("the disk of " + guest.name(), guest.language().boot(), () -> isRead(guest, server));
    }

    private void insist(String what, TestedCluster.Mending mending) {
        if (!Patience.mend(LONGEST, mending)) {
            progress.say("NOT REPAIRED: " + what);
        }
    }

    /** Notes how many lines the disk has before the run, as none of them is one of the run's. */
    static void noteLength(Recorder recorder, Guest guest) {
        try {
            var lines = guest.language().length(guest.address());
            recorder.note("disk", "had", "vm", guest.name(), "lines", lines);
        } catch (IOException e) {
            // The guest has none, then: whatever is read there later was never sent.
        }
    }

    private boolean runsWithout(String path, String off) {
        return cluster.get(path)
                .filter(vm -> vm.path("primary").isTextual())
                .filter(vm -> !vm.path("primary").asText().equals(off))
                .isPresent();
    }

    private boolean says(String path, String field, String value) {
        return cluster.get(path).filter(vm -> vm.path(field).asText().equals(value)).isPresent();
    }

    private void order(String path) {
        expect(
                path,
                () -> {
                    cluster.post(path);
                    return true;
                });
    }

    private void expect(String what, Patience.Condition condition) {
        expect(what, LONGEST, condition);
    }

    private void expect(String what, Duration longest, Patience.Condition condition) {
        var done =
                patience.await(
                        longest,
                        () -> {
                            try {
                                return condition.holds();
                            } catch (LabException e) {
                                return false;
                            }
                        });
        if (!done) {
            throw new LabException(
                    "timed out waiting for %s after %d s".formatted(what, longest.toSeconds()));
        }
    }

    private boolean isRead(Guest guest, String server) {
        var vm = guest.name();
        try {
            var _ =
                    guest.language()
                            .length(guest.address()); // There is nothing to note until it answers.
            recorder.note("disk", "file", "vm", vm, "from", server);
            guest.language()
                    .read(
                            guest.address(),
                            (number, line) -> {
                                recorder.note(
                                        "disk", "line", "vm", vm, "from", server, "n", number,
                                        "text", line);
                                return !patience.isOver();
                            });
            if (patience.isOver()) {
                return false;
            }
            recorder.note("disk", "whole", "vm", vm, "from", server);
            return true;
        } catch (IOException e) {
            return false;
        }
    }
}

package dev.belay.qemu.replica;

import dev.belay.model.Epoch;
import dev.belay.model.Incarnation;
import dev.belay.model.RunRight;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import dev.belay.qemu.NoQemu;
import dev.belay.qemu.disk.LegFiles;
import dev.belay.qemu.network.Gate;
import dev.belay.qemu.replica.Manifest.Leashed;
import dev.belay.replica.ReplicaEvent;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.stream.Stream;

/** A replica that runs already, whose QEMU is any process, and what it tells. */
final class FoundReplica {
    private static final RunRight RIGHT =
            new RunRight(
                    new VmName("web"), new Epoch(7), new ServerName("alpha"), new Incarnation(1));

    private final Path dir;
    private final ReplicaFiles files;
    private final BlockingQueue<ReplicaEvent> events = new LinkedBlockingQueue<>();

    FoundReplica(Path dir) throws IOException {
        this.dir = dir;
        this.files = ReplicaFiles.of(dir, RIGHT.vm(), RIGHT.epoch());
        Files.createDirectories(files.dir());
    }

    ReplicaFiles files() {
        return files;
    }

    BlockingQueue<ReplicaEvent> events() {
        return events;
    }

    static String asked(int id) {
        return "{\"sent\":{\"execute\":\"query-status\",\"id\":%d}}".formatted(id);
    }

    static String is(String status, int id) {
        return "{\"received\":{\"return\":{\"status\":\"%s\",\"running\":%b},\"id\":%d}}"
                .formatted(status, status.equals("running"), id);
    }

    /** What is said after the greetings. */
    static List<String> dialogue(String... lines) {
        return Stream.concat(
                        Stream.of(
                                "{\"received\":{\"QMP\":{\"capabilities\":[]}}}",
                                "{\"sent\":{\"execute\":\"qmp_capabilities\",\"id\":1}}",
                                "{\"received\":{\"return\":{},\"id\":1}}"),
                        Stream.of(lines))
                .toList();
    }

    Replica replica(long pid) throws IOException {
        return replica(pid, false);
    }

    Replica replica(long pid, boolean guestAgent) throws IOException {
        var spec = VmSpec.of(RIGHT.vm(), 64).withPriority(0).withGuestAgent(guestAgent);
        var process = ProcessId.of(pid).orElseThrow();
        var manifest =
                Manifest.starting(RIGHT, spec, List.of(), List.of())
                        .withQemu(new Leashed(process, process))
                        .toRunning();
        var settings = NoQemu.in(dir, Optional.empty());
        var remains =
                new Remains(
                        new Gate("belay_test", Duration.ofMillis(250)),
                        new LegFiles(settings),
                        settings.runDir());
        return new Replica(manifest, files, remains, events::add);
    }
}

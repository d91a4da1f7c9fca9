package dev.belay.qemu.replica;

import dev.belay.model.Epoch;
import dev.belay.model.Incarnation;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.spec.VmSpec;
import dev.belay.os.ProcessId;
import dev.belay.qemu.SettingsWithoutQemu;
import dev.belay.qemu.disk.DiskCopyFiles;
import dev.belay.qemu.network.PacketFilter;
import dev.belay.qemu.runtime.Manifest;
import dev.belay.qemu.runtime.Manifest.WatchedProcess;
import dev.belay.qemu.runtime.ReplicaFiles;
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

/**
 * Creates a running {@link Replica} and collects its events. One arbitrary process acts as both
 * QEMU and its watchdog.
 */
final class RunningReplicaFixture {
    private static final ReplicaId REPLICA_ID =
            new ReplicaId(
                    new VmName("web"), new Epoch(7), new ServerName("alpha"), new Incarnation(1));

    private final Path dir;
    private final ReplicaFiles files;
    private final BlockingQueue<ReplicaEvent> events = new LinkedBlockingQueue<>();

    RunningReplicaFixture(Path dir) throws IOException {
        this.dir = dir;
        this.files = ReplicaFiles.of(dir, REPLICA_ID.vm(), REPLICA_ID.epoch());
        Files.createDirectories(files.dir());
    }

    ReplicaFiles files() {
        return files;
    }

    BlockingQueue<ReplicaEvent> events() {
        return events;
    }

    static String statusQuery(int id) {
        return "{\"sent\":{\"execute\":\"query-status\",\"id\":%d}}".formatted(id);
    }

    static String statusReply(String status, int id) {
        return "{\"received\":{\"return\":{\"status\":\"%s\",\"running\":%b},\"id\":%d}}"
                .formatted(status, status.equals("running"), id);
    }

    /** Returns a QMP script that consists of the handshake and the given lines. */
    static List<String> qmpScript(String... lines) {
        return Stream.concat(
                        Stream.of(
                                "{\"received\":{\"QMP\":{\"capabilities\":[]}}}",
                                "{\"sent\":{\"execute\":\"qmp_capabilities\",\"id\":1}}",
                                "{\"received\":{\"return\":{},\"id\":1}}"),
                        Stream.of(lines))
                .toList();
    }

    Replica createReplica(long pid) throws IOException {
        return createReplica(pid, false);
    }

    Replica createReplica(long pid, boolean hasGuestAgent) throws IOException {
        var spec = VmSpec.of(REPLICA_ID.vm(), 64).withPriority(0).withGuestAgent(hasGuestAgent);
        var process = ProcessId.of(pid).orElseThrow();
        var manifest =
                Manifest.starting(REPLICA_ID, spec, List.of(), List.of())
                        .withQemu(new WatchedProcess(process, process))
                        .toRunning();
        var settings = SettingsWithoutQemu.create(dir, Optional.empty());
        var cleaner =
                new ReplicaCleaner(
                        new PacketFilter("belay_test", Duration.ofMillis(250)),
                        new DiskCopyFiles(settings),
                        settings);
        return new Replica(manifest, files, cleaner, events::add);
    }
}

package dev.belay.qemu;

import dev.belay.model.VmName;
import dev.belay.os.Await;
import dev.belay.os.FutureFailures;
import dev.belay.os.ProcessId;
import dev.belay.os.TimeMark;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.qmp.QmpListener;
import dev.belay.qemu.qmp.QmpRecorder;
import dev.belay.qemu.replica.ReplicaCleaner;
import dev.belay.qemu.runtime.Manifest;
import dev.belay.qemu.runtime.ReplicaFiles;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.stream.Stream;
import tools.jackson.databind.JsonNode;

/**
 * Finds and stops this server's VM processes while its node process is down. The next node process
 * removes their remaining resources.
 */
public record UnattendedReplicas(Path runDir) {
    private static final Duration QMP_TIMEOUT = Duration.ofSeconds(5);

    private static final QmpListener IGNORE_EVENTS =
            new QmpListener() {
                @Override
                public void onEvent(String name, JsonNode data) {}

                @Override
                public void onClose(String reason) {}
            };

    /** Returns the VMs that have a running or paused process here. */
    public List<VmName> vms() {
        return ReplicaFiles.listAll(runDir).stream()
                .filter(files ->
                        ReplicaReattacher.readManifest(files).stream()
                                .flatMap(UnattendedReplicas::programs)
                                .anyMatch(ProcessId::isAlive))
                .map(ReplicaFiles::vm)
                .distinct()
                .toList();
    }

    /** Shuts down the running guests in parallel, and kills everything else. */
    public void stopAll() throws IOException {
        var stops = new ArrayList<CompletableFuture<Void>>();
        for (var files : ReplicaFiles.listAll(runDir)) {
            Manifest.read(files.manifest())
                    .ifPresent(manifest ->
                            stops.add(
                                    CompletableFuture.runAsync(
                                            () -> stop(files, manifest),
                                            Thread::startVirtualThread)));
        }
        try {
            CompletableFuture.allOf(stops.toArray(CompletableFuture<?>[]::new)).join();
        } catch (CompletionException e) {
            throw new IOException(FutureFailures.unwrap(e).getMessage(), e);
        }
    }

    /** Kills every guest at once, because it may be running elsewhere too. */
    public void killAll() {
        ReplicaFiles.listAll(runDir).stream()
                .flatMap(files -> ReplicaReattacher.readManifest(files).stream())
                .flatMap(UnattendedReplicas::programs)
                .forEach(program -> ReplicaCleaner.killAll(Set.of(program)));
    }

    private static void stop(ReplicaFiles files, Manifest manifest) {
        if (manifest.qemu().filter(qemu -> qemu.program().isAlive()).isPresent()) {
            shutDownGuest(files, Duration.ofSeconds(manifest.spec().shutdown().seconds()));
        }
        // Spare the watchdogs, which stop a Xen guest when its storage daemon exits (safety rule
        // 32).
        programs(manifest).forEach(program -> ReplicaCleaner.killAll(Set.of(program)));
    }

    private static Stream<ProcessId> programs(Manifest manifest) {
        return Stream.of(manifest.qemu(), manifest.tpm(), manifest.storage())
                .flatMap(Optional::stream)
                .map(Manifest.WatchedProcess::program);
    }

    private static void shutDownGuest(ReplicaFiles files, Duration timeout) {
        var deadline = TimeMark.after(timeout);
        try (var qmp =
                QmpClient.connect(
                                files.qmpSocket(ReplicaFiles.Role.QEMU),
                                QMP_TIMEOUT,
                                IGNORE_EVENTS,
                                QmpRecorder.NONE)
                        .toCompletableFuture()
                        .join()) {
            while (isRunning(qmp) && !deadline.hasPassed()) {
                qmp.execute("system_powerdown", QMP_TIMEOUT).toCompletableFuture().join();
                Await.until(QMP_TIMEOUT, 200, () -> !isRunning(qmp));
            }
        } catch (CompletionException _) {
            // QEMU has exited, or its watchdog has paused it. It must not be resumed without a
            // lease, so the guest cannot shut down cleanly.
        }
    }

    private static boolean isRunning(QmpClient qmp) {
        return qmp.execute("query-status", QMP_TIMEOUT)
                .toCompletableFuture()
                .join()
                .path("running")
                .asBoolean(false);
    }
}

package dev.belay.qemu;

import dev.belay.os.Await;
import dev.belay.os.ProcessId;
import dev.belay.os.TimeMark;
import dev.belay.qemu.disk.ChangeMap;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.qmp.QmpException;
import dev.belay.qemu.replica.ChangeTracker;
import dev.belay.qemu.replica.QemuCommand;
import dev.belay.qemu.replica.Replica;
import dev.belay.qemu.runtime.Manifest;
import dev.belay.qemu.runtime.ReplicaFiles.Role;
import dev.belay.qemu.watchdog.Watchdog;
import dev.belay.qemu.watchdog.WatchdogStatus;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/**
 * Launches the processes of a starting replica (a VM's instance on this server) and waits until
 * they are ready. Each process runs under a watchdog, which stops it when the lease expires. All
 * methods block.
 */
record ReplicaProcesses(
        QemuSettings settings,
        Replica replica,
        LongSupplier leaseDeadline,
        Runnable throwIfAborted) {
    void start(Role role, List<String> command) throws IOException {
        var environment = new ArrayList<String>();
        if (role == Role.QEMU) {
            environment.addAll(QemuCommand.environment(replica.spec(), Instant.now()));
        }
        environment.add(
                ChangeMap.environmentVariable(
                        ChangeTracker.mapsWrittenBy(role, settings, replica.spec())));
        if (role == Role.STORAGE && replica.spec().isMirrored()) {
            environment.add(
                    "BELAY_ADDED_CHANGE_MAPS="
                            + Files.write(replica.files().addedChangeMaps(), new byte[0]));
        }
        launchWatched(
                role,
                () ->
                        Watchdog.start(
                                settings,
                                replica.files(),
                                role,
                                this::leaseDeadlineUnlessAborted,
                                environment,
                                command));
    }

    void attachWatchdog(ProcessId qemu) throws IOException {
        launchWatched(
                Role.QEMU,
                () ->
                        Watchdog.attach(
                                settings, replica.files(), this::leaseDeadlineUnlessAborted, qemu));
    }

    private long leaseDeadlineUnlessAborted() {
        throwIfAborted.run();
        return leaseDeadline.getAsLong();
    }

    /**
     * Launches a process and records it in the replica's {@link Manifest}. Meanwhile the process is
     * marked as starting, so that its watchdog receives lease renewals even during a slow launch.
     */
    private void launchWatched(Role role, Supplier<Manifest.WatchedProcess> launch)
            throws IOException {
        replica.watchdogs().setStartingProcess(Optional.of(role));
        try {
            var process = launch.get();
            replica.saveManifest(
                    switch (role) {
                        case STORAGE -> replica.manifest().withStorage(process);
                        case QEMU -> replica.manifest().withQemu(process);
                        case TPM -> replica.manifest().withTpm(process);
                    });
        } finally {
            replica.watchdogs().setStartingProcess(Optional.empty());
        }
    }

    interface QmpConnector {
        QmpClient connect(Duration timeout);
    }

    /**
     * Waits for the socket to appear. Fails early if the watchdog's status shows that the process
     * has exited.
     */
    void awaitSocket(String programName, Role role, Path socket) {
        var deadline = TimeMark.after(settings.timeout());
        while (!Files.exists(socket)) {
            throwIfAborted.run();
            if (WatchdogStatus.read(replica.files().watchdogStatus(role))
                    .map(WatchdogStatus::hasExited)
                    .orElse(true)) {
                throw earlyExitError(programName, role);
            }
            if (deadline.hasPassed() || !Await.sleepMillis(2)) {
                throw new HypervisorException(
                        programName
                                + " did not open its socket within "
                                + settings.timeout().toSeconds()
                                + " s. The server is overloaded or its storage is not responding.",
                        true);
            }
        }
    }

    QmpClient connectQmp(String programName, Role role, QmpConnector connector) {
        awaitSocket(programName, role, replica.files().qmpSocket(role));
        try {
            return connector.connect(settings.timeout());
        } catch (QmpException e) {
            throw new HypervisorException(
                    programName
                            + " is not responding on QMP: "
                            + e.getMessage()
                            + "; "
                            + logTail(role),
                    true);
        }
    }

    HypervisorException earlyExitError(String programName, Role role) {
        var status =
                WatchdogStatus.read(replica.files().watchdogStatus(role))
                        .map(WatchdogStatus::exitDescription)
                        .orElse("cause unknown");
        return new HypervisorException(
                programName + " exited during startup (" + status + "): " + logTail(role), true);
    }

    private String logTail(Role role) {
        return replica.files().logTail(role);
    }
}

package dev.belay.qemu;

import dev.belay.os.TimeMark;
import dev.belay.os.Await;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.qmp.QmpException;
import dev.belay.qemu.replica.Watchdog;
import dev.belay.qemu.replica.WatchdogStatus;
import dev.belay.qemu.replica.Manifest;
import dev.belay.qemu.replica.ProcessId;
import dev.belay.qemu.replica.QemuCommand;
import dev.belay.qemu.replica.Replica;
import dev.belay.qemu.replica.ReplicaFiles.Role;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/** Puts the processes of a starting replica under their leashes, and waits for them. Blocks. */
record ReplicaProcesses(
        QemuSettings settings, Replica replica, LongSupplier leaseDeadline, Runnable abortCheck) {
    void start(Role role, List<String> command) throws IOException {
        var environment =
                role == Role.QEMU
                        ? QemuCommand.environment(replica.manifest().spec(), Instant.now())
                        : List.<String>of();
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
        launchWatched(Role.QEMU, () -> Watchdog.attach(settings, replica.files(), this::leaseDeadlineUnlessAborted, qemu));
    }

    private long leaseDeadlineUnlessAborted() {
        abortCheck.run();
        return leaseDeadline.getAsLong();
    }

    /** The leash receives every lease grant from the outset, however long the launch takes. */
    private void launchWatched(Role role, Supplier<Manifest.WatchedProcess> launch) throws IOException {
        replica.watchdogs().setStartingRole(Optional.of(role));
        try {
            var process = launch.get();
            replica.saveManifest(
                    switch (role) {
                        case STORAGE -> replica.manifest().withStorage(process);
                        case QEMU -> replica.manifest().withQemu(process);
                        case TPM -> replica.manifest().withTpm(process);
                    });
        } finally {
            replica.watchdogs().setStartingRole(Optional.empty());
        }
    }

    interface QmpConnector {
        QmpClient connect(Duration timeout);
    }

    /** Polls the leash status as well, so that an early exit is reported without a timeout. */
    void awaitSocket(String programName, Role role, Path socket) {
        var deadline = TimeMark.after(settings.timeout());
        while (!Files.exists(socket)) {
            abortCheck.run();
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

    QmpClient connect(String programName, Role role, QmpConnector connector) {
        awaitSocket(programName, role, replica.files().qmpSocket(role));
        try {
            return connector.connect(settings.timeout());
        } catch (QmpException e) {
            throw new HypervisorException(
                    programName + " is not responding on QMP: " + e.getMessage() + "; " + logTail(role),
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

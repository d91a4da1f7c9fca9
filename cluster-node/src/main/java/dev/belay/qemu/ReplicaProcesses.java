package dev.belay.qemu;

import dev.belay.os.TimeMark;
import dev.belay.os.Waiting;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.qmp.QmpException;
import dev.belay.qemu.replica.Leash;
import dev.belay.qemu.replica.LeashStatus;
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
        QemuSettings settings, Replica replica, LongSupplier lease, Runnable checkAborted) {
    void start(Role role, List<String> command) throws IOException {
        var variables =
                role == Role.QEMU
                        ? QemuCommand.environment(replica.manifest().spec(), Instant.now())
                        : List.<String>of();
        leash(
                role,
                () ->
                        Leash.start(
                                settings,
                                replica.files(),
                                role,
                                this::deadline,
                                variables,
                                command));
    }

    void hold(ProcessId qemu) throws IOException {
        leash(Role.QEMU, () -> Leash.hold(settings, replica.files(), this::deadline, qemu));
    }

    private long deadline() {
        checkAborted.run();
        return lease.getAsLong();
    }

    /** The leash receives every lease grant from the outset, however long the launch takes. */
    private void leash(Role role, Supplier<Manifest.Leashed> launch) throws IOException {
        replica.leashes().begins(Optional.of(role));
        try {
            var leashed = launch.get();
            replica.record(
                    switch (role) {
                        case STORAGE -> replica.manifest().withStorage(leashed);
                        case QEMU -> replica.manifest().withQemu(leashed);
                        case TPM -> replica.manifest().withTpm(leashed);
                    });
        } finally {
            replica.leashes().begins(Optional.empty());
        }
    }

    interface Connect {
        QmpClient with(Duration patience);
    }

    /** Polls the leash status as well, so that an early exit is reported without a timeout. */
    void awaitSocket(String program, Role role, Path socket) {
        var end = TimeMark.after(settings.patience());
        while (!Files.exists(socket)) {
            checkAborted.run();
            if (LeashStatus.read(replica.files().leashStatus(role))
                    .map(LeashStatus::isOver)
                    .orElse(true)) {
                throw ended(program, role);
            }
            if (end.hasPassed() || !Waiting.millis(2)) {
                throw new HypervisorException(
                        program
                                + " did not open its socket within "
                                + settings.patience().toSeconds()
                                + " s. The server is overloaded or its storage is not responding.",
                        true);
            }
        }
    }

    QmpClient connect(String program, Role role, Connect connect) {
        awaitSocket(program, role, replica.files().qmp(role));
        try {
            return connect.with(settings.patience());
        } catch (QmpException e) {
            throw new HypervisorException(
                    program + " is not responding on QMP: " + e.getMessage() + "; " + words(role),
                    true);
        }
    }

    HypervisorException ended(String program, Role role) {
        var status =
                LeashStatus.read(replica.files().leashStatus(role))
                        .map(LeashStatus::words)
                        .orElse("cause unknown");
        return new HypervisorException(
                program + " exited during startup (" + status + "): " + words(role), true);
    }

    private String words(Role role) {
        return replica.files().lastWords(role);
    }
}

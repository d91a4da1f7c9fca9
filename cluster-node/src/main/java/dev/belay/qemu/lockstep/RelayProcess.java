package dev.belay.qemu.lockstep;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.belay.os.Await;
import dev.belay.os.ClassPath;
import dev.belay.os.ProcessId;
import dev.belay.os.TimeMark;
import dev.belay.os.Tool;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.qmp.LineRequest;
import dev.belay.qemu.relay.Relay;
import dev.belay.qemu.relay.RelayFiles;
import dev.belay.qemu.relay.RelayOptions;
import dev.belay.qemu.relay.RelayStatus;
import dev.belay.qemu.replica.GuestPriority;
import dev.belay.qemu.replica.Replica;
import dev.belay.qemu.runtime.AccessGrant;
import dev.belay.qemu.runtime.AccessGrants;
import dev.belay.qemu.runtime.ReplicaFiles.Role;
import dev.belay.replica.HypervisorException;
import java.io.File;
import java.io.IOException;
import java.lang.ProcessBuilder.Redirect;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Starts and controls a primary's {@link Relay}. All state is in the replica's directory, because
 * the relay outlives the node process. All methods block.
 */
public record RelayProcess(RelayFiles files) {
    private static final Logger log = LoggerFactory.getLogger(RelayProcess.class);

    private static final Duration START_TIMEOUT = Duration.ofMinutes(1);

    /** The cluster asks again. */
    private static final Duration HOLD_TIMEOUT = Duration.ofSeconds(10);

    /** Short, because clients are waiting. Giving up costs them only a retransmission. */
    private static final Duration DETACH_TIMEOUT = Duration.ofMillis(300);

    /** Returns the words that confine the relay, or none if the replica's QEMU is not confined. */
    public static List<String> confinementCommand(QemuSettings settings, Replica replica)
            throws IOException {
        if (!replica.files().accessGrants(Role.QEMU).isConfined()) {
            return List.of();
        }
        var javaHome = Path.of(System.getProperty("java.home"));
        var command =
                new ArrayList<>(
                        List.of(
                                settings.watchdog().toString(),
                                "--confine",
                                replica.files().relay().grants().toString()));
        // Debian's JDK keeps jvm.cfg in /etc.
        for (var path :
                List.of(
                        javaHome,
                        javaHome.resolve("lib/jvm.cfg"),
                        ClassPath.entryOf(Relay.class))) {
            Collections.addAll(command, "--software", path.toRealPath().toString());
        }
        command.add("--");
        return List.copyOf(command);
    }

    private void grantAccess(RelayOptions options) throws IOException {
        var grants = new ArrayList<AccessGrant>();
        for (var socket : files.allSockets(options.nics().size())) {
            Files.deleteIfExists(socket);
            grants.add(AccessGrant.socket(socket));
        }
        Stream.concat(
                        Stream.of(options.migrationPort(), options.nbdPort()),
                        options.nics().stream()
                                .flatMap(nic -> Stream.of(nic.input(), nic.output(), nic.marker())))
                .forEach(port -> grants.add(AccessGrant.connect(options.host(), port)));
        grants.add(AccessGrant.read("/proc/%d/stat".formatted(options.qemuPid())));
        var accessGrants = new AccessGrants(files.grants());
        accessGrants.reset(true);
        accessGrants.set("own", grants);
    }

    /** Returns once the relay has connected to the secondary and accepts QEMU's connections. */
    public void start(
            RelayOptions options, List<String> confinementCommand, Runnable throwIfAborted)
            throws IOException {
        kill();
        grantAccess(options);
        // In its own session, the relay shares neither signals nor CPU priority with the node. If
        // memory runs out, it should be killed before a guest.
        var command =
                Stream.of(
                                List.of("setsid", "choom", "-n", "500", "--"),
                                confinementCommand,
                                options.command())
                        .flatMap(List::stream)
                        .toList();
        Files.writeString(files.log(), "");
        var output = Redirect.appendTo(files.log().toFile());
        var process =
                Tool.of(command)
                        .withRedirects(Redirect.from(new File("/dev/null")), output, output)
                        .spawn();
        try {
            var id = ProcessId.of(process.pid()).orElse(ProcessId.NONE);
            Files.writeString(files.pidFile(), id.pid() + " " + id.startTicks());
            awaitReady(process, throwIfAborted);
        } catch (IOException | RuntimeException e) {
            process.destroyForcibly();
            throw e;
        }
        GuestPriority.boost(process.pid());
    }

    private void awaitReady(Process process, Runnable throwIfAborted) throws IOException {
        var deadline = TimeMark.after(START_TIMEOUT);
        var status = tryStatus();
        while (status.isEmpty()) {
            throwIfAborted.run();
            if (!process.isAlive() || deadline.hasPassed() || !Await.sleepMillis(5)) {
                throw new HypervisorException(
                        "the lockstep relay did not start: " + firstLogLine(), true);
            }
            status = tryStatus();
        }
        var failure = status.get().failure();
        if (failure.isPresent()) {
            throw new HypervisorException(failure.get(), true);
        }
    }

    private String firstLogLine() throws IOException {
        return Files.readString(files.log(), ISO_8859_1).lines().findFirst().orElse("no output");
    }

    public RelayStatus status(Duration timeout) throws IOException {
        return send(Relay.STATUS_COMMAND, timeout);
    }

    private RelayStatus send(byte command, Duration timeout) throws IOException {
        return RelayStatus.parse(
                LineRequest.send(files.controlSocket(), Character.toString(command), timeout));
    }

    private Optional<RelayStatus> tryStatus() {
        try {
            return Optional.of(status(DETACH_TIMEOUT));
        } catch (IOException _) {
            return Optional.empty();
        }
    }

    public boolean isResponding() {
        return tryStatus().isPresent();
    }

    /** Returns whether lockstep is intact, and no checkpoint will start for a moment. */
    public boolean holdCheckpoints() {
        try {
            return send(Relay.HOLD_COMMAND, HOLD_TIMEOUT).failure().isEmpty();
        } catch (IOException e) {
            log.debug("The relay in {} did not hold its checkpoints", files.directory(), e);
            return false;
        }
    }

    public void endCheckpoints(Duration timeout) throws IOException {
        var _ = send(Relay.END_CHECKPOINTS_COMMAND, timeout);
    }

    /** Passes the held frames to QEMU, if the relay still can. */
    public void releaseFrames() {
        try {
            var _ = send(Relay.RELEASE_COMMAND, DETACH_TIMEOUT);
        } catch (IOException e) {
            log.debug("The relay in {} did not release its frames", files.directory(), e);
        }
    }

    /** Does nothing if there is no relay. A relay also exits by itself when QEMU does. */
    public void kill() {
        try {
            var fields = Files.readString(files.pidFile()).split(" ", -1);
            if (fields.length == 2) {
                new ProcessId(Long.parseLong(fields[0]), Long.parseLong(fields[1])).kill();
            }
            Files.deleteIfExists(files.controlSocket());
            Files.delete(files.pidFile());
            if (Files.size(files.log()) > 0) {
                log.warn("The relay in {} reported: {}", files.directory(), firstLogLine());
            }
        } catch (NoSuchFileException _) {
            // There is no relay.
        } catch (IOException e) {
            log.warn("Could not stop the relay in {}", files.directory(), e);
        }
    }
}

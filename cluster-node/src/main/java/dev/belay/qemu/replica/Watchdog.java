package dev.belay.qemu.replica;

import dev.belay.os.Tool;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.qmp.QmpLineReader;
import dev.belay.qemu.replica.Manifest.WatchedProcess;
import dev.belay.qemu.replica.ReplicaFiles.Role;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.net.InetAddress;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Client for one leash: the small watchdog process that is the parent of QEMU or a storage daemon
 * and pauses or kills it at its deadline, even if this JVM hangs or dies (safety.md 9).
 */
public final class Watchdog {
    private static final Logger log = LoggerFactory.getLogger(Watchdog.class);
    private static final Duration REPLY_TIMEOUT = Duration.ofSeconds(2);

    /**
     * A leash pauses its child three kill budgets before the deadline. This value assumes the
     * default budget; with any other, {@link #isPaused} is slightly early or late.
     */
    private static final long PAUSE_LEAD_NANOS = 750_000_000L;

    /** Part of the error a leash prints if its deadline passed before it could start the child. */
    private static final String DEADLINE_PASSED_ERROR = "the deadline is over";

    private static final String OK_REPLY = "ok";
    private static final String PAUSED_REPLY = "refused: paused";

    /**
     * Uses platform threads: virtual threads share a few carriers with VM starts, which pin one
     * while spawning a process, and a lease grant must not wait for that. The pool normally has one
     * thread and grows with each hung leash.
     */
    private static final ExecutorService SEND_EXECUTOR =
            Executors.newCachedThreadPool(Thread.ofPlatform().daemon().name("leash-", 0).factory());

    private final Path socket;
    private final AtomicLong desiredDeadline = new AtomicLong();
    private final AtomicLong sentDeadline = new AtomicLong();
    private final AtomicBoolean sending = new AtomicBoolean();

    /** True from the leash reporting a pause until it reports that the child has resumed. */
    private volatile boolean paused;

    /** A deadline granted by the quorum but not yet sent to the paused leash, or 0 for none. */
    private final AtomicLong pendingWakeDeadline = new AtomicLong();

    Watchdog(Path socket) {
        this.socket = socket;
    }

    /**
     * Returns whether the child is believed to be paused, because the leash reported it or the
     * latest deadline has passed.
     *
     * @param now the current CLOCK_BOOTTIME
     */
    boolean isPaused(long now) {
        long deadline = desiredDeadline.get();
        return paused || (deadline != 0 && now >= deadline - PAUSE_LEAD_NANOS);
    }

    /**
     * Makes the leash pause the child at the deadline instead of killing it. Blocks.
     *
     * @return false if the leash will still kill the child
     */
    boolean enablePausing() {
        try {
            return sendCommand("pausable").equals(OK_REPLY);
        } catch (IOException e) {
            log.warn("Watchdog at {} is not responding: {}", socket, e.toString());
            return false;
        }
    }

    /** Pauses the child until {@link #wake}, provided it is pausable. Does not block. */
    void pause() {
        SEND_EXECUTOR.execute(() -> {
            try {
                paused |= sendCommand("pause").equals(OK_REPLY);
            } catch (IOException e) {
                log.debug("Watchdog at {} is not responding: {}", socket, e.toString());
            }
        });
    }

    /**
     * Sets TCP_NODELAY on the child's connections, so that small messages do not wait for earlier
     * ones to be acknowledged. Does not block.
     */
    void enableTcpNoDelay() {
        SEND_EXECUTOR.execute(() -> {
            try {
                var reply = sendCommand("hurry");
                if (!reply.equals(OK_REPLY)) {
                    log.info(
                            "Watchdog at {} cannot set TCP_NODELAY, so checkpoints take up to 40 ms longer: {}. In a container, add the SYS_PTRACE capability",
                            socket,
                            reply);
                }
            } catch (IOException e) {
                log.debug("Watchdog at {} is not responding: {}", socket, e.toString());
            }
        });
    }

    /**
     * Resumes a paused child until the deadline, which must come from a lease granted by the
     * quorum. Does not block. Call it on every grant while {@link #isPaused} is true.
     */
    void wake(long deadline) {
        pendingWakeDeadline.accumulateAndGet(deadline, Math::max);
        extend(deadline);
    }

    /**
     * Starts the program under a leash that is armed from the outset. Usually blocks briefly. If a
     * busy machine makes the launch outlast the lease, it is retried with the latest deadline.
     *
     * @param leaseDeadline supplies the latest deadline, and throws if the lease has expired
     * @param environment additions to the program's environment, as NAME=VALUE
     */
    public static WatchedProcess start(
            QemuSettings settings,
            ReplicaFiles files,
            Role role,
            LongSupplier leaseDeadline,
            List<String> environment,
            List<String> command) {
        var childArgs = Stream.concat(Stream.of("--"), command.stream()).toList();
        return launch(settings, files, role, leaseDeadline, environment, command.getFirst(), childArgs);
    }

    /** Like {@link #start}, for a QEMU that libvirt has started. */
    public static WatchedProcess attach(
            QemuSettings settings, ReplicaFiles files, LongSupplier leaseDeadline, ProcessId qemu) {
        return launch(
                settings,
                files,
                Role.QEMU,
                leaseDeadline,
                List.of(),
                "QEMU",
                List.of("--hold", qemu.pid() + ":" + qemu.startTicks()));
    }

    /** Makes the leash stop this Xen domain whenever its child ends. Blocks. */
    void guardXenDomain(int id) throws IOException {
        var reply = sendCommand("domain " + id);
        if (!reply.equals(OK_REPLY)) {
            throw new HypervisorException(
                    "The watchdog cannot guard the Xen domain: " + reply, true);
        }
    }

    private static WatchedProcess launch(
            QemuSettings settings,
            ReplicaFiles files,
            Role role,
            LongSupplier leaseDeadline,
            List<String> environment,
            String programName,
            List<String> childArgs) {
        var command = envCommand(settings, role);
        command.addAll(environment);
        command.addAll(
                List.of(
                        settings.watchdog().toString(),
                        "--socket",
                        files.watchdogSocket(role).toString(),
                        "--status",
                        files.watchdogStatus(role).toString(),
                        "--deadline",
                        Long.toString(leaseDeadline.getAsLong()),
                        "--kill-budget",
                        Long.toString(settings.killBudget().toMillis()),
                        "--log",
                        files.log(role).toString()));
        if (settings.livenessPort() != 0) {
            command.add("--lifeline");
            command.add(resolveAddress(settings.nbdAddress()) + ":" + settings.livenessPort());
        }
        if (files.grants(role).isConfined()) {
            command.addAll(List.of("--confine", files.grants(role).file().toString()));
        }
        if (role == Role.TPM) {
            command.addAll(List.of("--directory", files.tpmDirectory().toString()));
        }
        command.addAll(childArgs);
        var result = Tool.run(settings.timeout(), command);
        if (!result.isSuccess() && result.errorMessage().contains(DEADLINE_PASSED_ERROR)) {
            log.warn(
                    "Retrying the launch of {}: the lease deadline passed before its watchdog started",
                    programName);
            return launch(settings, files, role, leaseDeadline, environment, programName, childArgs);
        }
        if (!result.isSuccess()) {
            throw new HypervisorException(
                    programName + " could not be started by its watchdog: " + result.errorMessage(), true);
        }
        var status =
                WatchdogStatus.read(files.watchdogStatus(role))
                        .orElseThrow(() ->
                                new HypervisorException(
                                        "The watchdog for "
                                                + programName
                                                + " did not write its status to "
                                                + files.watchdogStatus(role)
                                                + ". Check whether the file system is full.",
                                        true));
        return new WatchedProcess(
                new ProcessId(status.childPid(), status.childStartTicks()),
                // The leash may already have exited if its child failed immediately.
                ProcessId.of(status.watchdogPid()).orElse(new ProcessId(status.watchdogPid(), 0)));
    }

    /** The watchdog is statically linked, and only passes these variables on. */
    private static List<String> envCommand(QemuSettings settings, Role role) {
        var command = new ArrayList<>(List.of("env"));
        if (role == Role.STORAGE) {
            // Otherwise each large request maps and faults in a new buffer.
            command.add(
                    "GLIBC_TUNABLES=glibc.malloc.mmap_threshold=33554432:glibc.malloc.trim_threshold=67108864");
        }
        if (role != Role.TPM && Files.exists(settings.seekLibrary())) {
            command.add(
                    "LD_PRELOAD=%s %s"
                            .formatted(
                                    settings.seekLibrary(),
                                    System.getenv().getOrDefault("LD_PRELOAD", "")));
        }
        return command;
    }

    private static String resolveAddress(String address) {
        try {
            return InetAddress.getByName(address).getHostAddress();
        } catch (IOException e) {
            return address;
        }
    }

    /**
     * Extends the deadline; never shortens it. Does not block. A hung leash delays no other, and
     * receives the latest deadline once it responds again.
     */
    void extend(long deadline) {
        desiredDeadline.accumulateAndGet(deadline, Math::max);
        if (sending.compareAndSet(false, true)) {
            SEND_EXECUTOR.execute(this::sendPendingDeadlines);
        }
    }

    /**
     * Like {@link #extend}, but blocks until the leash replies.
     *
     * @return whether the leash will keep its child running until the deadline
     */
    boolean extendAndWait(long deadline) {
        try {
            boolean accepted = sendCommand("extend " + deadline).equals(OK_REPLY);
            if (accepted) {
                desiredDeadline.accumulateAndGet(deadline, Math::max);
            }
            return accepted;
        } catch (IOException e) {
            log.warn("Watchdog at {} is not responding: {}", socket, e.toString());
            return false;
        }
    }

    private void sendPendingDeadlines() {
        var succeeded = false;
        try {
            while (hasUnsentDeadline()) {
                long deadline = desiredDeadline.get();
                long wakeDeadline = pendingWakeDeadline.getAndSet(0);
                onReply(sendCommand(wakeDeadline == 0 ? "extend " + deadline : "wake " + wakeDeadline));
                sentDeadline.set(wakeDeadline == 0 ? deadline : wakeDeadline);
            }
            succeeded = true;
        } catch (IOException e) {
            // The leash exited with its child or is hung. The next grant retries.
            log.debug("Watchdog at {} is not responding: {}", socket, e.toString());
        } finally {
            sending.set(false);
        }
        if (succeeded && hasUnsentDeadline()) {
            // A grant arrived between the last check and clearing the flag.
            extend(desiredDeadline.get());
        }
    }

    private boolean hasUnsentDeadline() {
        return pendingWakeDeadline.get() != 0 || desiredDeadline.get() > sentDeadline.get();
    }

    private void onReply(String reply) {
        switch (reply) {
            case OK_REPLY -> paused = false;
            case PAUSED_REPLY -> paused = true;
            default -> log.warn("Watchdog at {} sent an unexpected reply: {}", socket, reply);
        }
    }

    private String sendCommand(String command) throws IOException {
        try (var channel = SocketChannel.open(StandardProtocolFamily.UNIX)) {
            CompletableFuture.delayedExecutor(REPLY_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS)
                    .execute(() -> close(channel));
            channel.connect(UnixDomainSocketAddress.of(socket));
            channel.write(ByteBuffer.wrap((command + "\n").getBytes(StandardCharsets.US_ASCII)));
            var reply = new QmpLineReader(channel).readLine();
            return reply == null ? "nothing" : reply;
        }
    }

    /** Blocks until the leash exits, which it does with its child, or cannot be reached. */
    void awaitExit() {
        try (var channel = SocketChannel.open(StandardProtocolFamily.UNIX)) {
            channel.connect(UnixDomainSocketAddress.of(socket));
            var buffer = ByteBuffer.allocate(1);
            while (channel.read(buffer) >= 0) {
                buffer.clear();
            }
        } catch (IOException e) {
            log.debug("Watchdog at {} has exited: {}", socket, e.toString());
        }
    }

    private static void close(SocketChannel channel) {
        try {
            channel.close();
        } catch (IOException e) {
            log.debug("Could not close a watchdog socket", e);
        }
    }
}

package dev.belay.qemu.watchdog;

import dev.belay.os.BootClock;
import dev.belay.os.ProcessId;
import dev.belay.os.Tool;
import dev.belay.qemu.host.LockstepRepair;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.qmp.LineRequest;
import dev.belay.qemu.runtime.Manifest.WatchedProcess;
import dev.belay.qemu.runtime.ReplicaFiles;
import dev.belay.qemu.runtime.ReplicaFiles.Role;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.net.InetAddress;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Client for one watchdog process ({@code belay-leash}), which normally runs QEMU or a helper
 * program as its child.
 *
 * <p>The watchdog's deadline is extended whenever the cluster renews the server's lease, or the
 * VM's peer confirms that lockstep is intact. Without an extension, the watchdog pauses or kills
 * its child, even if this JVM has hung or died (safety rule 9). All times are CLOCK_BOOTTIME values
 * in nanoseconds.
 */
public final class Watchdog {
    private static final Logger log = LoggerFactory.getLogger(Watchdog.class);
    private static final Duration REPLY_TIMEOUT = Duration.ofSeconds(2);

    /**
     * How long before the deadline a watchdog is assumed to pause its child. The value is three
     * times the default {@link QemuSettings#killBudget}. If a different kill budget is configured,
     * {@link #isPaused} becomes true slightly early or late.
     */
    private static final long PAUSE_LEAD_NANOS = 750_000_000L;

    /**
     * Part of the error that a watchdog prints if its deadline passed before it could start the
     * child.
     */
    private static final String DEADLINE_PASSED_ERROR = "the deadline is over";

    private static final String OK_REPLY = "ok";
    private static final String PAUSED_REPLY = "refused: paused";
    private static final String DISARMED_REPLY = "refused: disarmed";

    /**
     * Uses platform threads so that deadline extensions are never delayed. Virtual threads could be
     * starved, because starting a VM pins a carrier thread while it spawns a process. The pool
     * normally has one thread, plus one for each hung watchdog.
     */
    private static final ExecutorService SEND_EXECUTOR =
            Executors.newCachedThreadPool(Thread.ofPlatform().daemon().name("leash-", 0).factory());

    private final Path socket;
    private final AtomicLong desiredDeadline = new AtomicLong();
    private final AtomicLong sentDeadline = new AtomicLong();
    private final AtomicBoolean sending = new AtomicBoolean();

    private volatile boolean pauseReported;
    private volatile boolean disarmed;
    private volatile long acceptedDeadline;

    /** The deadline of a {@link #wake} call that has not been sent yet, or 0 for none. */
    private final AtomicLong pendingWakeDeadline = new AtomicLong();

    public Watchdog(Path socket) {
        this.socket = socket;
    }

    /**
     * Returns whether a watchdog would let its child run with this deadline. It pauses the child
     * three kill budgets early, and needs four to resume it. The fifth allows for delay.
     */
    public static boolean leavesTimeToRun(long deadline, Duration killBudget) {
        return deadline - BootClock.nanos() >= 5 * killBudget.toNanos();
    }

    /**
     * Returns true if the watchdog has reported a pause, or if the deadline is so close that the
     * watchdog should already have paused the child.
     */
    public boolean isPaused(long now) {
        long deadline = desiredDeadline.get();
        return pauseReported || (!disarmed && deadline != 0 && now >= deadline - PAUSE_LEAD_NANOS);
    }

    /**
     * Makes the watchdog pause the child, rather than kill it, if the deadline is not extended.
     * This method blocks.
     *
     * @return whether the watchdog accepted the change
     */
    public boolean enablePausing() {
        return isAccepted("pausable");
    }

    /**
     * Works like {@link #enablePausing}, but the child is killed when a pause reaches the limit or
     * the epoch file shows a newer epoch. A watchdog from Belay 0.3.0 refuses this.
     */
    public boolean enableLimitedPausing(Duration limit, ReplicaFiles files) {
        return isAccepted(
                "pausable-for %s %s %s"
                        .formatted(limit.toMillis(), files.epoch().value(), files.epochFileLink()));
    }

    /** Returns true if the watchdog has accepted this deadline or a later one for a live child. */
    public boolean hasAcceptedDeadline(long deadline) {
        return acceptedDeadline >= deadline;
    }

    private boolean isAccepted(String command) {
        try {
            return sendCommand(command).equals(OK_REPLY);
        } catch (IOException e) {
            log.warn("Watchdog at {} is not responding: {}", socket, e.toString());
            return false;
        }
    }

    /**
     * Asynchronously pauses the child until {@link #wake} is called. This requires {@link
     * #enablePausing}.
     */
    public void pause() {
        SEND_EXECUTOR.execute(() -> {
            try {
                pauseReported |= sendCommand("pause").equals(OK_REPLY);
            } catch (IOException e) {
                log.debug("Watchdog at {} is not responding: {}", socket, e.toString());
            }
        });
    }

    /**
     * Asynchronously sets TCP_NODELAY on the child's connections, using the watchdog's "hurry"
     * command.
     */
    public void enableTcpNoDelay() {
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
     * Asynchronously resumes a paused child and lets it run until the deadline. The deadline must
     * come from a lease that the cluster's quorum granted. Call this on every lease renewal while
     * {@link #isPaused} is true.
     */
    public void wake(long deadline) {
        pendingWakeDeadline.accumulateAndGet(deadline, Math::max);
        extendDeadline(deadline);
    }

    /**
     * Starts the program under a watchdog, which enforces the deadline from the outset. This method
     * blocks, usually briefly. On a busy server, the deadline may pass during the launch. The
     * launch is then retried with the latest deadline.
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
        return launch(
                settings, files, role, leaseDeadline, environment, command.getFirst(), childArgs);
    }

    /**
     * Works like {@link #start}, but attaches the watchdog to a QEMU that libvirt has already
     * started.
     */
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

    /**
     * Makes the watchdog stop the given Xen domain when the child process exits. This method
     * blocks.
     */
    public void guardXenDomain(int id) throws IOException {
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
        var command = envCommand(settings, files, role);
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
                        files.logFile(role).toString()));
        if (settings.livenessPort() != 0) {
            command.add("--lifeline");
            command.add(resolveAddress(settings.nbdAddress()) + ":" + settings.livenessPort());
        }
        if (files.accessGrants(role).isConfined()) {
            command.addAll(List.of("--confine", files.accessGrants(role).file().toString()));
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
            return launch(
                    settings, files, role, leaseDeadline, environment, programName, childArgs);
        }
        if (!result.isSuccess()) {
            throw new HypervisorException(
                    programName + " could not be started by its watchdog: " + result.errorMessage(),
                    true);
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
                // The watchdog may already have exited if its child failed immediately.
                ProcessId.of(status.watchdogPid()).orElse(new ProcessId(status.watchdogPid(), 0)));
    }

    /**
     * Returns an {@code env} command prefix. Its variables affect only the child: the watchdog is
     * statically linked and ignores them.
     */
    private static List<String> envCommand(QemuSettings settings, ReplicaFiles files, Role role) {
        var command = new ArrayList<>(List.of("env"));
        if (role == Role.STORAGE) {
            // Let malloc reuse large buffers. By default it would map new memory for each large I/O
            // request.
            command.add(
                    "GLIBC_TUNABLES=glibc.malloc.mmap_threshold=33554432:glibc.malloc.trim_threshold=67108864");
        }
        var libraries = new StringBuilder();
        if (role != Role.TPM && Files.exists(settings.lseekPreloadLibrary())) {
            libraries.append(settings.lseekPreloadLibrary()).append(' ');
        }
        for (var repair : LockstepRepair.values()) {
            if (role == Role.QEMU && Files.exists(files.repairMarker(repair))) {
                libraries.append(repair.library(settings)).append(' ');
            }
        }
        if (role == Role.QEMU && Files.exists(files.ringMarker())) {
            libraries.append(settings.ringLibrary()).append(' ');
        }
        if (!libraries.isEmpty()) {
            command.add("LD_PRELOAD=" + libraries + System.getenv().getOrDefault("LD_PRELOAD", ""));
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
     * Extends the deadline without blocking, and never shortens it. A hung watchdog does not delay
     * other watchdogs, and receives the latest deadline once it responds again.
     */
    public void extendDeadline(long deadline) {
        desiredDeadline.accumulateAndGet(deadline, Math::max);
        if (sending.compareAndSet(false, true)) {
            SEND_EXECUTOR.execute(this::sendPendingDeadlines);
        }
    }

    /**
     * Extends the deadline and blocks until the watchdog replies.
     *
     * @return whether the watchdog will keep its child running until the deadline
     */
    public boolean extendDeadlineAndWait(long deadline) {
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

    /**
     * Lets the child run without a deadline until {@link #arm} is called. This method blocks.
     *
     * @return false if the child is paused or the watchdog does not respond
     */
    public boolean disarm() {
        disarmed = isAccepted("disarm");
        return disarmed;
    }

    /**
     * Gives a disarmed watchdog a deadline again. This method blocks.
     *
     * @return whether the watchdog confirmed that it enforces the deadline
     */
    public boolean arm(long deadline) {
        desiredDeadline.accumulateAndGet(deadline, Math::max);
        disarmed = false;
        return isAccepted("arm " + deadline);
    }

    /** Returns whether this node process has disarmed the watchdog. */
    public boolean isDisarmed() {
        return disarmed;
    }

    private void sendPendingDeadlines() {
        var succeeded = false;
        try {
            while (hasUnsentDeadline()) {
                long deadline = desiredDeadline.get();
                long wakeDeadline = pendingWakeDeadline.getAndSet(0);
                long sent = wakeDeadline == 0 ? deadline : wakeDeadline;
                var reply = sendCommand((wakeDeadline == 0 ? "extend " : "wake ") + sent);
                onReply(reply);
                sentDeadline.set(sent);
                if (reply.equals(OK_REPLY)) {
                    acceptedDeadline = sent;
                }
            }
            succeeded = true;
        } catch (IOException e) {
            // The watchdog has exited or is hung. The command is retried at the next lease renewal.
            log.debug("Watchdog at {} is not responding: {}", socket, e.toString());
        } finally {
            sending.set(false);
        }
        if (succeeded && hasUnsentDeadline()) {
            // A new deadline arrived after the loop ended but before {@code sending} was cleared.
            extendDeadline(desiredDeadline.get());
        }
    }

    private boolean hasUnsentDeadline() {
        return pendingWakeDeadline.get() != 0 || desiredDeadline.get() > sentDeadline.get();
    }

    private void onReply(String reply) {
        switch (reply) {
            case OK_REPLY, DISARMED_REPLY -> pauseReported = false;
            case PAUSED_REPLY -> pauseReported = true;
            default -> log.warn("Watchdog at {} sent an unexpected reply: {}", socket, reply);
        }
    }

    private String sendCommand(String command) throws IOException {
        return LineRequest.send(socket, command, REPLY_TIMEOUT);
    }

    /**
     * Blocks until the watchdog exits or cannot be reached. A watchdog exits when its child does.
     */
    public void awaitExit() {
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
}

package dev.belay.qemu.replica;

import dev.belay.os.Tool;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.qmp.QmpLines;
import dev.belay.qemu.replica.Manifest.Leashed;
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
public final class Leash {
    private static final Logger log = LoggerFactory.getLogger(Leash.class);
    private static final Duration REPLY_LIMIT = Duration.ofSeconds(2);

    /**
     * A leash pauses its child three kill budgets before the deadline. This value assumes the
     * default budget; with any other, {@link #isPaused} is slightly early or late.
     */
    private static final long PAUSES_BEFORE = 750_000_000L;

    /** Part of the error a leash prints if its deadline passed before it could start the child. */
    private static final String TOO_LATE = "the deadline is over";

    private static final String OK = "ok";
    private static final String IS_PAUSED = "refused: paused";

    /**
     * Uses platform threads: virtual threads share a few carriers with VM starts, which pin one
     * while spawning a process, and a lease grant must not wait for that. The pool normally has one
     * thread and grows with each hung leash.
     */
    private static final ExecutorService TELLERS =
            Executors.newCachedThreadPool(Thread.ofPlatform().daemon().name("leash-", 0).factory());

    private final Path socket;
    private final AtomicLong wanted = new AtomicLong();
    private final AtomicLong told = new AtomicLong();
    private final AtomicBoolean telling = new AtomicBoolean();

    /** True from the leash reporting a pause until it reports that the child has resumed. */
    private volatile boolean paused;

    /** A deadline granted by the quorum but not yet sent to the paused leash, or 0 for none. */
    private final AtomicLong toWake = new AtomicLong();

    Leash(Path socket) {
        this.socket = socket;
    }

    /**
     * Returns whether the child is believed to be paused, because the leash reported it or the
     * latest deadline has passed.
     *
     * @param now the current CLOCK_BOOTTIME
     */
    boolean isPaused(long now) {
        long last = wanted.get();
        return paused || (last != 0 && now >= last - PAUSES_BEFORE);
    }

    /**
     * Makes the leash pause the child at the deadline instead of killing it. Blocks.
     *
     * @return false if the leash will still kill the child
     */
    boolean mayPause() {
        try {
            return say("pausable").equals(OK);
        } catch (IOException e) {
            log.warn("Watchdog at {} is not responding: {}", socket, e.toString());
            return false;
        }
    }

    /** Pauses the child until {@link #wake}, provided it is pausable. Does not block. */
    void pause() {
        TELLERS.execute(() -> {
            try {
                paused |= say("pause").equals(OK);
            } catch (IOException e) {
                log.debug("Watchdog at {} is not responding: {}", socket, e.toString());
            }
        });
    }

    /**
     * Sets TCP_NODELAY on the child's connections, so that small messages do not wait for earlier
     * ones to be acknowledged. Does not block.
     */
    void hurry() {
        TELLERS.execute(() -> {
            try {
                var reply = say("hurry");
                if (!reply.equals(OK)) {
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
        toWake.accumulateAndGet(deadline, Math::max);
        extend(deadline);
    }

    /**
     * Starts the program under a leash that is armed from the outset. Usually blocks briefly. If a
     * busy machine makes the launch outlast the lease, it is retried with the latest deadline.
     *
     * @param lease supplies the latest deadline, and throws if the lease has expired
     * @param variables additions to the program's environment, as NAME=VALUE
     */
    public static Leashed start(
            QemuSettings settings,
            ReplicaFiles files,
            Role role,
            LongSupplier lease,
            List<String> variables,
            List<String> program) {
        var target = Stream.concat(Stream.of("--"), program.stream()).toList();
        return launch(settings, files, role, lease, variables, program.getFirst(), target);
    }

    /** Like {@link #start}, for a QEMU that libvirt has started. */
    public static Leashed hold(
            QemuSettings settings, ReplicaFiles files, LongSupplier lease, ProcessId qemu) {
        return launch(
                settings,
                files,
                Role.QEMU,
                lease,
                List.of(),
                "QEMU",
                List.of("--hold", qemu.pid() + ":" + qemu.startTicks()));
    }

    /** Makes the leash stop this Xen domain whenever its child ends. Blocks. */
    void guardDomain(int id) throws IOException {
        var reply = say("domain " + id);
        if (!reply.equals(OK)) {
            throw new HypervisorException(
                    "The watchdog cannot guard the Xen domain: " + reply, true);
        }
    }

    private static Leashed launch(
            QemuSettings settings,
            ReplicaFiles files,
            Role role,
            LongSupplier lease,
            List<String> variables,
            String program,
            List<String> target) {
        var command = environment(settings, role);
        command.addAll(variables);
        command.addAll(
                List.of(
                        settings.leash().toString(),
                        "--socket",
                        files.leashSocket(role).toString(),
                        "--status",
                        files.leashStatus(role).toString(),
                        "--deadline",
                        Long.toString(lease.getAsLong()),
                        "--kill-budget",
                        Long.toString(settings.killBudget().toMillis()),
                        "--log",
                        files.log(role).toString()));
        if (settings.lifelinePort() != 0) {
            command.add("--lifeline");
            command.add(numeric(settings.nbdAddress()) + ":" + settings.lifelinePort());
        }
        if (files.grants(role).isConfined()) {
            command.addAll(List.of("--confine", files.grants(role).file().toString()));
        }
        if (role == Role.TPM) {
            command.addAll(List.of("--directory", files.tpmDirectory().toString()));
        }
        command.addAll(target);
        var result = Tool.run(settings.patience(), command);
        if (!result.ok() && result.complaint().contains(TOO_LATE)) {
            log.warn(
                    "Retrying the launch of {}: the lease deadline passed before its watchdog started",
                    program);
            return launch(settings, files, role, lease, variables, program, target);
        }
        if (!result.ok()) {
            throw new HypervisorException(
                    program + " could not be started by its watchdog: " + result.complaint(), true);
        }
        var status =
                LeashStatus.read(files.leashStatus(role))
                        .orElseThrow(() ->
                                new HypervisorException(
                                        "The watchdog for "
                                                + program
                                                + " did not write its status to "
                                                + files.leashStatus(role)
                                                + ". Check whether the file system is full.",
                                        true));
        return new Leashed(
                new ProcessId(status.child(), status.childStart()),
                // The leash may already have exited if its child failed immediately.
                ProcessId.of(status.leash()).orElse(new ProcessId(status.leash(), 0)));
    }

    /** The watchdog is statically linked, and only passes these variables on. */
    private static List<String> environment(QemuSettings settings, Role role) {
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

    private static String numeric(String address) {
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
        wanted.accumulateAndGet(deadline, Math::max);
        if (telling.compareAndSet(false, true)) {
            TELLERS.execute(this::tell);
        }
    }

    /**
     * Like {@link #extend}, but blocks until the leash replies.
     *
     * @return whether the leash will keep its child running until the deadline
     */
    boolean extendNow(long deadline) {
        try {
            boolean holds = say("extend " + deadline).equals(OK);
            if (holds) {
                wanted.accumulateAndGet(deadline, Math::max);
            }
            return holds;
        } catch (IOException e) {
            log.warn("Watchdog at {} is not responding: {}", socket, e.toString());
            return false;
        }
    }

    private void tell() {
        var answered = false;
        try {
            while (isBehind()) {
                long next = wanted.get();
                long granted = toWake.getAndSet(0);
                heard(say(granted == 0 ? "extend " + next : "wake " + granted));
                told.set(granted == 0 ? next : granted);
            }
            answered = true;
        } catch (IOException e) {
            // The leash exited with its child or is hung. The next grant retries.
            log.debug("Watchdog at {} is not responding: {}", socket, e.toString());
        } finally {
            telling.set(false);
        }
        if (answered && isBehind()) {
            // A grant arrived between the last check and clearing the flag.
            extend(wanted.get());
        }
    }

    private boolean isBehind() {
        return toWake.get() != 0 || wanted.get() > told.get();
    }

    private void heard(String reply) {
        switch (reply) {
            case OK -> paused = false;
            case IS_PAUSED -> paused = true;
            default -> log.warn("Watchdog at {} sent an unexpected reply: {}", socket, reply);
        }
    }

    private String say(String command) throws IOException {
        try (var channel = SocketChannel.open(StandardProtocolFamily.UNIX)) {
            CompletableFuture.delayedExecutor(REPLY_LIMIT.toMillis(), TimeUnit.MILLISECONDS)
                    .execute(() -> close(channel));
            channel.connect(UnixDomainSocketAddress.of(socket));
            channel.write(ByteBuffer.wrap((command + "\n").getBytes(StandardCharsets.US_ASCII)));
            var reply = new QmpLines(channel).next();
            return reply == null ? "nothing" : reply;
        }
    }

    /** Blocks until the leash exits, which it does with its child, or cannot be reached. */
    void awaitEnd() {
        try (var channel = SocketChannel.open(StandardProtocolFamily.UNIX)) {
            channel.connect(UnixDomainSocketAddress.of(socket));
            var nothing = ByteBuffer.allocate(1);
            while (channel.read(nothing) >= 0) {
                nothing.clear();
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

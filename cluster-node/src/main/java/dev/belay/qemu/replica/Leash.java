package dev.belay.qemu.replica;

import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.host.Tool;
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
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The node's end of one leash: the small process that is the parent of QEMU or of a storage daemon
 * and stops or kills it at its deadline whatever becomes of this JVM (safety.md 9).
 */
public final class Leash {
    private static final Logger log = LoggerFactory.getLogger(Leash.class);
    private static final Duration REPLY_LIMIT = Duration.ofSeconds(2);

    /** Three kill budgets, as a leash counts; of another budget it is said some moments off. */
    private static final long PAUSES_BEFORE = 750_000_000L;

    /** In its last words when it was begun so late that it started nothing. */
    private static final String TOO_LATE = "the deadline is over";

    private static final String OK = "ok";
    private static final String IS_PAUSED = "refused: paused";

    /**
     * Not virtual threads: those share few carriers with starts, which hold one while they spawn a
     * process, and a grant must not wait for that. As many threads as leashes hang, one otherwise.
     */
    private static final ExecutorService TELLERS =
            Executors.newCachedThreadPool(Thread.ofPlatform().daemon().name("leash-", 0).factory());

    private final Path socket;
    private final AtomicLong wanted = new AtomicLong();
    private final AtomicLong told = new AtomicLong();
    private final AtomicBoolean telling = new AtomicBoolean();

    /** It said so, and has not said since that its program goes on. */
    private volatile boolean paused;

    /** What the quorum granted and it has not been told yet, while it is paused; 0: nothing. */
    private final AtomicLong toWake = new AtomicLong();

    Leash(Path socket) {
        this.socket = socket;
    }

    /**
     * Whether its program stands, as far as is known here: it said so, or the last deadline that it
     * was told is over.
     *
     * @param now on CLOCK_BOOTTIME
     */
    boolean isPaused(long now) {
        long last = wanted.get();
        return paused || (last != 0 && now >= last - PAUSES_BEFORE);
    }

    /**
     * From here on its deadline stops the program and does not kill it. Blocks.
     *
     * @return false: it goes on killing
     */
    boolean mayPause() {
        try {
            return say("pausable").equals(OK);
        } catch (IOException e) {
            log.warn("The leash at {} does not answer: {}", socket, e.toString());
            return false;
        }
    }

    /**
     * Stops the program now, if its deadline would only stop it, until it is woken. Returns at
     * once.
     */
    void pause() {
        TELLERS.execute(() -> {
            try {
                paused |= say("pause").equals(OK);
            } catch (IOException e) {
                log.debug("The leash at {} does not answer: {}", socket, e.toString());
            }
        });
    }

    /**
     * Has small messages on the program's TCP connections leave at once, instead of waiting until
     * earlier ones are acknowledged. Returns at once.
     */
    void hurry() {
        TELLERS.execute(() -> {
            try {
                var reply = say("hurry");
                if (!reply.equals(OK)) {
                    log.info(
                            "Checkpoints take up to 40 ms longer than they need to, as the leash at {} may not hurry them: {}. A container needs the capability SYS_PTRACE for that",
                            socket,
                            reply);
                }
            } catch (IOException e) {
                log.debug("The leash at {} does not answer: {}", socket, e.toString());
            }
        });
    }

    /**
     * By the quorum's word alone: a program that was paused goes on until this deadline. Returns at
     * once, and is to be repeated with each grant while {@link #isPaused}.
     */
    void wake(long deadline) {
        toWake.accumulateAndGet(deadline, Math::max);
        extend(deadline);
    }

    /**
     * Starts the program under a leash that is armed from its first moment. Blocks shortly; on a
     * busy machine longer than a lease, and then the newest one counts.
     *
     * @param lease its newest deadline; fails when it is over
     */
    public static Leashed start(
            QemuSettings settings,
            ReplicaFiles files,
            Role role,
            LongSupplier lease,
            List<String> program) {
        var command = new ArrayList<String>();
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
        command.add("--");
        command.addAll(program);
        var result = Tool.run(settings.patience(), command);
        if (!result.ok() && result.complaint().contains(TOO_LATE)) {
            log.warn("{} is started again: its leash came too late", program.getFirst());
            return start(settings, files, role, lease, program);
        }
        if (!result.ok()) {
            throw new HypervisorException(
                    program.getFirst()
                            + " could not be started under its leash: "
                            + result.complaint(),
                    true);
        }
        var status =
                LeashStatus.read(files.leashStatus(role))
                        .orElseThrow(() ->
                                new HypervisorException(
                                        "The leash of "
                                                + program.getFirst()
                                                + " wrote no status to "
                                                + files.leashStatus(role)
                                                + "; is the file system full?",
                                        true));
        return new Leashed(
                new ProcessId(status.child(), status.childStart()),
                // A leash whose program failed at once may be gone already.
                ProcessId.of(status.leash()).orElse(new ProcessId(status.leash(), 0)));
    }

    private static String numeric(String address) {
        try {
            return InetAddress.getByName(address).getHostAddress();
        } catch (IOException e) {
            return address;
        }
    }

    /**
     * Moves the deadline, never backwards. Returns at once; a leash that hangs holds up nobody
     * else, and gets the newest deadline when it answers again.
     */
    void extend(long deadline) {
        wanted.accumulateAndGet(deadline, Math::max);
        if (telling.compareAndSet(false, true)) {
            TELLERS.execute(this::tell);
        }
    }

    /**
     * Like {@link #extend}, and returns when the leash has said something. Blocks.
     *
     * @return whether it holds its program until the deadline
     */
    boolean extendNow(long deadline) {
        try {
            boolean holds = say("extend " + deadline).equals(OK);
            if (holds) {
                wanted.accumulateAndGet(deadline, Math::max);
            }
            return holds;
        } catch (IOException e) {
            log.warn("The leash at {} does not answer: {}", socket, e.toString());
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
            // Gone with its program, or hung: the next grant tries again.
            log.debug("The leash at {} does not answer: {}", socket, e.toString());
        } finally {
            telling.set(false);
        }
        if (answered && isBehind()) {
            // A grant came after the last look and before the flag fell.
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
            default -> log.warn("The leash at {} answers: {}", socket, reply);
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

    /** Returns when the leash ends, as it does with its program, or does not answer. Blocks. */
    void awaitEnd() {
        try (var channel = SocketChannel.open(StandardProtocolFamily.UNIX)) {
            channel.connect(UnixDomainSocketAddress.of(socket));
            var nothing = ByteBuffer.allocate(1);
            while (channel.read(nothing) >= 0) {
                nothing.clear();
            }
        } catch (IOException e) {
            log.debug("The leash at {} is gone: {}", socket, e.toString());
        }
    }

    private static void close(SocketChannel channel) {
        try {
            channel.close();
        } catch (IOException e) {
            log.debug("Closing a leash's socket failed", e);
        }
    }
}

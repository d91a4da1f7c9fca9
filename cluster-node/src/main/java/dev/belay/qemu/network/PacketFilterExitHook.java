package dev.belay.qemu.network;

import dev.belay.os.Await;
import dev.belay.os.Threads;
import dev.belay.os.Tool;
import java.io.IOException;
import java.math.BigDecimal;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Makes the {@link PacketFilter} block the output of the given tap devices when this process exits,
 * crashes or hangs. The commands are piped in advance to a child {@code nft} process, which runs
 * them only when its input ends. A shell keeps that input open while heartbeats arrive from this
 * process.
 */
final class PacketFilterExitHook {
    private static final Logger log = LoggerFactory.getLogger(PacketFilterExitHook.class);
    private static final int HEARTBEATS_PER_TIMEOUT = 8;
    private static final String SCRIPT =
            """
            exec 3<&0
            exec nft -f - < <(printf %s "$1"; while read -r -u 3 -t "$2"; do :; done)
            """;

    private final Tool tool;
    private Process nft;
    private volatile boolean canceled;

    private PacketFilterExitHook(Tool tool) throws IOException {
        this.tool = tool;
        this.nft = tool.spawn();
    }

    static PacketFilterExitHook install(String table, Collection<String> taps, Duration hangTimeout)
            throws IOException {
        var names = taps.stream().map(tap -> '"' + tap + '"').toList();
        // A tap is blocked by deleting it from the set "open". Entries of that set expire, and
        // deleting a missing entry would fail and leave the other taps open. To prevent that
        // failure, add each tap before deleting it.
        var commands =
                """
                add element netdev %1$s open { %2$s }
                delete element netdev %1$s open { %2$s }
                """
                        .formatted(table, String.join(", ", names));
        var seconds = BigDecimal.valueOf(hangTimeout.toMillis(), 3).toPlainString();
        var hook =
                new PacketFilterExitHook(
                        Tool.of(
                                        List.of(
                                                "bash",
                                                "-c",
                                                SCRIPT,
                                                "belay-filter-hook",
                                                commands,
                                                seconds))
                                .discardingOutput());
        var interval = hangTimeout.dividedBy(HEARTBEATS_PER_TIMEOUT);
        Threads.daemon("filter-hook").start(() -> hook.sendHeartbeats(interval));
        return hook;
    }

    private void sendHeartbeats(Duration interval) {
        while (Await.sleepMillis(interval.toMillis()) && !canceled) {
            try {
                var input = restartIfTriggered().getOutputStream();
                input.write('\n');
                input.flush();
            } catch (IOException e) {
                log.debug("Could not send a heartbeat to the packet filter hook", e);
            }
        }
    }

    /** Lockstep can survive a brief hang. The next renewal then reopens the taps. */
    private synchronized Process restartIfTriggered() throws IOException {
        if (!canceled && !nft.isAlive()) {
            if (nft.exitValue() == 0) {
                log.warn("A lockstep primary's output was blocked, because this process stalled");
                nft = tool.spawn();
            } else {
                log.warn(
                        "nft exited with status {}, so the packet filter will stay open until the lease expires if this process fails",
                        nft.exitValue());
                canceled = true;
            }
        }
        return nft;
    }

    /** Cancels the hook, leaving the taps unchanged. */
    synchronized void cancel() {
        canceled = true;
        nft.destroyForcibly();
    }
}

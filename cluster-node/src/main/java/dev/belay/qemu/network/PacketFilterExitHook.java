package dev.belay.qemu.network;

import static java.nio.charset.StandardCharsets.US_ASCII;

import dev.belay.os.Tool;
import java.io.IOException;
import java.util.Collection;
import java.util.List;

/**
 * Makes the {@link PacketFilter} block the output of the given tap devices when this process exits
 * or crashes. The commands are piped in advance to a child {@code nft} process, which runs them
 * only when the pipe is closed. The kernel closes the pipe when this process terminates.
 */
final class PacketFilterExitHook {
    private final Process nft;

    private PacketFilterExitHook(Process nft) {
        this.nft = nft;
    }

    static PacketFilterExitHook install(String table, Collection<String> taps) throws IOException {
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
        var nft = Tool.of(List.of("nft", "-f", "-")).discardingOutput().spawn();
        nft.getOutputStream().write(commands.getBytes(US_ASCII));
        nft.getOutputStream().flush();
        return new PacketFilterExitHook(nft);
    }

    /** Cancels the hook, leaving the taps unchanged. Returns immediately. */
    void cancel() {
        nft.destroyForcibly();
    }
}

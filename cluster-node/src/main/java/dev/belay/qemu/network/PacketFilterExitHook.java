package dev.belay.qemu.network;

import static java.nio.charset.StandardCharsets.US_ASCII;

import dev.belay.os.Tool;
import java.io.IOException;
import java.util.Collection;
import java.util.List;

/**
 * Blocks the output of tap devices in the {@link PacketFilter} when this process exits, even if it
 * crashes. The commands are piped in advance to a child {@code nft} process, which runs them only
 * at end of input. That happens when this process exits and the kernel closes the pipe.
 */
final class PacketFilterExitHook {
    private final Process nft;

    private PacketFilterExitHook(Process nft) {
        this.nft = nft;
    }

    static PacketFilterExitHook install(String table, Collection<String> taps) throws IOException {
        var names = taps.stream().map(tap -> '"' + tap + '"').toList();
        // Add first: deleting an expired element would fail and leave the other elements in the
        // set.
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

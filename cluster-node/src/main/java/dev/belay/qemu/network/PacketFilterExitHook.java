package dev.belay.qemu.network;

import dev.belay.os.Tool;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.Collection;
import java.util.List;

/**
 * Takes taps out of a gate's open set when this process ends, however it ends. An {@code nft} has
 * read the commands for that and waits for the end of its input, which the kernel brings about.
 */
final class PacketFilterExitHook {
    private final Process nft;

    private PacketFilterExitHook(Process nft) {
        this.nft = nft;
    }

    static PacketFilterExitHook install(String table, Collection<String> taps) throws IOException {
        var names = taps.stream().map(tap -> '"' + tap + '"').toList();
        // Deleting an element that has timed out would fail, and leave the other ones in the set.
        var commands =
                """
                add element netdev %1$s open { %2$s }
                delete element netdev %1$s open { %2$s }
                """
                        .formatted(table, String.join(", ", names));
        var nft = Tool.of(List.of("nft", "-f", "-")).discardingOutput().spawn();
        nft.getOutputStream().write(commands.getBytes(StandardCharsets.US_ASCII));
        nft.getOutputStream().flush();
        return new PacketFilterExitHook(nft);
    }

    /** Leaves the taps as they are when this process ends. Returns at once. */
    void cancel() {
        nft.destroyForcibly();
    }
}

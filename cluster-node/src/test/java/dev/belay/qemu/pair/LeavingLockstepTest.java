package dev.belay.qemu.pair;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.qemu.relay.Relay;
import java.io.IOException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.ServerSocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** QEMU aborts if it begins a checkpoint after a failed write (safety rule 53). */
class LeavingLockstepTest {
    @Test
    void primaryEndsCheckpointsBeforeItWouldLeaveItsDisk(@TempDir Path dir) throws IOException {
        var primary = LockstepPrimary.create(dir, () -> false, _ -> {});
        var socket = primary.relay().files().controlSocket();
        Files.createDirectories(socket.getParent());
        try (var relay = ServerSocketChannel.open(StandardProtocolFamily.UNIX)) {
            relay.bind(UnixDomainSocketAddress.of(socket));
            var command = new FutureTask<>(() -> answerCommand(relay, primary));
            Thread.startVirtualThread(command);

            primary.beginLeavingLockstep();

            assertThat(command)
                    .succeedsWithin(Duration.ofMinutes(1))
                    .isEqualTo(Relay.END_CHECKPOINTS_COMMAND);
            assertThat(primary.canLeaveStalledDisk()).isTrue();
        }
    }

    private static byte answerCommand(ServerSocketChannel relay, PairMember primary)
            throws IOException {
        try (var node = relay.accept()) {
            var command = ByteBuffer.allocate(1);
            node.read(command);
            assertThat(primary.canLeaveStalledDisk()).as("before the relay's reply").isFalse();
            node.write(UTF_8.encode("0 0 0 0 \n"));
            return command.get(0);
        }
    }
}

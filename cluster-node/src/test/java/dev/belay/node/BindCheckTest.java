package dev.belay.node;

import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.config.NodeStartupException;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.util.concurrent.ThreadLocalRandom;
import org.junit.jupiter.api.Test;

class BindCheckTest {
    private static final String PORT_SETTING = "belay.http.port";

    @Test
    void explainsHowToFindProcessThatUsesPort() throws IOException {
        // The port must stay free after the socket is closed. Use an address that no other test
        // uses, and a port below the ephemeral range.
        var address = "127.31.7.5";
        int port = ThreadLocalRandom.current().nextInt(15_000, 32_000);
        try (var _ = new ServerSocket(port, 1, InetAddress.ofLiteral(address))) {
            assertThatThrownBy(() -> BindCheck.requireBindable(address, port, PORT_SETTING))
                    .isInstanceOf(NodeStartupException.class)
                    .hasMessageContainingAll(address + ":" + port, PORT_SETTING, "ss -ltnp");
        }
        assertThatCode(() -> BindCheck.requireBindable(address, port, PORT_SETTING))
                .doesNotThrowAnyException();
    }

    /** The address is reserved for documentation, so no local NIC has it. */
    @Test
    void rejectsAddressThatIsNotLocal() {
        assertThatThrownBy(() -> BindCheck.requireBindable("192.0.2.77", 7350, PORT_SETTING))
                .isInstanceOf(NodeStartupException.class)
                .hasMessageContainingAll("192.0.2.77", "No local NIC");
    }
}

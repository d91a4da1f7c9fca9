package dev.belay.node;

import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.config.CannotStart;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.util.concurrent.ThreadLocalRandom;
import org.junit.jupiter.api.Test;

class ListeningTest {
    private static final String KEY = "belay.http.port";

    @Test
    void saysWhoIsInTheWayOfAPort() throws IOException {
        // Nobody else takes the port as soon as it is free: others here use 127.0.0.1, and the
        // kernel gives whoever wants any port only higher ones.
        var address = "127.31.7.5";
        int port = ThreadLocalRandom.current().nextInt(15_000, 32_000);
        try (var _ = new ServerSocket(port, 1, InetAddress.ofLiteral(address))) {
            assertThatThrownBy(() -> Listening.mustBePossible(address, port, KEY))
                    .isInstanceOf(CannotStart.class)
                    .hasMessageContainingAll(address + ":" + port, KEY, "ss -ltnp");
        }
        assertThatCode(() -> Listening.mustBePossible(address, port, KEY))
                .doesNotThrowAnyException();
    }

    /** Of a block that is for documentation. */
    @Test
    void saysThatAnAddressIsNotHere() {
        assertThatThrownBy(() -> Listening.mustBePossible("192.0.2.77", 7350, KEY))
                .isInstanceOf(CannotStart.class)
                .hasMessageContainingAll("192.0.2.77", "No local NIC");
    }
}

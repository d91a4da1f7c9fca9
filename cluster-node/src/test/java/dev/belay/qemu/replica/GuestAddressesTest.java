package dev.belay.qemu.replica;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.input.Mappers;
import dev.belay.model.spec.NicSpec;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class GuestAddressesTest {
    @Test
    void reportsOnlyAddressesOfConfiguredNics() throws IOException {
        var agentReply =
                Mappers.PLAIN.readTree(
                        """
                        [{"hardware-address": "00:00:00:00:00:00", "ip-addresses": [{"ip-address": "127.0.0.1"}]},
                         {"hardware-address": "52:54:00:AB:34:56", "ip-addresses":
                           [{"ip-address": "192.0.2.7"}, {"ip-address": "fe80::1%4"}, {"ip-address": "no address"}]}]
                        """);

        var nics =
                GuestAddressChannel.addressesByNic(
                        List.of(new NicSpec("br0", "52:54:00:ab:34:56", Optional.empty())),
                        agentReply);

        assertThat(nics.toString())
                .isEqualTo(
                        "[{\"bridge\":\"br0\",\"mac\":\"52:54:00:ab:34:56\",\"addresses\":[\"192.0.2.7\",\"fe80::1\"]}]");
    }
}

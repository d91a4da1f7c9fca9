package dev.belay.qemu.replica;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.belay.model.spec.NicSpec;
import dev.belay.qemu.guest.GuestAgent;
import dev.belay.replica.DataChannel;
import dev.belay.replica.HypervisorException;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.regex.Pattern;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.JsonNodeFactory;

/**
 * A read-only channel that returns the VM's IP addresses as a JSON array. The addresses come from
 * the QEMU guest agent.
 */
record GuestAddressChannel(ByteArrayInputStream json) implements DataChannel {
    /**
     * Addresses are validated because they come from an untrusted guest and are printed on users'
     * terminals.
     */
    private static final Pattern ADDRESS = Pattern.compile("[0-9a-fA-F.:]{2,45}");

    private static final int MAX_ADDRESSES_PER_NIC = 32;

    /**
     * This timeout is shorter than the API client's, so the user sees an error about the agent
     * instead of a generic timeout.
     */
    private static final Duration AGENT_TIMEOUT = Duration.ofSeconds(3);

    /** This method blocks. */
    static GuestAddressChannel queryGuestAgent(Replica replica) {
        var spec = replica.spec();
        if (!spec.guestAgent()) {
            throw new HypervisorException(
                    "VM '%s' has no guest agent; set 'guestAgent: yes' with belay vm change, and reboot the VM"
                            .formatted(spec.name()),
                    false);
        }
        try (var agent = GuestAgent.connect(replica.files().agentSocket(), AGENT_TIMEOUT)) {
            var addresses = addressesByNic(spec.nics(), agent.networkInterfaces());
            return new GuestAddressChannel(
                    new ByteArrayInputStream(addresses.toString().getBytes(UTF_8)));
        } catch (IOException e) {
            throw new HypervisorException(
                    "The guest agent of '%s' did not report any addresses; check that qemu-guest-agent is running in the guest"
                            .formatted(spec.name()),
                    false);
        }
    }

    /**
     * Returns the addresses of each NIC, omitting guest-internal devices such as loopback and
     * container bridges.
     */
    static ArrayNode addressesByNic(List<NicSpec> nics, JsonNode guestInterfaces) {
        var result = JsonNodeFactory.instance.arrayNode();
        for (var nic : nics) {
            var addresses =
                    result.addObject()
                            .put("bridge", nic.bridge())
                            .put("mac", nic.mac())
                            .putArray("addresses");
            guestInterfaces
                    .valueStream()
                    .filter(guestInterface ->
                            guestInterface
                                    .path("hardware-address")
                                    .asString("")
                                    .equalsIgnoreCase(nic.mac()))
                    .flatMap(guestInterface -> guestInterface.path("ip-addresses").valueStream())
                    // Strip the interface index that Windows appends to some addresses.
                    .map(entry -> entry.path("ip-address").asString("").replaceFirst("%.*", ""))
                    .filter(address -> ADDRESS.matcher(address).matches())
                    .limit(MAX_ADDRESSES_PER_NIC)
                    .forEach(addresses::add);
        }
        return result;
    }

    @Override
    public byte[] read() {
        return json.readAllBytes();
    }

    @Override
    public void write(byte[] bytes) {
        throw new UnsupportedOperationException("An address list is read-only.");
    }

    @Override
    public void close() {
        // The connection to the agent is already closed.
    }
}

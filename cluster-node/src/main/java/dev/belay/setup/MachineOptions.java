package dev.belay.setup;

import dev.belay.model.ServerName;
import dev.belay.node.NodeCommand;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Optional;
import java.util.function.Predicate;
import picocli.CommandLine.Option;

/**
 * The options that describe this machine. Both {@code belay init} and {@code belay join} use them.
 */
final class MachineOptions {
    @Option(
            names = "--name",
            paramLabel = "<name>",
            description = "Node name; default: this machine's host name")
    private Optional<String> name = Optional.empty();

    @Option(
            names = "--address",
            paramLabel = "<address>",
            description =
                    "This machine's address on the cluster network; default: detected automatically if unambiguous")
    private Optional<String> address = Optional.empty();

    @Option(
            names = {"-c", "--config"},
            paramLabel = "<file>",
            defaultValue = NodeCommand.DEFAULT_CONFIG,
            description = "Node configuration file; default: ${DEFAULT-VALUE}")
    private Path configFile = Path.of(NodeCommand.DEFAULT_CONFIG);

    private final Predicate<String> isLocalAddress;

    MachineOptions(Predicate<String> isLocalAddress) {
        this.isLocalAddress = isLocalAddress;
    }

    /** Finds the address to use if {@code --address} is not given. */
    interface AddressDetector {
        String detect() throws IOException;
    }

    Path configFile() {
        return configFile;
    }

    ServerName nodeName() {
        return LocalHost.nodeName(name);
    }

    String resolveAddress(AddressDetector detector) throws IOException {
        var selectedAddress =
                LocalHost.requireValidAddress(
                        address.isPresent() ? address.get() : detector.detect());
        if (!isLocalAddress.test(selectedAddress)) {
            throw new LocalHost.SetupException(
                    "--address: %s is not assigned to this machine. To list its addresses: ip address"
                            .formatted(selectedAddress));
        }
        return selectedAddress;
    }
}

package dev.belay.setup;

import dev.belay.model.ServerName;
import dev.belay.node.NodeCommand;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Optional;
import java.util.function.Predicate;
import picocli.CommandLine.Option;

/** Who this machine is to be in a cluster: the options that {@code init} and {@code join} share. */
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
            defaultValue = NodeCommand.USUAL_CONFIG,
            description = "Node configuration file; default: ${DEFAULT-VALUE}")
    private Path config = Path.of(NodeCommand.USUAL_CONFIG);

    private final Predicate<String> isOwn;

    /**
     * @param isOwn whether an address is one of this machine's
     */
    MachineOptions(Predicate<String> isOwn) {
        this.isOwn = isOwn;
    }

    /** What finds an address when nobody named one. */
    interface Search {
        String find() throws IOException;
    }

    Path config() {
        return config;
    }

    ServerName self() {
        return LocalHost.name(name);
    }

    String address(Search otherwise) throws IOException {
        var own = LocalHost.checked(address.isPresent() ? address.get() : otherwise.find());
        if (!isOwn.test(own)) {
            throw new LocalHost.Refusal(
                    "--address: %s is not assigned to this machine. To list its addresses: ip address"
                            .formatted(own));
        }
        return own;
    }
}

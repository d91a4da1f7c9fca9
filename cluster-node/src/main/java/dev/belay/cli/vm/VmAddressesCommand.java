package dev.belay.cli.vm;

import dev.belay.cli.client.ApiPaths;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** Implements {@code belay vm addresses}, which shows a guest's IP addresses. */
@Command(
        name = "addresses",
        description = "Show a VM's current IP addresses, as reported by its guest agent.")
final class VmAddressesCommand extends VmSubcommand {

    @Parameters(paramLabel = "<name>", description = "VM name")
    private String name;

    @Override
    public Integer call() {
        return run(session -> {
            var response = session.client().get(ApiPaths.vm(name) + "/addresses");
            session.printTable(response, "bridge", "mac", "addresses");
        });
    }
}

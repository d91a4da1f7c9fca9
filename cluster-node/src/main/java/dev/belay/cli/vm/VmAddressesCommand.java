package dev.belay.cli.vm;

import dev.belay.cli.client.ApiPaths;
import dev.belay.cli.common.Table;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.ParentCommand;

/** {@code belay vm addresses}. */
@Command(
        name = "addresses",
        description = "Show a VM's current IP addresses, as reported by its guest agent.",
        mixinStandardHelpOptions = true)
final class VmAddressesCommand implements Callable<Integer> {
    @ParentCommand
    @SuppressWarnings("NullAway.Init") // picocli sets it
    private VmCommand vm;

    @Parameters(paramLabel = "<name>", description = "VM name")
    @SuppressWarnings("NullAway.Init") // picocli sets it
    private String name;

    @Override
    public Integer call() {
        return vm.target.run(session -> {
            var answer = session.client().get(ApiPaths.vm(name) + "/addresses");
            session.print(
                    answer,
                    () -> Table.print(session.out(), answer.body(), "bridge", "mac", "addresses"));
        });
    }
}

package dev.belay.cli;

import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.ParentCommand;

/** {@code belay vm addresses}. */
@Command(
        name = "addresses",
        description = "Ask a VM's guest agent which addresses its network cards have now",
        mixinStandardHelpOptions = true)
final class VmAddressesCommand implements Callable<Integer> {
    @ParentCommand
    @SuppressWarnings("NullAway.Init") // picocli sets it
    private VmCommand vm;

    @Parameters(paramLabel = "<name>", description = "The VM's name")
    @SuppressWarnings("NullAway.Init") // picocli sets it
    private String name;

    @Override
    public Integer call() {
        return vm.target.run(session -> {
            var answer = session.client().get(VmCommand.path(name) + "/addresses");
            session.print(
                    answer,
                    () -> Table.print(session.out(), answer.body(), "bridge", "mac", "addresses"));
        });
    }
}

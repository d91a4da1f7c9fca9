package dev.belay.cli.vm;

import dev.belay.cli.common.ConnectionOptions;
import java.util.Optional;
import java.util.concurrent.Callable;
import picocli.CommandLine.ParentCommand;

/** A subcommand of {@code belay vm} that has its own class. {@link VmCommand} lists them. */
abstract class VmSubcommand implements Callable<Integer> {
    @ParentCommand
    private VmCommand parent;

    final Optional<String> consumeName() {
        return parent.connection.consumeName();
    }

    final int run(ConnectionOptions.SessionAction action) {
        return parent.connection.run(action);
    }
}

package dev.belay.cli.vm;

import dev.belay.cli.common.ConnectionOptions;
import java.util.Optional;
import java.util.concurrent.Callable;
import picocli.CommandLine.ParentCommand;

/**
 * The base class for subcommands of {@link VmCommand} that are implemented as classes rather than
 * methods.
 */
abstract class VmSubcommand implements Callable<Integer> {
    @ParentCommand private VmCommand parent;

    /**
     * Returns the value of {@code --name}, and clears it so that it does not select a test lab.
     * Call this method before {@link #run}.
     */
    final Optional<String> consumeNameOption() {
        return parent.connection.consumeNameOption();
    }

    final int run(ConnectionOptions.SessionAction action) {
        return parent.connection.run(action);
    }
}

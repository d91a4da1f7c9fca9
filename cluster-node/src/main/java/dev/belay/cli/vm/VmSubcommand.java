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

    /** See {@link ConnectionOptions#consumeNameOption}. */
    final Optional<String> consumeNameOption() {
        return parent.connection.consumeNameOption();
    }

    final int run(ConnectionOptions.SessionAction action) {
        return parent.connection.run(action);
    }
}

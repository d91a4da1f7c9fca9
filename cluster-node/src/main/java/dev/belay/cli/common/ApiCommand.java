package dev.belay.cli.common;

import picocli.CommandLine.Mixin;

/** A top-level command that calls the API. Its subcommands inherit the options of the target. */
public abstract class ApiCommand {
    @Mixin public final ConnectionOptions connection;

    protected ApiCommand(Environment environment) {
        connection = new ConnectionOptions(environment);
    }
}

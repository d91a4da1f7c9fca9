package dev.belay.cli.common;

import picocli.CommandLine.Mixin;

/**
 * The base class of top-level commands that call the API. Subcommands inherit the {@link
 * ConnectionOptions}.
 */
public abstract class ApiCommand {
    @Mixin public final ConnectionOptions connection;

    protected ApiCommand(Environment environment) {
        connection = new ConnectionOptions(environment);
    }
}

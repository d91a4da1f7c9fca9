package dev.belay.cli.common;

import picocli.CommandLine.Mixin;

/** A top-level command that calls the API. Its subcommands inherit the options of the target. */
public abstract class ApiCommand {
    @Mixin public final Target target;

    protected ApiCommand(Environment environment) {
        target = new Target(environment);
    }
}

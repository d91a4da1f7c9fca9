package dev.belay.cli;

import dev.belay.cli.access.AccountCommands;
import dev.belay.cli.access.LoginCommand;
import dev.belay.cli.access.LogoutCommand;
import dev.belay.cli.cluster.ArmCommands;
import dev.belay.cli.cluster.ClusterCommand;
import dev.belay.cli.common.Environment;
import dev.belay.cli.drill.DrillCommand;
import dev.belay.cli.image.ImageCommand;
import dev.belay.cli.server.ServerCommand;
import dev.belay.cli.status.AlertCommand;
import dev.belay.cli.status.EventsCommand;
import dev.belay.cli.status.StatusCommands;
import dev.belay.cli.update.UpdateCommand;
import dev.belay.cli.vm.VmCommand;
import java.util.List;
import java.util.Optional;
import picocli.CommandLine;

/** The commands that talk to a cluster, to be added to the launcher's own. */
public final class CliCommands {
    private CliCommands() {}

    /** {@code vm}, {@code server}, {@code disarm} and so on, as picocli takes them. */
    public static List<Object> all() {
        return all(name -> Optional.ofNullable(System.getenv(name)));
    }

    /**
     * Lets a command line, with the commands that it has by now, say in few words what is wrong.
     */
    public static CommandLine plainErrors(CommandLine line) {
        return line.setParameterExceptionHandler(new UsageErrorHandler());
    }

    public static List<Object> all(Environment environment) {
        return List.of(
                new StatusCommands.StatusCommand(environment),
                new StatusCommands.WhatIfCommand(environment),
                new DrillCommand(environment),
                new VmCommand(environment),
                new ImageCommand(environment),
                new ServerCommand(environment),
                new ClusterCommand(environment),
                new AlertCommand(environment),
                new ArmCommands.Disarm(environment),
                new ArmCommands.Arm(environment),
                new EventsCommand(environment),
                new AccountCommands.UserCommand(environment),
                new AccountCommands.TokenCommand(environment),
                new LoginCommand(environment),
                new LogoutCommand(environment),
                new UpdateCommand(environment));
    }
}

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
import dev.belay.cli.server.SpreadCommand;
import dev.belay.cli.status.AlertCommand;
import dev.belay.cli.status.EventsCommand;
import dev.belay.cli.status.StatusCommands;
import dev.belay.cli.status.TasksCommand;
import dev.belay.cli.update.UpdateCommand;
import dev.belay.cli.vm.VmCommand;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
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
    public static CommandLine withConciseErrors(CommandLine commandLine) {
        return commandLine.setParameterExceptionHandler(new UsageErrorHandler());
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
                new TasksCommand(environment),
                new SpreadCommand(environment),
                new AccountCommands.UserCommand(environment),
                new AccountCommands.TokenCommand(environment),
                new LoginCommand(environment),
                new LogoutCommand(environment),
                new UpdateCommand(environment));
    }

    /** Translates what people type out of habit from other tools. */
    public static String[] expandAliases(String... rawArgs) {
        var args = new ArrayList<>(List.of(rawArgs));
        if (args.size() > 1
                && args.getFirst().equals("node")
                && Set.of("list", "ls", "show", "load", "add", "remove", "rm")
                        .contains(args.get(1))) {
            args.set(0, "server");
        }
        if (args.size() > 1
                && Set.of("server", "image", "user", "token").contains(args.getFirst())) {
            args.set(
                    1,
                    Map.of("ls", "list", "rm", "remove").getOrDefault(args.get(1), args.get(1)));
        }
        // This command's -o names a file.
        for (int i = 0; i < args.size() && !args.contains("screenshot"); i++) {
            if (Set.of("-o", "--output").contains(args.get(i))
                    && i + 1 < args.size()
                    && args.get(i + 1).equals("json")) {
                args.remove(i + 1);
                args.set(i, "--json");
            } else if (Set.of("-ojson", "-o=json", "--output=json").contains(args.get(i))) {
                args.set(i, "--json");
            }
        }
        return args.toArray(String[]::new);
    }
}

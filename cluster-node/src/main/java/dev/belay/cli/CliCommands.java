package dev.belay.cli;

import dev.belay.cli.access.AccountCommands;
import dev.belay.cli.access.LoginCommand;
import dev.belay.cli.access.LogoutCommand;
import dev.belay.cli.access.ProviderCommand;
import dev.belay.cli.apply.ApplyCommand;
import dev.belay.cli.backup.BackupCommand;
import dev.belay.cli.cluster.ArmCommands;
import dev.belay.cli.cluster.ClusterCommand;
import dev.belay.cli.common.Environment;
import dev.belay.cli.drill.DrillCommand;
import dev.belay.cli.image.ImageCommand;
import dev.belay.cli.server.ServerCommand;
import dev.belay.cli.server.SpreadCommand;
import dev.belay.cli.site.SiteCommand;
import dev.belay.cli.status.ActivityCommand;
import dev.belay.cli.status.AlertCommand;
import dev.belay.cli.status.EventsCommand;
import dev.belay.cli.status.StatusCommands;
import dev.belay.cli.status.TasksCommand;
import dev.belay.cli.update.UpdateCommand;
import dev.belay.cli.vm.VmCommand;
import dev.belay.cli.vm.VmSubcommands;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import picocli.CommandLine;

/**
 * Provides the {@code belay} subcommands that call a cluster's HTTP API. The main class combines
 * them with the subcommands that run locally.
 */
public final class CliCommands {
    private CliCommands() {}

    /** Returns the commands before {@link #forArguments} has completed them. */
    public static List<Object> candidates() {
        return candidates(name -> Optional.ofNullable(System.getenv(name)));
    }

    /** Completes a command with the subcommands that the arguments need. */
    public static Object forArguments(Object command, String... args) {
        return command instanceof VmCommand vm
                ? VmSubcommands.parser(vm, args.length > 1 ? args[1] : "")
                : command;
    }

    /**
     * Installs {@link UsageErrorHandler} on the command line and on the subcommands added so far.
     */
    public static CommandLine withConciseErrors(CommandLine commandLine) {
        return commandLine.setParameterExceptionHandler(new UsageErrorHandler());
    }

    static List<Object> candidates(Environment environment) {
        return List.of(
                new StatusCommands.StatusCommand(environment),
                new StatusCommands.WhatIfCommand(environment),
                new DrillCommand(environment),
                new VmCommand(environment),
                new BackupCommand(environment),
                new SiteCommand(environment),
                new ImageCommand(environment),
                new ServerCommand(environment),
                new ClusterCommand(environment),
                new AlertCommand(environment),
                new ArmCommands.Disarm(environment),
                new ArmCommands.Arm(environment),
                new EventsCommand(environment),
                new TasksCommand(environment),
                new ActivityCommand(environment),
                new ApplyCommand(environment),
                new SpreadCommand(environment),
                new AccountCommands.UserCommand(environment),
                new AccountCommands.TokenCommand(environment),
                new ProviderCommand(environment),
                new LoginCommand(environment),
                new LogoutCommand(environment),
                new UpdateCommand(environment));
    }

    /**
     * Translates syntax that is common in other tools, such as {@code node ls} and {@code -o json},
     * to Belay's syntax.
     */
    public static String[] expandAliases(String... rawArgs) {
        var args = new ArrayList<>(List.of(rawArgs));
        if (args.size() > 1
                && args.getFirst().equals("node")
                && Set.of("list", "ls", "show", "load", "add", "remove", "rm")
                        .contains(args.get(1))) {
            args.set(0, "server");
        }
        if (args.size() > 1
                && Set.of("server", "image", "user", "token", "alert", "provider", "site")
                        .contains(args.getFirst())) {
            args.set(
                    1, Map.of("ls", "list", "rm", "remove").getOrDefault(args.get(1), args.get(1)));
        }
        if (args.size() > 1 && args.subList(0, 2).equals(List.of("cluster", "status"))) {
            args.removeFirst();
        }
        for (int i = 0; i < args.size() && !args.contains("screenshot"); i++) {
            if (Set.of("-o", "--output").contains(args.get(i))
                    && i + 1 < args.size()
                    && Set.of("json", "yaml").contains(args.get(i + 1))) {
                var format = args.remove(i + 1);
                args.set(i, "--" + format);
            } else {
                args.set(i, args.get(i).replaceFirst("^(?:-o=?|--output=)(json|yaml)$", "--$1"));
            }
        }
        return args.toArray(String[]::new);
    }
}

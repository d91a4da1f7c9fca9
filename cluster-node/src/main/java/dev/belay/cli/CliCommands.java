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
                new TasksCommand(environment),
                new SpreadCommand(environment),
                new AccountCommands.UserCommand(environment),
                new AccountCommands.TokenCommand(environment),
                new LoginCommand(environment),
                new LogoutCommand(environment),
                new UpdateCommand(environment));
    }

    /** Translates what people type out of habit from other tools. */
    public static String[] usual(String... typed) {
        var words = new ArrayList<>(List.of(typed));
        if (words.size() > 1
                && words.getFirst().equals("node")
                && Set.of("list", "ls", "show", "load", "add", "remove", "rm")
                        .contains(words.get(1))) {
            words.set(0, "server");
        }
        if (words.size() > 1
                && Set.of("server", "image", "user", "token").contains(words.getFirst())) {
            words.set(
                    1,
                    Map.of("ls", "list", "rm", "remove").getOrDefault(words.get(1), words.get(1)));
        }
        // This command's -o names a file.
        for (int k = 0; k < words.size() && !words.contains("screenshot"); k++) {
            if (Set.of("-o", "--output").contains(words.get(k))
                    && k + 1 < words.size()
                    && words.get(k + 1).equals("json")) {
                words.remove(k + 1);
                words.set(k, "--json");
            } else if (Set.of("-ojson", "-o=json", "--output=json").contains(words.get(k))) {
                words.set(k, "--json");
            }
        }
        return words.toArray(String[]::new);
    }
}

package dev.belay.cli;

import dev.belay.input.Spelling;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.TreeSet;
import picocli.CommandLine;
import picocli.CommandLine.IParameterExceptionHandler;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.UnmatchedArgumentException;

/**
 * Prints a short usage error and suggests the intended command. It recognizes both typos and the
 * command names of other products.
 */
final class UsageErrorHandler implements IParameterExceptionHandler {
    /**
     * A suggestion for unknown subcommands of a command group.
     *
     * @param triggerNames the unknown subcommands that get this suggestion, separated by spaces
     * @param replacement the equivalent subcommand or, if there is none, a full sentence. A
     *     sentence is recognized by containing "belay ".
     */
    private record Suggestion(String group, String triggerNames, String replacement) {}

    private static final List<Suggestion> SUGGESTIONS =
            List.of(
                    new Suggestion("vm", "rollback", "revert <name> <snapshot>"),
                    new Suggestion("vm", "ssh", "terminal <name>"),
                    new Suggestion("vm", "ps all", "list"),
                    new Suggestion("vm", "info get status describe inspect dominfo", "show <name>"),
                    new Suggestion("vm", "new add define import deploy launch", "create <file>"),
                    new Suggestion("vm", "run boot up poweron power-on resume", "start <name>"),
                    new Suggestion("vm", "shutdown halt down poweroff power-off", "stop <name>"),
                    new Suggestion("vm", "destroy kill terminate", "stop <name> --kill"),
                    new Suggestion("vm", "remove undefine purge", "delete <name>"),
                    new Suggestion("vm", "log serial tail attach dmesg", "logs <name>"),
                    new Suggestion(
                            "vm", "set update modify reconfigure resize scale", "change <name>"),
                    new Suggestion(
                            "vm",
                            "apply",
                            "To create or change VMs from files: belay apply -f <directory>"),
                    new Suggestion("vm", "history reports", "failovers <name>"),
                    new Suggestion("vm", "level ha replicate", "protect <name> --level <level>"),
                    new Suggestion("vm", "restart", "reboot <name>"),
                    new Suggestion("vm", "reset", "reboot <name> --kill"),
                    new Suggestion(
                            "vm",
                            "relocate evacuate",
                            "To live-migrate a VM: belay vm move <name> <server>. To evacuate a server: belay server maintenance <server>. To switch a lockstep VM to its secondary: belay vm switchover <name>"),
                    new Suggestion("server", "ls ps all status", "list"),
                    new Suggestion("server", "info get describe inspect", "show <name>"),
                    new Suggestion(
                            "server", "drain cordon evacuate empty disable", "maintenance <name>"),
                    new Suggestion("server", "uncordon enable resume undrain", "activate <name>"),
                    new Suggestion("server", "unquarantine reset clear", "release <name>"),
                    new Suggestion(
                            "server",
                            "fence off dead",
                            "Check the machine itself first. If you are sure that it is powered off, see: belay server confirm-off --help"));

    @Override
    public int handleParseException(ParameterException error, String[] args) {
        var commandLine = error.getCommandLine();
        var err = commandLine.getErr();
        var commandName = commandLine.getCommandSpec().qualifiedName();
        if (error instanceof UnmatchedArgumentException unmatched && isUnknownCommand(unmatched)) {
            var unknownCommand = unmatched.getUnmatched().getFirst();
            err.println("belay: Unknown command '%s %s'.".formatted(commandName, unknownCommand));
            err.println("       " + remedy(commandLine, unknownCommand));
        } else {
            err.println("belay: " + error.getMessage());
            var options = similarOptions(error);
            if (!options.isEmpty()) {
                err.println("       Did you mean: " + String.join(", ", options));
            } else if (commandLine.getSubcommands().isEmpty()) {
                err.println("       See: %s --help".formatted(commandName));
            } else {
                commandLine.usage(err);
            }
        }
        err.flush();
        return commandLine.getCommandSpec().exitCodeOnInvalidInput();
    }

    private static List<String> similarOptions(ParameterException error) {
        return error instanceof UnmatchedArgumentException unmatched && unmatched.isUnknownOption()
                ? unmatched.getSuggestions()
                : List.of();
    }

    private static boolean isUnknownCommand(UnmatchedArgumentException error) {
        return !error.getCommandLine().getSubcommands().isEmpty() && !error.isUnknownOption();
    }

    private static String remedy(CommandLine commandLine, String unknownCommand) {
        var commandName = commandLine.getCommandSpec().qualifiedName();
        return suggestionFor(commandLine, unknownCommand)
                .or(() ->
                        Spelling.closestMatch(
                                unknownCommand, commandLine.getSubcommands().keySet()))
                .map(replacement ->
                        replacement.contains("belay ")
                                ? replacement
                                : "Did you mean: %s %s".formatted(commandName, replacement))
                .orElseGet(() ->
                        "Available commands: "
                                + String.join(
                                        ", ",
                                        new TreeSet<>(commandLine.getSubcommands().keySet())));
    }

    private static Optional<String> suggestionFor(CommandLine commandLine, String unknownCommand) {
        return SUGGESTIONS.stream()
                .filter(suggestion -> suggestion.group().equals(commandLine.getCommandName()))
                .filter(suggestion ->
                        List.of(suggestion.triggerNames().split(" "))
                                .contains(unknownCommand.toLowerCase(Locale.ROOT)))
                .map(Suggestion::replacement)
                .filter(replacement ->
                        replacement.contains("belay ")
                                || commandLine
                                        .getSubcommands()
                                        .containsKey(replacement.split(" ")[0]))
                .findFirst();
    }
}

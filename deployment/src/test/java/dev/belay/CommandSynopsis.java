package dev.belay;

import static java.util.stream.Collectors.joining;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;
import picocli.CommandLine;
import picocli.CommandLine.Model.ArgGroupSpec;
import picocli.CommandLine.Model.ArgSpec;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;
import picocli.CommandLine.ScopeType;

/**
 * Lists commands and their arguments for the manual. Unlike picocli's own synopsis, it omits the
 * common options. Commands and options are sorted, because reflection has no fixed order.
 */
final class CommandSynopsis {
    private static final int MAX_LINE_LENGTH = 110;
    private static final String OPTIONS_PLACEHOLDER = " [options]";

    private CommandSynopsis() {}

    /** Returns the lines for the command and all of its visible subcommands. */
    static String of(CommandLine command) {
        var spec = command.getCommandSpec();
        var arguments = arguments(spec);
        var text = new StringBuilder();
        if (spec.usageMessage().customSynopsis().length > 0) {
            for (var line : spec.usageMessage().customSynopsis()) {
                text.append(expandOptions(line.strip(), arguments));
            }
        } else if (command.getSubcommands().isEmpty() || !arguments.isEmpty()) {
            text.append(wrap(spec.qualifiedName(), arguments));
        }
        // Picocli lists a command once per alias.
        command.getSubcommands().values().stream()
                .distinct()
                .filter(subcommand -> !subcommand.getCommandSpec().usageMessage().hidden())
                .sorted(Comparator.comparing(CommandLine::getCommandName))
                .forEach(subcommand -> text.append(of(subcommand)));
        return text.toString();
    }

    /** Replaces the placeholder in a custom synopsis with the options that it does not name. */
    private static String expandOptions(String line, List<String> arguments) {
        if (!line.contains(OPTIONS_PLACEHOLDER)) {
            return line + "\n";
        }
        var otherOptions =
                arguments.stream()
                        .filter(argument -> argument.startsWith("[-"))
                        .filter(option -> !line.contains(option.substring(1, option.length() - 1)))
                        .toList();
        return wrap(line.replace(OPTIONS_PLACEHOLDER, ""), otherOptions);
    }

    private static List<String> arguments(CommandSpec spec) {
        var arguments = new ArrayList<ArgSpec>(spec.positionalParameters());
        spec.options().stream()
                .filter(option -> !option.usageHelp() && !option.versionHelp())
                .filter(option -> !option.inherited() && option.scopeType() != ScopeType.INHERIT)
                .sorted(
                        Comparator.comparing((OptionSpec option) -> !option.required())
                                .thenComparing(OptionSpec::longestName))
                .forEach(arguments::add);
        return Stream.concat(
                        spec.argGroups().stream().map(CommandSynopsis::formatGroup),
                        arguments.stream()
                                .filter(argument -> !argument.hidden() && argument.group() == null)
                                .map(CommandSynopsis::formatArgument))
                .toList();
    }

    private static String formatGroup(ArgGroupSpec group) {
        var members =
                Stream.concat(
                                group.args().stream().map(CommandSynopsis::label),
                                group.subgroups().stream().map(CommandSynopsis::formatGroup))
                        .sorted()
                        .collect(joining(group.exclusive() ? " | " : " "));
        return group.multiplicity().min() > 0 ? "(" + members + ")" : "[" + members + "]";
    }

    private static String formatArgument(ArgSpec argument) {
        boolean isRequired = argument.isOption() ? argument.required() : argument.arity().min() > 0;
        var text = isRequired ? label(argument) : "[" + label(argument) + "]";
        return argument.isMultiValue() ? text + "…" : text;
    }

    private static String label(ArgSpec argument) {
        if (!(argument instanceof OptionSpec option)) {
            return argument.paramLabel();
        }
        var name = option.longestName();
        if (option.negatable()) {
            return name.replaceFirst("^--(no-)?", "--[no-]");
        }
        if (option.arity().max() == 0) {
            return name;
        }
        return option.arity().min() == 0
                ? name + "[=" + option.paramLabel() + "]"
                : name + " " + option.paramLabel();
    }

    private static String wrap(String start, List<String> arguments) {
        var text = new StringBuilder(start);
        for (var argument : arguments) {
            int lineLength = text.length() - text.lastIndexOf("\n") - 1;
            text.append(lineLength + argument.length() < MAX_LINE_LENGTH ? " " : "\n    ");
            text.append(argument);
        }
        return text.append('\n').toString();
    }
}

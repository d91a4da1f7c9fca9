package dev.belay.cli.vm;

import java.lang.reflect.AnnotatedElement;
import java.lang.reflect.Method;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import picocli.CommandLine;
import picocli.CommandLine.Command;

/**
 * Builds the parser of {@code belay vm}. Building all its subcommands takes longer than running
 * one.
 */
public final class VmSubcommands {
    private static final List<Class<?>> CLASSES =
            List.of(
                    VmChangeCommand.class,
                    VmDisksCommand.class,
                    VmBackupCommand.class,
                    VmBackupsCommand.class,
                    VmFilesCommand.class,
                    VmRestoreCommand.class,
                    VmReplicateCommand.class,
                    SnapshotCommands.TakeSnapshot.class,
                    SnapshotCommands.ListOrRemoveSnapshots.class,
                    SnapshotCommands.Revert.class,
                    SnapshotCommands.Clone.class,
                    VmImportCommand.class,
                    AdoptionCommands.Adopt.class,
                    AdoptionCommands.Release.class,
                    VmVerifyCommand.class,
                    VmConfirmDataCommand.class,
                    VmAddressesCommand.class,
                    VmScreenCommand.class,
                    VmScreenshotCommand.class,
                    VmTerminalCommand.class);

    private VmSubcommands() {}

    /** Returns a parser with only the named subcommand, or with all if there is no such command. */
    public static CommandLine parser(VmCommand command, String name) {
        var all = new ArrayList<AnnotatedElement>(CLASSES);
        all.addAll(CommandLine.getCommandMethods(VmCommand.class, null));
        var parser = new CommandLine(command);
        all.reversed().stream()
                .filter(candidate -> isNamed(candidate, name))
                .findFirst()
                .map(List::of)
                .orElse(all)
                .forEach(parser::addSubcommand);
        return parser;
    }

    private static boolean isNamed(AnnotatedElement subcommand, String name) {
        var annotation = Objects.requireNonNull(subcommand.getAnnotation(Command.class));
        boolean usesMethodName =
                annotation.name().equals(CommandLine.Model.CommandSpec.DEFAULT_COMMAND_NAME);
        return name.equals(
                        usesMethodName && subcommand instanceof Method method
                                ? method.getName()
                                : annotation.name())
                || List.of(annotation.aliases()).contains(name);
    }
}

package dev.belay.cli;

import dev.belay.input.Spelling;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import picocli.CommandLine;
import picocli.CommandLine.IParameterExceptionHandler;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.UnmatchedArgumentException;

/**
 * Says in a line or two what is wrong with a command, and which command does what was meant. People
 * who come from another product type the words of that.
 */
final class UsageErrorHandler implements IParameterExceptionHandler {
    /**
     * @param words what people try
     * @param how the command that does it; or a sentence, where no single one does
     */
    private record Meant(String group, String words, String how) {}

    private static final List<Meant> MEANT =
            List.of(
                    new Meant("vm", "rollback", "revert <name> <snapshot>"),
                    new Meant("vm", "ssh", "terminal <name>"),
                    new Meant("vm", "ps all", "list"),
                    new Meant("vm", "info get status describe inspect dominfo", "show <name>"),
                    new Meant("vm", "new add define import apply deploy launch", "create <file>"),
                    new Meant("vm", "run boot up poweron power-on resume", "start <name>"),
                    new Meant("vm", "shutdown halt down poweroff power-off", "stop <name>"),
                    new Meant("vm", "destroy kill terminate", "stop <name> --kill"),
                    new Meant("vm", "remove undefine purge", "delete <name>"),
                    new Meant("vm", "log serial tail attach dmesg", "logs <name>"),
                    new Meant("vm", "set update modify reconfigure resize scale", "change <name>"),
                    new Meant(
                            "vm",
                            "rename",
                            "To rename a VM, recreate it with the same disks: belay vm stop <old> --wait; belay vm delete <old>; belay vm create <file> --with-disks-of <old>"),
                    new Meant("vm", "history reports", "failovers <name>"),
                    new Meant("vm", "level ha replicate", "protect <name> --level <level>"),
                    new Meant("vm", "restart", "reboot <name>"),
                    new Meant("vm", "reset", "reboot <name> --kill"),
                    new Meant(
                            "vm",
                            "relocate evacuate",
                            "To live-migrate a VM: belay vm move <name> <server>. To evacuate a server: belay server maintenance <server>. To switch a lockstep VM to its secondary: belay vm switchover <name>"),
                    new Meant("server", "ls ps all status", "list"),
                    new Meant("server", "info get describe inspect", "show <name>"),
                    new Meant(
                            "server", "drain cordon evacuate empty disable", "maintenance <name>"),
                    new Meant("server", "uncordon enable resume undrain", "activate <name>"),
                    new Meant("server", "unquarantine reset clear", "release <name>"),
                    new Meant(
                            "server",
                            "fence off dead",
                            "Check the machine itself first. If you are sure that it is powered off, see: belay server confirm-off --help"));

    @Override
    public int handleParseException(ParameterException wrong, String[] words) {
        var line = wrong.getCommandLine();
        var err = line.getErr();
        var name = line.getCommandSpec().qualifiedName();
        if (wrong instanceof UnmatchedArgumentException unmatched && isCommand(unmatched)) {
            var word = unmatched.getUnmatched().getFirst();
            err.println("belay: Unknown command '%s %s'.".formatted(name, word));
            err.println("       " + remedy(line, word));
        } else {
            err.println("belay: " + wrong.getMessage());
            var options = likeIt(wrong);
            if (!options.isEmpty()) {
                err.println("       Did you mean: " + String.join(", ", options));
            } else if (line.getSubcommands().isEmpty()) {
                err.println("       See: %s --help".formatted(name));
            } else {
                line.usage(err);
            }
        }
        err.flush();
        return line.getCommandSpec().exitCodeOnInvalidInput();
    }

    private static List<String> likeIt(ParameterException wrong) {
        return wrong instanceof UnmatchedArgumentException option && option.isUnknownOption()
                ? option.getSuggestions()
                : List.of();
    }

    private static boolean isCommand(UnmatchedArgumentException wrong) {
        return !wrong.getCommandLine().getSubcommands().isEmpty() && !wrong.isUnknownOption();
    }

    private static String remedy(CommandLine line, String word) {
        var name = line.getCommandSpec().qualifiedName();
        return meant(line, word)
                .or(() -> Spelling.nearest(word, line.getSubcommands().keySet()))
                .map(how ->
                        how.contains("belay ") ? how : "Did you mean: %s %s".formatted(name, how))
                .orElseGet(() ->
                        "Available commands: " + String.join(", ", line.getSubcommands().keySet()));
    }

    private static Optional<String> meant(CommandLine line, String word) {
        return MEANT.stream()
                .filter(one -> one.group().equals(line.getCommandName()))
                .filter(one ->
                        List.of(one.words().split(" ")).contains(word.toLowerCase(Locale.ROOT)))
                .map(Meant::how)
                .filter(how ->
                        how.contains("belay ")
                                || line.getSubcommands().containsKey(how.split(" ")[0]))
                .findFirst();
    }
}

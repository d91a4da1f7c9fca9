package dev.belay;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import picocli.AutoComplete;
import picocli.CommandLine;
import picocli.CommandLine.Help.Ansi;

/** Generates the man page and the bash completion script for the Belay package. */
public final class Pages {
    private static final String MAN_PAGE_TEMPLATE =
            """
            .TH BELAY 1 "" "%s" "Belay"
            .SH NAME
            belay \\- high availability and fault tolerance for KVM virtual machines
            .SH SYNOPSIS
            .B belay
            .I command
            [options]
            .SH COMMANDS
            %s.SH FILES
            .TP
            .I /etc/belay/belay.conf
            Node configuration. An example is in the same directory.
            .TP
            .I /var/lib/belay
            Cluster log and VM disks.
            .TP
            .I /run/belay
            Runtime sockets and logs.
            """;

    /** Completes the names of VMs, snapshots, servers and images by querying the cluster. */
    static final String NAME_COMPLETION_SCRIPT =
            """

            _complete_belay_names() {
              local word=${COMP_WORDS[COMP_CWORD]} group= list=(list)
              case "$COMP_CWORD ${COMP_WORDS[1]} ${COMP_WORDS[2]}" in
                "3 vm "create | "3 vm "adopt | "3 vm "import | "3 vm "restore | "3 vm "list | "3 vm "ls) ;;
                "3 vm "*) group=vm ;;
                "4 vm "revert) group=vm list=(snapshots -- "${COMP_WORDS[3]}") ;;
                "4 vm "move | "4 vm "migrate | "2 what-if "* | "2 drill "*) group=server ;;
                "3 server "add | "3 server "list) ;;
                "3 server "*) group=server ;;
                "3 image "remove | "3 image "rm) group=image ;;
              esac
              if [[ -z $group || $word == -* ]]; then
                _complete_belay "$@"
                return
              fi
              mapfile -t COMPREPLY < <(timeout 5 "${COMP_WORDS[0]}" "$group" "${list[@]}" 2>/dev/null |
                awk -v word="$word" 'column && $column ~ /^[A-Za-z0-9._-]+$/ && substr($column, 1, length(word)) == word { print $column }
                  !column { for (k = 1; k <= NF; k++) if ($k == "NAME") column = k }')
            }
            complete -F _complete_belay_names -o default belay
            """;

    private Pages() {}

    /** Writes both files to the directory given as the first argument. */
    public static void main(String[] args) throws IOException {
        var directory = Path.of(args[0]);
        var commandLine = Main.commandLine();
        Files.writeString(
                directory.resolve("belay.bash"),
                AutoComplete.bash("belay", commandLine) + NAME_COMPLETION_SCRIPT);
        Files.writeString(directory.resolve("belay.1"), manPage(commandLine));
    }

    static String manPage(CommandLine commandLine) {
        var commands = new StringBuilder();
        commandLine.getSubcommands().values().stream()
                .sorted(Comparator.comparing(CommandLine::getCommandName))
                .forEach(command -> appendUsage(command, commands));
        return MAN_PAGE_TEMPLATE.formatted(commandLine.getCommandSpec().version()[0], commands);
    }

    private static void appendUsage(CommandLine command, StringBuilder text) {
        text.append(".SS ")
                .append(escapeRoff(command.getCommandSpec().qualifiedName()))
                .append("\n.nf\n")
                .append(escapeRoff(command.getUsageMessage(Ansi.OFF)))
                .append(".fi\n");
        // Picocli lists a command once per alias.
        command.getSubcommands().values().stream()
                .distinct()
                .forEach(subcommand -> appendUsage(subcommand, text));
    }

    private static String escapeRoff(String text) {
        return text.replace("\\", "\\e").replace("-", "\\-").replaceAll("(?m)^([.'])", "\\\\&$1");
    }
}

package dev.belay;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import picocli.AutoComplete;
import picocli.CommandLine;
import picocli.CommandLine.Help.Ansi;

/** Writes what a package has beside the program: its man page, and bash's completion. */
public final class Pages {
    private static final String MANUAL =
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

    private Pages() {}

    /** Writes the pages to the folder that the first word names. */
    public static void main(String[] words) throws IOException {
        var folder = Path.of(words[0]);
        var line = Main.line();
        Files.writeString(folder.resolve("belay.bash"), AutoComplete.bash("belay", line));
        Files.writeString(folder.resolve("belay.1"), manual(line));
    }

    static String manual(CommandLine line) {
        var commands = new StringBuilder();
        line.getSubcommands().values().forEach(command -> describe(command, commands));
        return MANUAL.formatted(line.getCommandSpec().version()[0], commands);
    }

    private static void describe(CommandLine command, StringBuilder text) {
        text.append(".SS ")
                .append(plain(command.getCommandSpec().qualifiedName()))
                .append("\n.nf\n")
                .append(plain(command.getUsageMessage(Ansi.OFF)))
                .append(".fi\n");
        command.getSubcommands().values().forEach(below -> describe(below, text));
    }

    /** Text in which man finds no orders of its own. */
    private static String plain(String text) {
        return text.replace("\\", "\\e").replace("-", "\\-").replaceAll("(?m)^([.'])", "\\\\&$1");
    }
}

package dev.belay.chaos;

import dev.belay.lab.Lab;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/** Builds command lines for the installations that {@code installations.sh} creates. */
public final class InstalledCommand {
    private InstalledCommand() {}

    /** Returns a command line that runs {@code belay} like an operator who is on the node. */
    public static List<String> belay(Path installations, Lab lab, String node, List<String> args) {
        var configDirectory = lab.configFile(node).getParent();
        var command = new ArrayList<>(List.of("ip", "netns", "exec", lab.namespace(node)));
        command.addAll(List.of("env", "PATH=" + configDirectory + ":" + System.getenv("PATH")));
        command.add(installations.resolve(node).resolve("belay").toString());
        command.addAll(args);
        command.addAll(List.of("--api", lab.apiUri(node).toString()));
        return command;
    }
}

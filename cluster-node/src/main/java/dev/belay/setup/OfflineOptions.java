package dev.belay.setup;

import dev.belay.cli.common.Session;
import dev.belay.config.NodeSettings;
import dev.belay.node.NodeCommand;
import dev.belay.setup.LocalHost.SetupException;
import java.nio.file.Path;
import java.util.List;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** The options of the commands that change a stopped node's files. */
final class OfflineOptions {
    @Spec(Spec.Target.MIXEE)
    private CommandSpec spec;

    @Option(
            names = {"-c", "--config"},
            paramLabel = "<file>",
            defaultValue = NodeCommand.DEFAULT_CONFIG,
            description = "Node configuration file; default: ${DEFAULT-VALUE}")
    private Path configFile = Path.of(NodeCommand.DEFAULT_CONFIG);

    @Option(
            names = {"-y", "--yes"},
            description = "Do not ask for confirmation")
    private boolean skipConfirmation;

    /** Loads the local node's settings, unless the user may have meant another node. */
    NodeSettings loadSettings() {
        for (var command = spec.commandLine(); command != null; command = command.getParent()) {
            for (var option : List.of("--api", "--lab", "--name", "--json")) {
                if (command.getParseResult().hasMatchedOption(option)) {
                    throw new SetupException(
                            "%s does not apply, because this command changes the files of the machine that it runs on"
                                    .formatted(option));
                }
            }
        }
        return NodeSettings.load(configFile);
    }

    void print(String text) {
        spec.commandLine().getOut().println(text);
        spec.commandLine().getOut().flush();
    }

    void confirm(String question) {
        if (!skipConfirmation && !Session.isConfirmed(question)) {
            throw new SetupException("Nothing was changed. To confirm without a prompt, add --yes");
        }
    }

    void startNode() throws InterruptedException {
        print(LocalHost.startNode(configFile).orElse("The node is starting. See: belay status"));
    }
}

package dev.belay.lab;

import java.io.PrintWriter;
import java.time.Instant;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/** The options and output helpers that all {@code belay lab} subcommands share. */
final class CommonOptions {
    static final String DEFAULT_LAB_NAME = "lab";

    @Spec(Spec.Target.MIXEE)
    private CommandSpec commandSpec = CommandSpec.create();

    @Option(
            names = {"--name", "--lab"},
            paramLabel = "LAB",
            defaultValue = DEFAULT_LAB_NAME,
            description = "Lab name (default: ${DEFAULT-VALUE}).")
    String labName = DEFAULT_LAB_NAME;

    @Option(names = "--json", description = "Print the result as JSON.")
    private boolean jsonOutput;

    final TimedProgress progress = new TimedProgress(System.err);

    Lab openLab() {
        return Lab.open(labName).withProgress(progress);
    }

    PrintWriter out() {
        return commandSpec.commandLine().getOut();
    }

    ObjectNode newJsonObject() {
        return LabStore.JSON.createObjectNode();
    }

    /** Prints the JSON or the text, depending on {@code --json}, and returns exit code 0. */
    int print(JsonNode json, String text) {
        try {
            out().println(this.jsonOutput ? LabStore.JSON.writeValueAsString(json) : text);
            out().flush();
            return 0;
        } catch (JacksonException e) {
            throw new IllegalStateException(e);
        }
    }

    int printLabAction(String action, String text) {
        return print(newJsonObject().put("name", labName).put("action", action), text);
    }

    int printAction(String node, String action, String text) {
        return print(
                newJsonObject().put("name", labName).put("node", node).put("action", action), text);
    }

    int printActionWithFaultTime(String node, String action, String text, Instant faultTime) {
        return print(
                newJsonObject()
                        .put("name", labName)
                        .put("node", node)
                        .put("action", action)
                        .put("killedAt", faultTime.toEpochMilli()),
                text + " at " + faultTime);
    }

    static final class NodeArgument {
        @Parameters(paramLabel = "NODE", description = "Node name, as shown by `belay lab status`.")
        String name = "";
    }
}

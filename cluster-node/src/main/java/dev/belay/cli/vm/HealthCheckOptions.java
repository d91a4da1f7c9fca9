package dev.belay.cli.vm;

import dev.belay.cli.client.CliException;
import java.util.List;
import java.util.Optional;
import picocli.CommandLine.Option;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/** The options of {@code belay vm change} that set a health check. */
final class HealthCheckOptions {
    @Option(
            names = "--health-check",
            paramLabel = "<check>",
            description = "Check the guest's health: agent, tcp:PORT, watchdog or none")
    private Optional<String> check = Optional.empty();

    @Option(
            names = "--health-restart",
            negatable = true,
            description = "Restart the VM when its health check fails")
    private Optional<Boolean> restart = Optional.empty();

    boolean isGiven() {
        return check.isPresent() || restart.isPresent();
    }

    /** Keeps the current check's other settings. */
    void addTo(ObjectNode patch, JsonNode current) {
        if (check.equals(Optional.of("none")) && restart.isEmpty()) {
            patch.put("removeHealthCheck", true);
            return;
        }
        if (check.isEmpty() && !current.isObject()) {
            throw new CliException(
                    "This VM has no health check. Nothing was changed.",
                    "Add --health-check agent, or --health-check tcp:PORT.");
        }
        var fields = patch.putObject("healthCheck");
        current.properties().stream()
                .filter(field -> !field.getValue().isNull())
                .forEach(field -> fields.set(field.getKey(), field.getValue()));
        check.map(text -> text.split(":", 2))
                .ifPresent(parts -> {
                    fields.put("type", parts[0])
                            .remove(
                                    parts[0].equals("tcp")
                                            ? List.of("port")
                                            : List.of("port", "address"));
                    if (parts.length > 1) {
                        fields.put("port", parts[1]);
                    }
                });
        restart.ifPresent(isOn -> fields.put("restart", isOn));
    }
}

package dev.belay.cli.site;

import dev.belay.cli.client.ApiClient;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import picocli.CommandLine.Option;
import tools.jackson.databind.node.ObjectNode;

/**
 * The settings that this cluster keeps for another site. An option that is left out changes
 * nothing.
 */
final class SiteOptions {
    @Option(
            names = "--network",
            paramLabel = "<here>=<there>",
            split = ",",
            description =
                    "A bridge here, and its counterpart there, each with an optional :VLAN. Other bridges keep their names. Repeatable")
    private List<String> networks = new ArrayList<>();

    @Option(
            names = "--file",
            paramLabel = "<path>",
            description =
                    "Let that site's VMs use this kernel, read-only disk or directory. Use <here>=<there> if the paths differ. Repeatable")
    private List<String> files = new ArrayList<>();

    @Option(
            names = "--limit",
            paramLabel = "<mbit>",
            description =
                    "Bandwidth for all transfers, in Mbit/s. The lower of the two sites' limits applies. Default: 0, for none")
    private Optional<Integer> limitMbit = Optional.empty();

    @Option(
            names = "--address",
            paramLabel = "<host>",
            split = ",",
            description =
                    "Where that site reaches this one, with an optional :PORT. Default: at every node. Repeatable")
    private List<String> ownAddresses = new ArrayList<>();

    ObjectNode toJson() {
        var body = ApiClient.MAPPER.createObjectNode();
        Map.of("networks", networks, "files", files, "ownAddresses", ownAddresses)
                .forEach((field, values) -> {
                    if (!values.isEmpty()) {
                        values.stream()
                                .filter(value -> !value.isEmpty())
                                .forEach(body.putArray(field)::add);
                    }
                });
        limitMbit.ifPresent(limit -> body.put("limitMbit", limit));
        return body;
    }
}

package dev.belay.qemu.hotplug;

import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.replication.PairQmp;
import java.util.List;
import tools.jackson.databind.node.ObjectNode;

/** Adds devices to QEMU with the options that its command line would have had. */
record GuestDevices(PairQmp qmp) {
    /** The arguments are {@code -device} and its value. */
    void add(List<String> deviceArgs) {
        qmp.run("device_add", toProperties(deviceArgs));
    }

    boolean has(List<String> deviceArgs) {
        return qmp.run("qom-list", QmpClient.arguments().put("path", "/machine/peripheral"))
                .findValuesAsString("name")
                .contains(toProperties(deviceArgs).path("id").asString(""));
    }

    private static ObjectNode toProperties(List<String> deviceArgs) {
        var options = List.of(deviceArgs.getLast().split(",", -1));
        var properties = QmpClient.arguments().put("driver", options.getFirst());
        for (var option : options.subList(1, options.size())) {
            var parts = option.split("=", 2);
            if (parts[1].equals("off")) {
                properties.put(parts[0], false);
            } else {
                properties.put(parts[0], parts[1]);
            }
        }
        return properties;
    }
}

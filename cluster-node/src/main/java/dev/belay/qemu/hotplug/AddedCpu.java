package dev.belay.qemu.hotplug;

import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.replica.Replica;
import dev.belay.qemu.replication.PairQmp;
import java.io.IOException;
import java.util.Comparator;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/** A CPU. CPUs fill the places in order, as those of a QEMU that starts with more of them do. */
record AddedCpu(Replica replica, PairQmp qmp, int index) implements Device {
    @Override
    public String description() {
        return "CPU " + (index + 1);
    }

    @Override
    public boolean isPresent() {
        return place().has("qom-path");
    }

    private JsonNode place() {
        return qmp.run("query-hotpluggable-cpus")
                .valueStream()
                .sorted(
                        Comparator.<JsonNode>comparingInt(
                                        place -> place.at("/props/socket-id").asInt(0))
                                .thenComparingInt(place -> place.at("/props/core-id").asInt(0)))
                .skip(index)
                .findFirst()
                .orElse(QmpClient.arguments());
    }

    @Override
    public void add() throws IOException {
        var place = place();
        if (!(place.get("props") instanceof ObjectNode position)) {
            throw new IOException("QEMU has no place for it");
        }
        replica.saveDevices(replica.spec().withCpus(index + 1), replica.taps());
        qmp.run(
                "device_add",
                position.put("driver", place.path("type").asString("")).put("id", "cpu" + index));
    }

    @Override
    public void undo() throws IOException {
        replica.saveDevices(replica.spec().withCpus(index), replica.taps());
    }
}

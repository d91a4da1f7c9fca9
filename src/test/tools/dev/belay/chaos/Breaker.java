package dev.belay.chaos;

import com.fasterxml.jackson.databind.JsonNode;
import dev.belay.chaos.Schedule.Role;
import dev.belay.chaos.TestedCluster.Mending;
import dev.belay.lab.LabException;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Does what a schedule says: finds the node that has a role now, gives operators' orders itself.
 */
final class Breaker {
    private final TestedCluster cluster;
    private final Map<String, String> levels = new ConcurrentHashMap<>();

    private final Optional<DiskActions> disks;

    Breaker(TestedCluster cluster, Optional<DiskActions> disks) {
        this.disks = disks;
        this.cluster = cluster;
    }

    /** The node that has a role now, or another one if nobody has it or it may not be hit. */
    String node(Role role, String vm) {
        var primary = named(vm, "primary");
        var holder =
                switch (role) {
                    case PRIMARY -> primary;
                    case SECONDARY ->
                            named(vm, "secondary")
                                    .or(() ->
                                            cluster.servers().stream()
                                                    .filter(server ->
                                                            !server.equals(primary.orElse("")))
                                                    .findFirst());
                    case LEADER ->
                            cluster.get("/api/v1/health/ready")
                                    .map(ready -> ready.path("journalLeader").asText());
                    case WITNESS -> cluster.nodes().stream().reduce((_, last) -> last);
                };
        return holder.filter(cluster.nodes()::contains)
                .or(() -> primary)
                .or(() -> cluster.nodes().stream().findFirst())
                .orElse("");
    }

    private Optional<String> named(String vm, String field) {
        return cluster.get("/api/v1/vms/" + vm)
                .map(view -> view.path(field))
                .filter(JsonNode::isTextual)
                .map(JsonNode::asText);
    }

    /**
     * Begins a fault, or gives an order.
     *
     * @throws LabException if it cannot be done now
     * @throws NotDone if an order was refused, or nobody knows whether it was
     */
    Mending begin(FaultKind kind, String vm, String node) {
        return switch (kind) {
            case STOPPED ->
                    NotDone.attempt(
                            () -> cluster.post("/api/v1/vms/" + vm + "/stop?kill=true"),
                            () -> cluster.post("/api/v1/vms/" + vm + "/start"));
            case SHUT_DOWN ->
                    NotDone.attempt(
                            () -> cluster.post("/api/v1/vms/" + vm + "/stop"),
                            () -> cluster.post("/api/v1/vms/" + vm + "/start"));
            case PROTECTED -> {
                // Two such orders may overlap, so the VM gets back the level that it had at first.
                var level = levels.computeIfAbsent(vm, _ -> named(vm, "level").orElseThrow());
                yield NotDone.attempt(
                        () -> protect(vm, level.equals("SYSTEM") ? "RESTART" : "SYSTEM"),
                        () -> protect(vm, level));
            }
            case SWITCHED_OVER ->
                    NotDone.attempt(
                            () -> cluster.post("/api/v1/vms/" + vm + "/switchover"), () -> {});
            case SNAPSHOT -> NotDone.attempt(() -> disks.orElseThrow().snapshot(vm), () -> {});
            case BACKUP -> NotDone.attempt(() -> disks.orElseThrow().backUp(vm), () -> {});
            case GROW -> NotDone.attempt(() -> disks.orElseThrow().grow(vm), () -> {});
            case REVERT -> disks.orElseThrow().revert(vm);
            case MAINTAINED -> cluster.maintain(node);
            default -> cluster.fail(kind, vm, node);
        };
    }

    private void protect(String vm, String level) {
        cluster.post(
                "/api/v1/vms/%s/protect?level=%s".formatted(vm, level.toLowerCase(Locale.ROOT)));
    }
}

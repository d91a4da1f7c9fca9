package dev.belay.chaos;

import dev.belay.chaos.FaultSchedule.Role;
import dev.belay.chaos.TargetCluster.Action;
import dev.belay.lab.LabException;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import tools.jackson.databind.JsonNode;

/**
 * Injects the faults that a chaos test has scheduled. Operator actions, such as stopping a VM, go
 * through the API, and damage to a disk copy through {@link DiskActions}. All other faults are
 * delegated to the {@link TargetCluster}.
 */
final class FaultInjector {
    private final TargetCluster cluster;
    private final Map<String, String> originalLevels = new ConcurrentHashMap<>();

    private final Optional<DiskActions> diskActions;

    FaultInjector(TargetCluster cluster, Optional<DiskActions> diskActions) {
        this.diskActions = diskActions;
        this.cluster = cluster;
    }

    /**
     * Returns the node that has the role. If there is none, falls back to the VM's primary server,
     * and then to the first node.
     */
    String nodeWithRole(Role role, String vm) {
        var primary = vmField(vm, "primary");
        var candidate =
                switch (role) {
                    case PRIMARY -> primary;
                    case SECONDARY ->
                            vmField(vm, "secondary")
                                    .or(() ->
                                            cluster.servers().stream()
                                                    .filter(server ->
                                                            !server.equals(primary.orElse("")))
                                                    .findFirst());
                    case LEADER ->
                            cluster.get("/api/v1/health/ready")
                                    .map(ready -> ready.path("journalLeader").asString());
                    case WITNESS -> cluster.nodes().stream().reduce((_, last) -> last);
                };
        return candidate
                .filter(cluster.nodes()::contains)
                .or(() -> primary)
                .or(() -> cluster.nodes().stream().findFirst())
                .orElse("");
    }

    private Optional<String> vmField(String vm, String field) {
        return cluster.get("/api/v1/vms/" + vm)
                .map(view -> view.path(field))
                .filter(JsonNode::isString)
                .map(JsonNode::asString);
    }

    /**
     * Injects a fault, and returns the action that undoes it.
     *
     * @throws LabException if the fault cannot be injected now
     * @throws InjectionFailedException if a request was rejected or its outcome is unknown
     */
    Action inject(FaultKind kind, String vm, String node) {
        if (kind.damage().isPresent()) {
            var guest =
                    cluster.guests().stream()
                            .filter(candidate -> candidate.name().equals(vm))
                            .findFirst();
            return diskActions.orElseThrow().damageCopy(kind, guest.orElseThrow(), node);
        }
        return switch (kind) {
            case VM_FORCED_STOP ->
                    InjectionFailedException.attemptWithUndo(
                            () -> cluster.post("/api/v1/vms/" + vm + "/stop?kill=true"),
                            () -> cluster.post("/api/v1/vms/" + vm + "/start"));
            case VM_SHUTDOWN ->
                    InjectionFailedException.attemptWithUndo(
                            () -> cluster.post("/api/v1/vms/" + vm + "/stop"),
                            () -> cluster.post("/api/v1/vms/" + vm + "/start"));
            case LEVEL_CHANGE -> {
                // Level changes may overlap, so restore the level that the VM had before the first
                // change.
                var originalLevel =
                        originalLevels.computeIfAbsent(vm, _ -> vmField(vm, "level").orElseThrow());
                yield InjectionFailedException.attemptWithUndo(
                        () -> setLevel(vm, originalLevel.equals("SYSTEM") ? "RESTART" : "SYSTEM"),
                        () -> setLevel(vm, originalLevel));
            }
            case SWITCHOVER ->
                    InjectionFailedException.attemptWithUndo(
                            () -> cluster.post("/api/v1/vms/" + vm + "/switchover"), () -> {});
            case MIGRATION ->
                    InjectionFailedException.attemptWithUndo(
                            () -> cluster.post("/api/v1/vms/" + vm + "/move"), () -> {});
            case SNAPSHOT ->
                    InjectionFailedException.attemptWithUndo(
                            () -> diskActions.orElseThrow().snapshot(vm), () -> {});
            case BACKUP ->
                    InjectionFailedException.attemptWithUndo(
                            () -> diskActions.orElseThrow().backUp(vm), () -> {});
            case GROW_DISK ->
                    InjectionFailedException.attemptWithUndo(
                            () -> diskActions.orElseThrow().growDisk(vm), () -> {});
            case HOTPLUG ->
                    InjectionFailedException.attemptWithUndo(
                            () -> diskActions.orElseThrow().addDevices(vm), () -> {});
            case REVERT -> diskActions.orElseThrow().snapshotAndRevert(vm);
            case MAINTENANCE -> cluster.enterMaintenance(node);
            default -> cluster.inject(kind, vm, node);
        };
    }

    private void setLevel(String vm, String newLevel) {
        cluster.post(
                "/api/v1/vms/%s/protect?level=%s".formatted(vm, newLevel.toLowerCase(Locale.ROOT)));
    }
}

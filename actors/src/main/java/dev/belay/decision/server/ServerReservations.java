package dev.belay.decision.server;

import dev.belay.decision.Decision;
import dev.belay.decision.Decision.Accepted;
import dev.belay.decision.Decision.Ignored;
import dev.belay.decision.RefusalReason;
import dev.belay.decision.VmInput;
import dev.belay.decision.server.ServerEvent.MemoryReleased;
import dev.belay.decision.server.ServerEvent.MemoryReserved;
import dev.belay.decision.server.ServerState.Live;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;

/**
 * Reserves and releases a live server's memory for VMs. Each reservation records the VM's epoch
 * (instance number), so that a delayed request cannot change a newer reservation.
 */
final class ServerReservations {
    private ServerReservations() {}

    static Decision<ServerEvent, ServerAction> reserve(
            Live state, Instant at, ServerInput.Reserve request) {
        var server = state.server();
        var existing = state.reservations().get(request.vm());
        if (existing != null && existing.epoch().isAfter(request.epoch())) {
            return new Ignored<>("memory is reserved for " + existing.epoch() + ", which is newer");
        }
        var confirmation =
                new ServerAction.NotifyVm(
                        request.vm(),
                        new VmInput.Reserved(server.name(), server.incarnation(), request.epoch()));
        if (existing != null
                && existing.memoryMiB() == request.memoryMiB()
                && existing.epoch().equals(request.epoch())) {
            return new Accepted<>(List.of(), List.of(confirmation));
        }
        if (existing == null && state.maintenance().isPresent()) {
            return refuse(request, server.name(), RefusalReason.maintenance(server.name()));
        }
        int freeMiB = state.freeMiB() + (existing == null ? 0 : existing.memoryMiB());
        if (request.memoryMiB() > freeMiB) {
            return refuse(
                    request,
                    server.name(),
                    RefusalReason.lackOfMemory(freeMiB, server.memoryMiB(), request.memoryMiB()));
        }
        return new Accepted<>(
                List.of(new MemoryReserved(at, request.vm(), request.epoch(), request.memoryMiB())),
                List.of(confirmation));
    }

    static Decision<ServerEvent, ServerAction> release(
            Live state, Instant at, ServerInput.Release request) {
        var existing = state.reservations().get(request.vm());
        return existing == null || existing.epoch().isAfter(request.upToEpoch())
                ? new Ignored<>("nothing reserved up to " + request.upToEpoch())
                : new Accepted<>(List.of(new MemoryReleased(at, request.vm())), List.of());
    }

    static Decision<ServerEvent, ServerAction> refuse(
            ServerInput.Reserve request, ServerName server, String reason) {
        return refuse(request, server, RefusalReason.other(reason));
    }

    private static Decision<ServerEvent, ServerAction> refuse(
            ServerInput.Reserve request, ServerName server, RefusalReason reason) {
        return new Accepted<>(
                List.of(),
                List.of(
                        new ServerAction.NotifyVm(
                                request.vm(),
                                new VmInput.ReservationRefused(server, request.epoch(), reason))));
    }

    /**
     * Returns the actions that follow the server's admission to the cluster. They notify the
     * server, and confirm each reservation again in case a release message was lost. Each VM's
     * supervisor then releases its reservation if the VM no longer needs it.
     */
    static List<ServerAction> admissionActions(Live state) {
        var server = state.server();
        var actions = new ArrayList<ServerAction>();
        actions.add(new ServerAction.NotifyAdmitted(server));
        state.reservations().entrySet().stream()
                .sorted(Map.Entry.comparingByKey(Comparator.comparing(vm -> vm.value())))
                .forEach(entry ->
                        actions.add(
                                new ServerAction.NotifyVm(
                                        entry.getKey(),
                                        new VmInput.Reserved(
                                                server.name(),
                                                server.incarnation(),
                                                entry.getValue().epoch()))));
        return actions;
    }

    /** Returns the VMs sorted by name, so that decisions are deterministic. */
    static List<VmName> vmsWithReservations(Live state) {
        return state.reservations().keySet().stream()
                .sorted(Comparator.comparing(VmName::value))
                .toList();
    }
}

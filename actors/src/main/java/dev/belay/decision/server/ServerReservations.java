package dev.belay.decision.server;

import dev.belay.decision.Decision;
import dev.belay.decision.Decision.Accepted;
import dev.belay.decision.Decision.Ignored;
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

/** Memory that a live server keeps for VMs. */
final class ServerReservations {
    private ServerReservations() {}

    static Decision<ServerEvent, ServerAction> reserve(
            Live state, Instant at, ServerInput.Reserve reserve) {
        var server = state.server();
        var existing = state.reservations().get(reserve.vm());
        if (existing != null && existing.epoch().isAfter(reserve.epoch())) {
            return new Ignored<>("memory is reserved for " + existing.epoch() + ", which is newer");
        }
        var confirmation =
                new ServerAction.NotifyVm(
                        reserve.vm(),
                        new VmInput.Reserved(server.name(), server.incarnation(), reserve.epoch()));
        if (existing != null
                && existing.memoryMiB() == reserve.memoryMiB()
                && existing.epoch().equals(reserve.epoch())) {
            return new Accepted<>(List.of(), List.of(confirmation));
        }
        if (existing == null && state.maintenance().isPresent()) {
            return refuse(reserve, server.name(), ServerExplanation.maintenanceReason(server.name()));
        }
        int freeMiB = state.freeMiB() + (existing == null ? 0 : existing.memoryMiB());
        if (reserve.memoryMiB() > freeMiB) {
            return refuse(
                    reserve,
                    server.name(),
                    "only %d MiB of %d MiB free, %d MiB needed"
                            .formatted(freeMiB, server.memoryMiB(), reserve.memoryMiB()));
        }
        return new Accepted<>(
                List.of(new MemoryReserved(at, reserve.vm(), reserve.epoch(), reserve.memoryMiB())),
                List.of(confirmation));
    }

    static Decision<ServerEvent, ServerAction> release(
            Live state, Instant at, ServerInput.Release release) {
        var existing = state.reservations().get(release.vm());
        return existing == null || existing.epoch().isAfter(release.upTo())
                ? new Ignored<>("nothing reserved up to " + release.upTo())
                : new Accepted<>(List.of(new MemoryReleased(at, release.vm())), List.of());
    }

    static Decision<ServerEvent, ServerAction> refuse(
            ServerInput.Reserve reserve, ServerName server, String reason) {
        return new Accepted<>(
                List.of(),
                List.of(
                        new ServerAction.NotifyVm(
                                reserve.vm(),
                                new VmInput.ReservationRefused(server, reserve.epoch(), reason))));
    }

    /**
     * You are in. With it each VM hears again what is kept for it here: a release that was lost
     * would otherwise keep the memory for ever.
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

    /** In a fixed order, so that the same input always gives the same decision. */
    static List<VmName> reservedVms(Live state) {
        return state.reservations().keySet().stream()
                .sorted(Comparator.comparing(VmName::value))
                .toList();
    }
}

package dev.belay.decision.server;

import dev.belay.decision.Decision;
import dev.belay.decision.Decision.Accepted;
import dev.belay.decision.FencingProof;
import dev.belay.decision.VmInput;
import dev.belay.decision.server.ServerEvent.FencingBegan;
import dev.belay.decision.server.ServerEvent.FencingProved;
import dev.belay.decision.server.ServerEvent.FencingSuspensionEnded;
import dev.belay.decision.server.ServerEvent.LeaseTermsReported;
import dev.belay.decision.server.ServerEvent.MemoryChanged;
import dev.belay.decision.server.ServerEvent.QemuReported;
import dev.belay.decision.server.ServerEvent.ServerAdmitted;
import dev.belay.decision.server.ServerState.Live;
import dev.belay.decision.server.ServerState.Registered;
import dev.belay.decision.server.ServerState.Server;
import dev.belay.model.Incarnation;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * Assigns a server its incarnation (generation number), and lets it keep that incarnation when only
 * its node process restarts. Before a server gets a new incarnation, it must clean up the previous
 * one, which means killing all its VMs.
 */
final class ServerAdmission {
    private ServerAdmission() {}

    static Decision<ServerEvent, ServerAction> admitNewServer(
            Instant at, ServerName name, ServerInput.Join join) {
        return admit(at, name, Incarnation.NONE.next(), join, List.of());
    }

    /**
     * Readmits a server with its current incarnation. If the server reports lease terms under which
     * a lease takes longer to expire, those terms are stored before the server is notified, and so
     * before it requests a lease.
     */
    static Decision<ServerEvent, ServerAction> readmit(
            Live state, Instant at, ServerInput.Join join) {
        var events = eventsForReportedChanges(state, at, join);
        ServerState updated = state;
        for (var event : events) {
            updated = ServerEventApplier.apply(updated, event);
        }
        return new Accepted<>(events, ServerReservations.admissionActions((Live) updated));
    }

    private static List<ServerEvent> eventsForReportedChanges(
            Live state, Instant at, ServerInput.Join join) {
        var events = new ArrayList<ServerEvent>();
        if (!state.server().hasSufficientExpiryWaitFor(join.leaseTerms())) {
            events.add(new LeaseTermsReported(at, join.leaseTerms()));
        }
        if (join.memoryMiB() != state.server().memoryMiB()) {
            events.add(new MemoryChanged(at, join.memoryMiB()));
        }
        join.qemu()
                .filter(qemu -> !state.qemu().equals(Optional.of(qemu)))
                .ifPresent(qemu -> events.add(new QemuReported(at, qemu)));
        if (state.fencingSuspension().isPresent()) {
            events.add(new FencingSuspensionEnded(at));
        }
        return events;
    }

    /**
     * Grants the next incarnation, but only when no process of the previous incarnation can run
     * (safety rule 1). The join request must refer to the previous incarnation and report it as
     * cleaned up. A different boot ID does not prove a reboot, because the request could be a
     * delayed message from an earlier boot.
     *
     * <p>An incarnation that was reported as cleaned up is never admitted again. If it were, a
     * delayed copy of the cleanup report would make the running server appear to have stopped.
     */
    static Decision<ServerEvent, ServerAction> admitNextIncarnation(
            Instant at, Registered state, ServerInput.Join join, List<VmName> vms) {
        var previous = state.server();
        boolean fenced = ServerState.asLive(state).isEmpty();
        boolean rebooted = !join.bootId().equals(previous.bootId());
        boolean refersToPrevious = join.lastIncarnation().equals(previous.incarnation());
        if (!refersToPrevious || !join.cleanedUp()) {
            // If the last argument is true, the server cannot skip the cleanup. That includes a
            // server that still uses the previous incarnation: this method is not called for a
            // server that may keep its incarnation.
            return new Accepted<>(
                    List.of(),
                    List.of(
                            new ServerAction.RequestCleanup(
                                    previous.name(),
                                    previous.incarnation(),
                                    fenced || refersToPrevious)));
        }
        var proof =
                rebooted
                        ? new FencingProof(FencingProof.Kind.REBOOTED, "the server rebooted", at)
                        : new FencingProof(
                                FencingProof.Kind.VMS_TERMINATED,
                                "the server reported that it killed all its VMs",
                                at);
        var precedingEvents = new ArrayList<ServerEvent>();
        if (!fenced) {
            precedingEvents.add(
                    new FencingBegan(at, previous.name(), previous.incarnation(), List.of()));
        }
        precedingEvents.add(new FencingProved(at, previous.incarnation(), proof));
        var admission =
                admit(at, previous.name(), previous.incarnation().next(), join, precedingEvents);
        var actions = new ArrayList<>(admission.actions());
        if (fenced) {
            actions.add(new ServerAction.CancelFenceAgent(previous.name()));
        }
        if (state.failures().quarantined()) {
            actions.add(new ServerAction.ScheduleCoolDown(previous.incarnation().next()));
        }
        addFencingProofNotifications(actions, previous, vms, proof);
        return new Accepted<>(admission.events(), actions);
    }

    private static Accepted<ServerEvent, ServerAction> admit(
            Instant at,
            ServerName name,
            Incarnation incarnation,
            ServerInput.Join join,
            List<ServerEvent> precedingEvents) {
        var server =
                new Server(
                        name,
                        incarnation,
                        join.bootId(),
                        join.memoryMiB(),
                        Optional.of(join.leaseTerms()));
        var events = new ArrayList<>(precedingEvents);
        events.add(new ServerAdmitted(at, server));
        join.qemu().ifPresent(qemu -> events.add(new QemuReported(at, qemu)));
        return new Accepted<>(events, List.of(new ServerAction.NotifyAdmitted(server)));
    }

    static void addFencingProofNotifications(
            List<ServerAction> actions, Server server, List<VmName> vms, FencingProof proof) {
        for (var vm : vms) {
            actions.add(
                    new ServerAction.NotifyVm(
                            vm,
                            new VmInput.FenceProved(server.name(), server.incarnation(), proof)));
        }
    }
}

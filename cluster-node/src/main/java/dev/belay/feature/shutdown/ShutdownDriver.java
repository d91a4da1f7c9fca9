package dev.belay.feature.shutdown;

import dev.belay.cluster.Singletons;
import dev.belay.decision.VmInput;
import dev.belay.decision.access.AuditRecord;
import dev.belay.decision.shutdown.ClusterShutdown;
import dev.belay.decision.shutdown.ClusterShutdown.Phase;
import dev.belay.decision.shutdown.ShutdownSchedule;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.entity.Reply;
import dev.belay.feature.NodeContext;
import dev.belay.model.VmName;
import dev.belay.model.WireNames;
import dev.belay.os.Await;
import dev.belay.vm.VmEntity;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;
import org.apache.pekko.cluster.sharding.typed.javadsl.ClusterSharding;

/**
 * Stops and later starts the VMs of a cluster shutdown. It acts on one node, and keeps no state, so
 * any other can continue.
 */
record ShutdownDriver(NodeContext node, ShutdownClock clock) {
    private static final Duration MODEL_TIMEOUT = Duration.ofSeconds(3);

    /** Lets every node join before the first ones power off. */
    private static final Duration JOIN_TIME = Duration.ofSeconds(3);

    void poll() {
        clock.read().filter(_ -> node.reader().isCaughtUp()).ifPresent(this::advance);
    }

    private void advance(ShutdownClock.Reading reading) {
        var schedule = reading.schedule();
        var shutdown = schedule.shutdown();
        if (shutdown.phase() == Phase.NONE || !isInCharge(shutdown)) {
            return;
        }
        if (shutdown.phase() == Phase.STARTING_VMS) {
            schedule.startOrder(node.reader().vms()).forEach(this::start);
            enter(shutdown, Phase.NONE);
        } else if (schedule.isPowerBack(node.model()::isReachable, reading.settledFor())) {
            enter(shutdown, Phase.STARTING_VMS);
        } else if (shutdown.phase() == Phase.STOPPING_VMS && isStillOnSameBoot(shutdown)) {
            continueStopping(schedule, node.reader().vms());
        }
    }

    /**
     * The same node stops the VMs and starts them after a cancellation, so these requests stay in
     * order.
     */
    private boolean isInCharge(ClusterShutdown shutdown) {
        return shutdown.participants().stream()
                .filter(participant -> !participant.hasReturned())
                .map(ClusterShutdown.Participant::node)
                .filter(node.model()::isReachable)
                .findFirst()
                .map(node.settings().self().name()::equals)
                .orElseGet(node.journal()::isLeader);
    }

    /**
     * If the battery ran out midway, the VMs that were not stopped yet are booting again, and must
     * be left alone.
     */
    private boolean isStillOnSameBoot(ClusterShutdown shutdown) {
        return shutdown.participant(node.settings().self().name())
                .filter(self -> self.bootId().equals(node.settings().bootId()))
                .isPresent();
    }

    private void continueStopping(ShutdownSchedule schedule, List<Present> vms) {
        var shutdown = schedule.shutdown();
        var unrecorded = schedule.unrecordedVms(vms);
        if (!unrecorded.isEmpty()) {
            submit(new ClusterShutdown.RememberVms(shutdown.beganAt(), unrecorded));
        } else if (schedule.areVmsDone(vms) && schedule.elapsed().compareTo(JOIN_TIME) >= 0) {
            enter(shutdown, Phase.POWERING_OFF);
        } else {
            stop(schedule.vmsToStop(vms), schedule.isKillDue());
        }
    }

    private void stop(List<Present> vms, boolean kill) {
        // A stop would otherwise wait for a backup, which can take hours.
        for (var state : vms) {
            state.vm()
                    .jobs()
                    .forEach(job ->
                            ClusterSharding.get(node.system())
                                    .entityRefFor(VmEntity.KEY, state.name().value())
                                    .tell(
                                            new VmEntity.DeliverInput(
                                                    new VmInput.DiskJobFinished(job))));
        }
        var _ =
                send(
                        vms.stream()
                                .filter(state -> kill || ShutdownSchedule.isMeantToRun(state.vm()))
                                .map(Present::name)
                                .toList(),
                        new VmInput.Stop(kill));
    }

    private void start(List<VmName> vms) {
        var started = send(vms, new VmInput.Start());
        // A VM waits only for dependencies that its coordinator sees as starting.
        Await.until(
                MODEL_TIMEOUT,
                () ->
                        started.stream()
                                .allMatch(name ->
                                        node.model().vm(name) instanceof Present state
                                                && state.vm().shouldRun()));
    }

    /** Returns the VMs that accepted the request, and throws if any did not reply. */
    private List<VmName> send(List<VmName> vms, VmInput.Request request) {
        var audit =
                new AuditRecord(
                        Instant.now(),
                        "cluster shutdown",
                        "",
                        "",
                        WireNames.of(request.getClass()));
        var replies = vms.stream().map(vm -> node.entities().request(vm, request, audit)).toList();
        return IntStream.range(0, vms.size())
                .filter(i -> Await.result(replies.get(i)) instanceof Reply.Done)
                .mapToObj(vms::get)
                .toList();
    }

    private void enter(ClusterShutdown shutdown, Phase phase) {
        submit(new ClusterShutdown.AdvanceShutdown(shutdown.beganAt(), phase));
    }

    private void submit(ClusterShutdown.Input input) {
        Await.result(node.entities().request(Singletons.SHUTDOWN, input, Optional.empty()));
    }
}

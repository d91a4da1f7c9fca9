package dev.belay.feature.shutdown;

import dev.belay.cluster.Singletons;
import dev.belay.decision.VmInput;
import dev.belay.decision.access.AuditRecord;
import dev.belay.decision.shutdown.ClusterShutdown;
import dev.belay.decision.shutdown.ClusterShutdown.Phase;
import dev.belay.decision.shutdown.ShutdownObserver;
import dev.belay.decision.shutdown.ShutdownSchedule;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.entity.Reply;
import dev.belay.feature.NodeContext;
import dev.belay.model.VmName;
import dev.belay.model.WireNames;
import dev.belay.os.Await;
import dev.belay.vm.VmEntity;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.cluster.sharding.typed.javadsl.ClusterSharding;
import org.apache.pekko.cluster.sharding.typed.javadsl.EntityRef;
import org.apache.pekko.japi.function.Function;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Stops and later starts the VMs of a cluster shutdown. It acts on one node, and keeps no state, so
 * any other can continue.
 */
record ShutdownDriver(NodeContext node, ShutdownClock clock) {
    private static final Logger LOG = LoggerFactory.getLogger(ShutdownDriver.class);
    private static final Duration MODEL_TIMEOUT = Duration.ofSeconds(3);
    private static final Duration REQUEST_TIMEOUT = Duration.ofSeconds(8);

    /** Lets every node join before the first ones power off. */
    private static final Duration JOIN_TIME = Duration.ofSeconds(3);

    void poll() {
        clock.read().filter(_ -> node.reader().isCaughtUp()).ifPresent(this::advance);
    }

    private void advance(ShutdownObserver observer) {
        var schedule = observer.schedule();
        var shutdown = schedule.shutdown();
        if (shutdown.phase() == Phase.NONE || !isInCharge(shutdown)) {
            return;
        }
        if (shutdown.phase() == Phase.STARTING_VMS) {
            schedule.startOrder(node.reader().vms()).forEach(vms -> start(shutdown, vms));
            enter(shutdown, Phase.NONE);
        } else if (schedule.isPowerBack(node.model()::isReachable, observer.settledFor())) {
            enter(shutdown, Phase.STARTING_VMS);
        } else if (shutdown.phase() == Phase.STOPPING_VMS && isStillOnSameBoot(shutdown)) {
            continueStopping(schedule, node.reader().vms());
        }
    }

    /** The Raft leader takes over only when no participant is left. */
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
        return shutdown.includesBoot(node.settings().self().name(), node.settings().bootId());
    }

    private void continueStopping(ShutdownSchedule schedule, List<Present> vms) {
        var shutdown = schedule.shutdown();
        var unrecorded = schedule.unrecordedVms(vms);
        if (!unrecorded.isEmpty()) {
            submit(new ClusterShutdown.RememberVms(shutdown.beganAt(), unrecorded));
        } else if (schedule.areVmsDone(vms) && schedule.elapsed().compareTo(JOIN_TIME) >= 0) {
            enter(shutdown, Phase.POWERING_OFF);
        } else {
            stop(shutdown, schedule.vmsToStop(vms), schedule.isKillDue());
        }
    }

    private void stop(ClusterShutdown shutdown, List<Present> vms, boolean kill) {
        // A stop would otherwise wait for a backup, which can take hours.
        for (var state : vms) {
            state.vm()
                    .jobs()
                    .forEach(job ->
                            entity(state.name())
                                    .tell(
                                            new VmEntity.DeliverInput(
                                                    new VmInput.DiskJobFinished(job))));
        }
        var _ =
                send(
                        shutdown,
                        vms.stream()
                                .filter(state -> kill || state.vm().isMeantToRun())
                                .map(Present::name)
                                .toList(),
                        new VmInput.Stop(kill));
    }

    private void start(ClusterShutdown shutdown, List<VmName> vms) {
        var replies = send(shutdown, vms, new VmInput.Start());
        if (replies.stream()
                .anyMatch(reply ->
                        reply instanceof Reply.Refused<VmState> refusal && refusal.isPremature())) {
            throw new IllegalStateException("a VM's coordinator has not seen the shutdown end");
        }
        var started = new ArrayList<VmName>();
        for (int i = 0; i < vms.size(); i++) {
            if (replies.get(i) instanceof Reply.Refused<VmState>(_, var reason, _)) {
                LOG.error("cannot start {} after the cluster shutdown: {}", vms.get(i), reason);
            } else {
                started.add(vms.get(i));
            }
        }
        // A VM waits only for dependencies that its coordinator sees as starting.
        Await.until(
                MODEL_TIMEOUT,
                () ->
                        started.stream()
                                .allMatch(name ->
                                        node.model().vm(name) instanceof Present state
                                                && state.vm().shouldRun()));
    }

    /** Throws if any VM does not reply. */
    private List<Reply<VmState>> send(
            ClusterShutdown shutdown, List<VmName> vms, VmInput.Request request) {
        var audit =
                new AuditRecord(
                        Instant.now(),
                        "cluster shutdown",
                        "",
                        "",
                        WireNames.of(request.getClass()));
        Function<ActorRef<Reply<VmState>>, VmEntity.Message> step =
                replyTo ->
                        new VmEntity.ShutdownStep(
                                shutdown.beganAt(), audit, new VmEntity.Request(request, replyTo));
        var replies = vms.stream().map(vm -> entity(vm).ask(step, REQUEST_TIMEOUT)).toList();
        return replies.stream().map(Await::result).toList();
    }

    private EntityRef<VmEntity.Message> entity(VmName vm) {
        return ClusterSharding.get(node.system()).entityRefFor(VmEntity.KEY, vm.value());
    }

    private void enter(ClusterShutdown shutdown, Phase phase) {
        submit(new ClusterShutdown.AdvanceShutdown(shutdown.beganAt(), phase));
    }

    private void submit(ClusterShutdown.Input input) {
        Await.result(node.entities().request(Singletons.SHUTDOWN, input, Optional.empty()));
    }
}

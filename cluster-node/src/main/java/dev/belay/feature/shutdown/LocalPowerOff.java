package dev.belay.feature.shutdown;

import dev.belay.cluster.Singletons;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.shutdown.ClusterShutdown;
import dev.belay.decision.shutdown.ClusterShutdown.Participant;
import dev.belay.decision.shutdown.ShutdownObserver;
import dev.belay.decision.shutdown.ShutdownSchedule;
import dev.belay.feature.NodeContext;
import dev.belay.model.ServerName;
import dev.belay.os.Await;
import dev.belay.os.TimeMark;
import dev.belay.os.Tool;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Enrolls this node in a cluster shutdown, powers its machine off in turn, and reports its next
 * boot (safety rule 39).
 */
final class LocalPowerOff {
    private static final Logger LOG = LoggerFactory.getLogger(LocalPowerOff.class);
    private static final Duration COMMAND_TIMEOUT = Duration.ofSeconds(30);
    private static final Duration POWER_OFF_TIME = Duration.ofMinutes(1);
    private static final Duration RETRY_INTERVAL = Duration.ofSeconds(10);

    /** How long a new process looks for the quorum, which may know of a cancellation. */
    private static final Duration QUORUM_WAIT = Duration.ofSeconds(10);

    private final NodeContext node;
    private final ShutdownClock clock;
    private final PowerOffDeadline deadline;
    private final TimeMark quorumWaitEnd = TimeMark.after(QUORUM_WAIT);
    private volatile Instant requestedHere = Instant.MIN;
    private Optional<ClusterShutdown> deadlineSavedFor = Optional.empty();
    private boolean mayHaveDeadline = true;
    private TimeMark nextAttempt = TimeMark.now();

    LocalPowerOff(NodeContext node, ShutdownClock clock) {
        this.node = node;
        this.clock = clock;
        this.deadline =
                new PowerOffDeadline(
                        node.settings().dataDir().resolve("power-off-deadline"),
                        node.settings().bootId());
    }

    void onRequested(Instant beganAt) {
        requestedHere = beganAt;
    }

    void poll() {
        var observer = clock.read();
        if (observer.isEmpty()) {
            if (deadline.isDue()
                    && quorumWaitEnd.hasPassed()
                    && !node.journal().hasQuorumContact()) {
                powerOff();
            }
        } else if (observer.get().shutdown().keepsVmsStopped()) {
            takePart(observer.get());
        } else if (mayHaveDeadline) {
            deadline.clear();
            mayHaveDeadline = false;
        }
    }

    private void takePart(ShutdownObserver observer) {
        var shutdown = observer.shutdown();
        var name = node.settings().self().name();
        var bootId = node.settings().bootId();
        observer.dueReport(
                        name, bootId, requestedHere.equals(shutdown.beganAt()), isReadyForVms(name))
                .ifPresent(participant -> report(shutdown, participant));
        if (shutdown.includesBoot(name, bootId)) {
            awaitTurn(observer.schedule());
        }
    }

    private void awaitTurn(ShutdownSchedule schedule) {
        var shutdown = schedule.shutdown();
        if (schedule.isPowerOffDue(mustOutlastOthers(shutdown))) {
            powerOff();
        } else if (!deadlineSavedFor.equals(Optional.of(shutdown))) {
            mayHaveDeadline = true;
            deadline.save(schedule.untilLatestPowerOff());
            deadlineSavedFor = Optional.of(shutdown);
        }
    }

    private boolean isReadyForVms(ServerName name) {
        return node.model()
                .view()
                .server(name)
                .map(ClusterView.ServerView::acceptsWork)
                .orElse(true);
    }

    private boolean mustOutlastOthers(ClusterShutdown shutdown) {
        var nodes = node.settings().nodeDirectory();
        return nodes.selfNode().voter()
                && shutdown.participants().stream()
                        .filter(other ->
                                !other.hasReturned() && node.model().isReachable(other.node()))
                        .flatMap(other -> nodes.node(other.node()).stream())
                        .anyMatch(other -> !other.voter());
    }

    private void report(ClusterShutdown shutdown, Participant participant) {
        Await.result(
                node.entities()
                        .request(
                                Singletons.SHUTDOWN,
                                new ClusterShutdown.ReportParticipant(
                                        shutdown.beganAt(), participant),
                                Optional.empty()));
    }

    private void powerOff() {
        if (!nextAttempt.hasPassed()) {
            return;
        }
        nextAttempt = TimeMark.after(POWER_OFF_TIME);
        if (!node.settings().isEnabled("cluster.power-off")) {
            LOG.warn(
                    "cluster shutdown: this machine stays on, because belay.cluster.power-off is false");
            return;
        }
        LOG.warn("cluster shutdown: powering off this machine");
        var result = Tool.run(COMMAND_TIMEOUT, List.of("systemctl", "poweroff", "--no-block"));
        if (!result.isSuccess()) {
            nextAttempt = TimeMark.after(RETRY_INTERVAL);
            LOG.error("cannot power off this machine; will retry: {}", result.errorMessage());
        }
    }
}

package dev.belay.feature.shutdown;

import dev.belay.cluster.Singletons;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.shutdown.ClusterShutdown;
import dev.belay.decision.shutdown.ClusterShutdown.Participant;
import dev.belay.decision.shutdown.ShutdownSchedule;
import dev.belay.feature.NodeContext;
import dev.belay.model.ServerName;
import dev.belay.os.Await;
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

    private final NodeContext node;
    private final ShutdownClock clock;
    private final PowerOffDeadline deadline;
    private Optional<ClusterShutdown> deadlineSavedFor = Optional.empty();
    private Instant handledShutdown = Instant.MIN;

    LocalPowerOff(NodeContext node, ShutdownClock clock) {
        this.node = node;
        this.clock = clock;
        this.deadline =
                new PowerOffDeadline(
                        node.settings().dataDir().resolve("power-off-deadline"),
                        node.settings().bootId());
    }

    void poll() {
        var reading = clock.read();
        if (reading.isEmpty()) {
            if (deadline.isDue()) {
                powerOff();
            }
        } else if (reading.get().schedule().shutdown().keepsVmsStopped()) {
            takePart(reading.get());
        } else {
            deadline.clear();
        }
    }

    private void takePart(ShutdownClock.Reading reading) {
        var shutdown = reading.schedule().shutdown();
        var name = node.settings().self().name();
        var bootId = node.settings().bootId();
        var self = shutdown.participant(name).orElse(null);
        if (self == null) {
            if (reading.sawBeginning() && !shutdown.hasAnyNodeReturned()) {
                report(shutdown, new Participant(name, bootId, false));
            }
        } else if (!self.bootId().equals(bootId)) {
            if (!self.hasReturned() && isReadyForVms(name)) {
                report(shutdown, new Participant(name, self.bootId(), true));
            }
        } else if (!handledShutdown.equals(shutdown.beganAt())) {
            awaitTurn(reading.schedule());
        }
    }

    private void awaitTurn(ShutdownSchedule schedule) {
        var shutdown = schedule.shutdown();
        if (schedule.isPowerOffDue(mustOutlastOthers(shutdown))) {
            handledShutdown = shutdown.beganAt();
            powerOff();
        } else if (!deadlineSavedFor.equals(Optional.of(shutdown))) {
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
        deadline.clear();
        if (!node.settings().isEnabled("cluster.power-off")) {
            LOG.warn(
                    "cluster shutdown: this machine stays on, because belay.cluster.power-off is false");
            return;
        }
        LOG.warn("cluster shutdown: powering off this machine");
        var result = Tool.run(COMMAND_TIMEOUT, List.of("systemctl", "poweroff", "--no-block"));
        if (!result.isSuccess()) {
            LOG.error("cannot power off this machine: {}", result.errorMessage());
        }
    }
}

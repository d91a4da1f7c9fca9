package dev.belay.lab;

import dev.belay.lab.LabStatus.Link;
import dev.belay.lab.LabStatus.State;
import dev.belay.os.TimeMark;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executors;

/**
 * Determines the status of the nodes in a {@link Lab}, and waits for them to become ready. Each
 * node has a supervisor process that restarts its JVM.
 */
record LabInspector(LabHandle lab) {
    private static final int LOG_TAIL_LINES = 15;
    private static final int CRASH_LOOP_THRESHOLD = 3;
    private static final long POLL_MILLIS = 100;
    private static final Duration FULL_CHECK_INTERVAL_PER_NODE = Duration.ofMillis(350);
    private static final long REPORT_INTERVAL_SECONDS = 5;

    LabStatus status() {
        var state = lab.state();
        return inspect(state, new LabNetwork(state).linkStates());
    }

    private LabStatus inspect(LabState state, Map<String, Link> links) {
        try (var pool = Executors.newVirtualThreadPerTaskExecutor()) {
            var futures =
                    state.nodes().stream()
                            .map(node -> pool.submit(() -> inspectNode(node, links)))
                            .toList();
            var nodes = new ArrayList<LabStatus.Node>();
            for (var future : futures) {
                nodes.add(future.get());
            }
            return new LabStatus(lab.name(), lab.directory(), List.copyOf(nodes));
        } catch (ExecutionException e) {
            throw new LabException("cannot get node status: " + e.getCause(), e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new LabException("interrupted", e);
        }
    }

    private LabStatus.Node inspectNode(LabState.Node node, Map<String, Link> links) {
        var processes = lab.processes(node.name()).listProcesses();
        var jvmPid = lab.files(node.name()).jvmPid().orElse(-1);
        var supervisorPid = lab.files(node.name()).supervisorPid().orElse(-1);
        var jvm = processes.stream().filter(process -> process.pid() == jvmPid).findFirst();
        var isSupervisorRunning =
                processes.stream().anyMatch(process -> process.pid() == supervisorPid);
        var state = State.NOT_READY;
        var detail = "";
        var poweredOn = lab.isPoweredOn(node.name());
        if (!poweredOn) {
            state = State.OFF;
            detail = "powered off";
        } else if (!processes.isEmpty()
                && processes.stream().allMatch(NodeProcesses.ProcessInfo::isStopped)) {
            state = State.PAUSED;
            detail = "all processes are paused";
        } else if (jvm.isEmpty()) {
            state = isSupervisorRunning ? State.RESTARTING : State.STOPPED;
            detail = isSupervisorRunning ? "JVM is restarting" : "JVM is not running";
        } else if (jvm.get().isStopped() && lab.hungJvmPid(node.name()).isPresent()) {
            state = State.HUNG;
            detail = "JVM is paused";
        } else {
            var notReadyReason = LabApi.notReadyReason(node.api());
            state = notReadyReason.isEmpty() ? State.READY : State.NOT_READY;
            detail = notReadyReason.orElse("");
        }
        return new LabStatus.Node(
                node.name(),
                node.role().label(),
                state,
                detail,
                lab.faultMarkers(node.name()).activeFaults(),
                poweredOn ? links.getOrDefault(node.name(), Link.UP) : Link.DOWN,
                node.api(),
                node.voter(),
                jvm.isPresent() ? OptionalLong.of(jvmPid) : OptionalLong.empty(),
                node.bootCount());
    }

    /**
     * Waits until every powered-on node is ready.
     *
     * @throws LabException on timeout; the message includes the last log lines of each unready node
     */
    void awaitReady(Duration timeout) {
        awaitReady(lab.nodes(), timeout);
    }

    void awaitReady(List<String> nodeNames, Duration timeout) {
        var startedAt = TimeMark.now();
        var reportedAt = startedAt;
        var reportedStates = new LinkedHashMap<String, String>();
        var initialStartCounts = new HashMap<String, Long>();
        nodeNames.forEach(node -> initialStartCounts.put(node, lab.files(node).startCount()));
        while (true) {
            var unreadyNodes =
                    // Skip the link states. They are not needed here, and reading them is
                    // expensive.
                    inspect(lab.state(), Map.of()).nodes().stream()
                            .filter(node -> nodeNames.contains(node.name()))
                            .filter(node -> node.state() != State.OFF)
                            .filter(node -> node.state() != State.READY)
                            .toList();
            for (var node : nodeNames) {
                var ready = unreadyNodes.stream().noneMatch(unready -> unready.name().equals(node));
                if (ready && !"ready".equals(reportedStates.put(node, "ready"))) {
                    lab.progress().report(node + " is ready");
                } else if (!ready) {
                    reportedStates.put(node, "");
                }
            }
            if (unreadyNodes.isEmpty()) {
                return;
            }
            var crashLooping =
                    unreadyNodes.stream()
                            .filter(node ->
                                    newJvmStartCount(node, initialStartCounts)
                                            >= CRASH_LOOP_THRESHOLD)
                            .toList();
            if (!crashLooping.isEmpty()) {
                throw notReadyException("keeps exiting during startup", crashLooping);
            }
            if (startedAt.isOlderThan(timeout)) {
                throw notReadyException(
                        "did not become ready within " + timeout.toSeconds() + " s", unreadyNodes);
            }
            if (reportedAt.isOlderThan(Duration.ofSeconds(REPORT_INTERVAL_SECONDS))) {
                reportedAt = TimeMark.now();
                unreadyNodes.forEach(node ->
                        lab.progress().report("waiting for " + node.name() + ": " + node.reason()));
            }
            awaitNextCheck(unreadyNodes);
        }
    }

    /**
     * Waits until a new cluster has upgraded itself to the latest cluster version, which takes a
     * few seconds. A VM created before that would delay the upgrade by ten minutes.
     */
    void awaitLatestClusterVersion(Duration timeout) {
        var startedAt = TimeMark.now();
        for (var node : lab.state().nodes()) {
            while (LabApi.isUpgradePending(node.api())) {
                if (startedAt.isOlderThan(timeout)) {
                    throw notReadyException(
                            "did not reach the latest cluster version within %d s"
                                    .formatted(timeout.toSeconds()),
                            List.of(inspectNode(node, Map.of())));
                }
                Shell.sleep(POLL_MILLIS);
            }
        }
    }

    /**
     * Waits until the next full check is due, or until the first node in the list is ready. Only
     * that node is polled, because constant polling of all nodes would slow down their startup.
     */
    private void awaitNextCheck(List<LabStatus.Node> unreadyNodes) {
        var api = unreadyNodes.getFirst().api();
        var interval = FULL_CHECK_INTERVAL_PER_NODE.multipliedBy(lab.nodes().size());
        for (var startedAt = TimeMark.now(); !startedAt.isOlderThan(interval); ) {
            Shell.sleep(POLL_MILLIS * unreadyNodes.size());
            if (LabApi.isListening(api) && LabApi.notReadyReason(api).isEmpty()) {
                return;
            }
        }
    }

    private long newJvmStartCount(LabStatus.Node node, Map<String, Long> initialStartCounts) {
        return lab.files(node.name()).startCount()
                - initialStartCounts.getOrDefault(node.name(), 0L);
    }

    private LabException notReadyException(String problem, List<LabStatus.Node> nodes) {
        var text = new StringBuilder();
        for (var node : nodes) {
            text.append(node.name())
                    .append(' ')
                    .append(problem)
                    .append(" (")
                    .append(node.state().label())
                    .append(": ")
                    .append(node.reason())
                    .append("). Last lines of ")
                    .append(lab.files(node.name()).logFile())
                    .append(":\n");
            lab.files(node.name())
                    .lastLogLines(LOG_TAIL_LINES)
                    .forEach(line -> text.append("    ").append(line).append('\n'));
        }
        text.append("If the lab still exists, inspect it with `belay lab status --name ")
                .append(lab.name())
                .append("` or remove it with `belay lab down --name ")
                .append(lab.name())
                .append("`.");
        return new LabException(text.toString());
    }
}

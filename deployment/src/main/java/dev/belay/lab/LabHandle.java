package dev.belay.lab;

import dev.belay.lab.LabPlan.Role;
import dev.belay.os.Await;
import dev.belay.os.Threads;
import java.net.URI;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/**
 * Identifies a {@link Lab} (a test cluster on this machine), and gives access to its state, files
 * and processes.
 */
record LabHandle(LabStore store, String name, LabOptions.ProgressListener progress) {
    LabState state() {
        return store.read(name).orElseThrow(() -> store.notFoundError(name));
    }

    List<String> nodes() {
        return state().nodes().stream().map(LabState.Node::name).toList();
    }

    List<String> servers() {
        return state().nodes().stream()
                .filter(node -> node.role() == Role.SERVER)
                .map(LabState.Node::name)
                .toList();
    }

    /** Returns the API URIs of all nodes that are powered on and have a working uplink. */
    List<URI> apiUris() {
        return state().nodes().stream()
                .filter(node -> isPoweredOn(node.name()))
                .filter(node ->
                        faultMarkers(node.name())
                                .faultOf(ComponentFault.Component.UPLINK)
                                .isEmpty())
                .map(LabState.Node::api)
                .toList();
    }

    Path directory() {
        return store.labDirectory(name);
    }

    Path sharedDirectory() {
        return directory().resolve("shared");
    }

    NodeFiles files(String node) {
        return new NodeFiles(store.nodeDirectory(name, node));
    }

    LabDisks disks() {
        return new LabDisks(directory());
    }

    FaultMarkers faultMarkers(String node) {
        return new FaultMarkers(store.nodeDirectory(name, node));
    }

    NodeProcesses processes(String node) {
        return new NodeProcesses(LabPlan.namespace(name, node));
    }

    Optional<Long> jvmPid(String node) {
        var pid = files(node).jvmPid();
        return pid.isPresent() && processes(node).contains(pid.getAsLong())
                ? Optional.of(pid.getAsLong())
                : Optional.empty();
    }

    /** Returns the PID of the node's JVM if it is paused while the node as a whole is not. */
    Optional<Long> hungJvmPid(String node) {
        var stoppedPids =
                processes(node).listProcesses().stream()
                        .filter(NodeProcesses.ProcessInfo::isStopped)
                        .map(NodeProcesses.ProcessInfo::pid)
                        .toList();
        return stoppedPids.contains(files(node).supervisorPid().orElse(-1))
                ? Optional.empty()
                : jvmPid(node).filter(stoppedPids::contains);
    }

    /** The supervisor is the process that starts and restarts the node's JVM. */
    boolean isSupervisorRunning(String node) {
        var pid = files(node).supervisorPid();
        return pid.isPresent() && processes(node).contains(pid.getAsLong());
    }

    boolean isPoweredOn(String node) {
        return !files(node).isPoweredOff();
    }

    void requirePoweredOn(String node) {
        if (!isPoweredOn(state().node(node).name())) {
            throw new LabException(
                    node + " is off; run `belay lab start " + node + "` to power it on");
        }
    }

    /** Running nodes outrank this process, so launching many one by one would take minutes. */
    void launchTogether(List<String> nodes) {
        var state = state();
        nodes.stream()
                .map(node ->
                        CompletableFuture.runAsync(
                                () -> files(node).launch(state, state.node(node)),
                                Threads.daemon("launch-" + node)::start))
                .toList()
                .forEach(Await::result);
    }
}

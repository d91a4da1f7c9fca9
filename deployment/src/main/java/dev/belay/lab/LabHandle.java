package dev.belay.lab;

import dev.belay.lab.LabPlan.Role;
import java.net.URI;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/** Which lab is meant, and where its parts are: its file, its nodes' folders and processes. */
record LabHandle(LabStore store, String name, LabOptions.ProgressListener progress) {
    LabState state() {
        return store.read(name).orElseThrow(() -> store.notFound(name));
    }

    /** Names of all nodes, servers first. */
    List<String> nodes() {
        return state().nodes().stream().map(LabState.Node::name).toList();
    }

    List<String> servers() {
        return state().nodes().stream()
                .filter(node -> node.role() == Role.SERVER)
                .map(LabState.Node::name)
                .toList();
    }

    /** The APIs of all nodes that have power, and an uplink to be asked over. */
    List<URI> apis() {
        return state().nodes().stream()
                .filter(node -> isPoweredOn(node.name()))
                .filter(node -> faultMarkers(node.name()).faultOf(ComponentFault.Component.UPLINK).isEmpty())
                .map(LabState.Node::api)
                .toList();
    }

    Path directory() {
        return store.directory(name);
    }

    Path sharedDirectory() {
        return directory().resolve("shared");
    }

    NodeFiles files(String node) {
        return new NodeFiles(store.nodeDirectory(name, node));
    }

    /** The disks that the servers have for their VMs. */
    LabDisks disks() {
        return new LabDisks(directory());
    }

    FaultMarkers faultMarkers(String node) {
        return new FaultMarkers(store.nodeDirectory(name, node));
    }

    NodeProcesses processes(String node) {
        return new NodeProcesses(LabPlan.namespace(name, node));
    }

    /** The JVM's process id, if it is there. */
    Optional<Long> jvmPid(String node) {
        var pid = files(node).jvmPid();
        return pid.isPresent() && processes(node).contains(pid.getAsLong())
                ? Optional.of(pid.getAsLong())
                : Optional.empty();
    }

    boolean isSupervised(String node) {
        var pid = files(node).supervisorPid();
        return pid.isPresent() && processes(node).contains(pid.getAsLong());
    }

    /** Whether a node has power. After a power cut it has none. */
    boolean isPoweredOn(String node) {
        return !files(node).isOff();
    }

    /** Refuses a node that is off. */
    void requirePoweredOn(String node) {
        if (!isPoweredOn(state().node(node).name())) {
            throw new LabException(
                    node + " is off; run `belay lab start " + node + "` to power it on");
        }
    }
}

package dev.belay.chaos;

import dev.belay.lab.LabException;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import tools.jackson.databind.JsonNode;

/** A cluster into which a chaos run injects faults. */
interface TargetCluster extends AutoCloseable {
    /** An action that injects or undoes a fault. */
    interface Action {
        void run();
    }

    /** A VM that test clients connect to. */
    record Guest(String name, String address, GuestProtocol protocol) {
        /** Describes a VM that runs Belay's test guest image. */
        Guest(String name, String address) {
            this(name, address, TestGuestProtocol.INSTANCE);
        }
    }

    /**
     * Returns whether the cluster has real users. If so, the run stops as soon as the cluster fails
     * to recover from a fault.
     */
    default boolean hasRealUsers() {
        return false;
    }

    /** Returns the nodes that faults may target. The witness comes last. */
    List<String> nodes();

    List<String> servers();

    List<Guest> guests();

    /** Sends a GET request to the cluster's API. */
    Optional<JsonNode> get(String path);

    /**
     * Sends a POST request to the cluster's API.
     *
     * @throws LabException if the request is rejected or no node responds
     */
    JsonNode post(String path);

    Set<FaultKind> supportedFaults();

    /** Returns the file to which the nodes append their alerts, if they were set up to. */
    default Optional<Path> alertFile() {
        return Optional.empty();
    }

    /** Returns whether a supported fault can hit this VM. Each must apply to at least one VM. */
    default boolean appliesTo(FaultKind kind, String vm) {
        return true;
    }

    /**
     * Marks a node as the target of a fault until {@link #release} is called.
     *
     * @throws LabException if the node must not be disrupted, for example because it runs VMs that
     *     are not under test
     */
    default void reserve(String node) {}

    default void release(String node) {}

    /**
     * Injects a fault, and returns the action that undoes it. This method does not handle the fault
     * kinds that are operator requests, such as maintenance.
     *
     * @throws LabException if the fault cannot be injected now
     * @throws InjectionFailedException if the outcome is unknown
     */
    Action inject(FaultKind kind, String vm, String node);

    /**
     * Returns the snapshot, backup and resize actions. They consume a lot of storage, so only a lab
     * (a disposable cluster on this machine) supports them.
     */
    default Optional<DiskActions> diskActions(HistoryRecorder recorder) {
        return Optional.empty();
    }

    /** Evacuates the server, and returns the action that reactivates it. */
    default Action enterMaintenance(String server) {
        reserve(server);
        return InjectionFailedException.attemptWithUndo(
                () -> post("/api/v1/servers/" + server + "/maintenance"),
                () -> {
                    post("/api/v1/servers/" + server + "/activate");
                    release(server);
                });
    }

    /**
     * Takes a server out of service, which forces its VMs to boot from their disk copies on other
     * servers.
     *
     * @return the action that puts the server back into service
     * @throws LabException if this cluster does not support the operation
     */
    Action takeOutOfService(String server);

    void powerOnAllNodes();

    /** If there is a second site, replaces the VMs' disks with what their standbys hold. */
    default void passDisksThroughStandbys() {}

    /**
     * Returns the period after a fault in which the cluster may fence (power off) a server. The
     * chaos run powers such a server on again. A server fenced later stays off, so that the final
     * check reports it.
     */
    default Duration allowedFencingWindow() {
        return Duration.ZERO;
    }

    /**
     * Moves the calling thread into a server's network namespace. From there, the thread can reach
     * that server's VMs even during a partition.
     *
     * @return false if the namespace is currently unavailable
     */
    boolean tryEnterNetworkOf(String server);

    void saveLogs(Path directory) throws IOException;

    @Override
    void close();
}

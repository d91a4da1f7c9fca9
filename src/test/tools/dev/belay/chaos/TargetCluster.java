package dev.belay.chaos;

import com.fasterxml.jackson.databind.JsonNode;
import dev.belay.lab.LabException;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/** The cluster in which things fail, and what can be done to it there. */
interface TargetCluster extends AutoCloseable {
    /** What undoes a fault. */
    interface Action {
        void run();
    }

    /** A VM that clients talk to. */
    record Guest(String name, String address, GuestProtocol protocol) {
        /** A VM of the test guest. */
        Guest(String name, String address) {
            this(name, address, TestGuestProtocol.INSTANCE);
        }
    }

    /**
     * Whether others need this cluster. If so, faults end with the first from which it does not
     * recover.
     */
    default boolean hasRealUsers() {
        return false;
    }

    /** The nodes that things are done to, the witness last. */
    List<String> nodes();

    List<String> servers();

    List<Guest> guests();

    Optional<JsonNode> get(String path);

    /**
     * @throws LabException if the order is refused, or nobody takes it
     */
    JsonNode post(String path);

    /** The kinds of faults that can be made here. */
    Set<FaultKind> supportedFaults();

    /**
     * Reserves a node before anything is done to it, until {@link #release}.
     *
     * @throws LabException if the node must be spared, for what else runs there, say
     */
    default void reserve(String node) {}

    default void release(String node) {}

    /**
     * Makes any fault but an operator's orders.
     *
     * @throws LabException if that cannot be done now
     * @throws InjectionFailedException if nobody knows whether it was
     */
    Action inject(FaultKind kind, String vm, String node);

    /** Only a lab offers these, because they fill its storage. */
    default Optional<DiskActions> diskActions(HistoryRecorder recorder) {
        return Optional.empty();
    }

    /** Has an operator empty the server. */
    default Action enterMaintenance(String server) {
        reserve(server);
        return InjectionFailedException.attempt(
                () -> post("/api/v1/servers/" + server + "/maintenance"),
                () -> {
                    post("/api/v1/servers/" + server + "/activate");
                    release(server);
                });
    }

    /**
     * Takes all VMs away from a server until that is mended, so that each boots from its other
     * copy.
     *
     * @throws LabException if that cannot be done here
     */
    Action takeOutOfService(String server);

    /** Gives every node its power back, whatever happened to it. */
    void startAll();

    /**
     * For so long after a fault is over, a fence agent may still switch a server off for it. Such a
     * server gets its power back; one that goes off later stays off, for the judge to see.
     */
    default Duration lateFencingWindow() {
        return Duration.ZERO;
    }

    /**
     * Moves the calling thread into a server's own network, where a copy that is cut off from all
     * others still answers.
     *
     * @return false if there is no such place now
     */
    boolean enterNetworkOf(String server);

    void saveLogs(Path directory) throws IOException;

    @Override
    void close();
}

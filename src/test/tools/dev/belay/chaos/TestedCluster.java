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
interface TestedCluster extends AutoCloseable {
    /** What undoes a fault. */
    interface Mending {
        void mend();
    }

    /** A VM that clients talk to. */
    record Guest(String name, String address, Language language) {
        /** A VM of the test guest. */
        Guest(String name, String address) {
            this(name, address, PlainLines.OF_THE_TEST_GUEST);
        }
    }

    /**
     * Whether others need this cluster. If so, faults end with the first from which it does not
     * recover.
     */
    default boolean isInUse() {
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
    Set<FaultKind> faults();

    /**
     * Reserves a node before anything is done to it, until {@link #giveBack}.
     *
     * @throws LabException if the node must be spared, for what else runs there, say
     */
    default void take(String node) {}

    default void giveBack(String node) {}

    /**
     * Makes any fault but an operator's orders.
     *
     * @throws LabException if that cannot be done now
     * @throws NotDone if nobody knows whether it was
     */
    Mending fail(FaultKind kind, String vm, String node);

    /** Only a lab offers these, because they fill its storage. */
    default Optional<DiskActions> diskActions(Recorder recorder) {
        return Optional.empty();
    }

    /** Has an operator empty the server. */
    default Mending maintain(String server) {
        take(server);
        return NotDone.attempt(
                () -> post("/api/v1/servers/" + server + "/maintenance"),
                () -> {
                    post("/api/v1/servers/" + server + "/activate");
                    giveBack(server);
                });
    }

    /**
     * Takes all VMs away from a server until that is mended, so that each boots from its other
     * copy.
     *
     * @throws LabException if that cannot be done here
     */
    Mending vacate(String server);

    /** Gives every node its power back, whatever happened to it. */
    void startAll();

    /**
     * For so long after a fault is over, a fence agent may still switch a server off for it. Such a
     * server gets its power back; one that goes off later stays off, for the judge to see.
     */
    default Duration lateFencing() {
        return Duration.ZERO;
    }

    /**
     * Moves the calling thread into a server's own network, where a copy that is cut off from all
     * others still answers.
     *
     * @return false if there is no such place now
     */
    boolean enter(String server);

    void keepLogs(Path folder) throws IOException;

    @Override
    void close();
}

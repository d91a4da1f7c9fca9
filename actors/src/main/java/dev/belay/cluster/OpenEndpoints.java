package dev.belay.cluster;

import dev.belay.model.ServerName;
import dev.belay.os.PeriodicTask;
import java.io.IOException;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Which nodes' APIs answer anybody who reaches them, as each says of itself over its {@link
 * Lifeline}. For people: nothing is decided by it.
 */
public final class OpenEndpoints {
    private final NodeDirectory directory;
    private final int port;
    private final Map<ServerName, Boolean> open = new ConcurrentHashMap<>();

    /**
     * @param port that of the other nodes' lifelines
     * @param own whether this node's API answers anybody
     */
    public OpenEndpoints(NodeDirectory directory, int port, boolean own) {
        this.directory = directory;
        this.port = port;
        open.put(directory.self(), own);
    }

    public void ownIs(boolean isOpen) {
        open.put(directory.self(), isOpen);
    }

    /** Returns the task that polls the other nodes. */
    public PeriodicTask task() {
        return AskingOthers.task("open-endpoints", directory, this::ask);
    }

    /**
     * Whether that node's API answers anybody; empty: the node does not answer, or is too old to
     * know.
     */
    public Optional<Boolean> isOpen(ServerName node) {
        return Optional.ofNullable(open.get(node));
    }

    void ask(NodeDirectory.Node other) {
        try {
            switch (AskingOthers.answer(other, port, Lifeline.ASK_ENDPOINT)) {
                case Lifeline.OPEN -> open.put(other.name(), true);
                case Lifeline.GUARDED -> open.put(other.name(), false);
                case String _ -> open.remove(other.name());
            }
        } catch (IOException _) {
            open.remove(other.name());
        }
    }
}

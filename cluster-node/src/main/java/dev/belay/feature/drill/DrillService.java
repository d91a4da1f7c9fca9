package dev.belay.feature.drill;

import dev.belay.decision.drill.Drill;
import dev.belay.entity.Reply;
import dev.belay.model.ServerName;
import java.util.Optional;
import java.util.concurrent.CompletionStage;

/** Starts and monitors drills, which test failover by temporarily isolating a server. */
public interface DrillService {
    /**
     * Isolates a server from all other nodes for a limited time. The request is refused if the
     * isolation would leave a VM down.
     *
     * @param allowPowerOff whether the cluster may power off the isolated server through its fence
     *     agent
     */
    CompletionStage<Reply<Drill>> beginDrill(ServerName server, boolean allowPowerOff);

    /**
     * Returns the most recent drill on the server. Only drills started by this process are
     * considered.
     */
    Optional<Drill> lastDrill(ServerName server);
}

package dev.belay.feature.drill;

import dev.belay.decision.drill.Drill;
import dev.belay.entity.Reply;
import dev.belay.model.ServerName;
import java.util.Optional;
import java.util.concurrent.CompletionStage;

/** The drills that this node starts and monitors. */
public interface DrillService {
    /**
     * Cuts a server off from all other nodes for a while, if no VM would stay down.
     *
     * @param allowPowerOff whether its fence agent may switch it off for real
     */
    CompletionStage<Reply<Drill>> beginDrill(ServerName server, boolean allowPowerOff);

    /** Returns the server's last drill that this node process has started. */
    Optional<Drill> lastDrill(ServerName server);
}

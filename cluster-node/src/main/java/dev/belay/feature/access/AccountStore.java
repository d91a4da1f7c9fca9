package dev.belay.feature.access;

import dev.belay.decision.access.AccessInput;
import dev.belay.decision.access.Accounts;
import dev.belay.decision.access.AuditRecord;
import dev.belay.entity.Reply;
import java.util.concurrent.CompletionStage;

/** Reads and changes the cluster's users and tokens. Reads return this node's local view. */
public interface AccountStore {
    Accounts accounts();

    TokenSessions tokenSessions();

    /**
     * Returns whether this node has loaded the accounts. Until then, the cluster may wrongly appear
     * to need no authentication.
     */
    boolean isLoaded();

    /**
     * Returns whether this node's accounts and logouts may be old, so that none may be trusted yet.
     */
    boolean isCatchingUp();

    /**
     * Changes the accounts. After a successful reply, {@link #accounts} reflects the change, unless
     * this node lags behind the cluster log or was cut off in the meantime.
     */
    CompletionStage<Reply<Accounts>> request(AccessInput request, AuditRecord audit);
}

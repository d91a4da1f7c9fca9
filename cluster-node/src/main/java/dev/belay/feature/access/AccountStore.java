package dev.belay.feature.access;

import dev.belay.decision.access.AccessInput;
import dev.belay.decision.access.Accounts;
import dev.belay.decision.access.RequestAudited;
import dev.belay.entity.Reply;
import java.util.concurrent.CompletionStage;

/** The users and tokens, as this node knows them. */
public interface AccountStore {
    Accounts accounts();

    TokenSessions tokenSessions();

    /**
     * Whether this node has read the accounts. Until then it may take a cluster for an open one.
     */
    boolean isLoaded();

    /** Changes the accounts. Once the change is confirmed, {@link #accounts} has it. */
    CompletionStage<Reply<Accounts>> request(AccessInput request, RequestAudited audit);
}

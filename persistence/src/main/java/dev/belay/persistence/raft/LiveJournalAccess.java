package dev.belay.persistence.raft;

import dev.belay.os.Await;
import dev.belay.persistence.raft.codec.Command;
import dev.belay.persistence.raft.codec.Query;
import dev.belay.persistence.raft.codec.QueryCodec;
import dev.belay.persistence.raft.history.JournalAccess;
import dev.belay.persistence.raft.history.JournalCopy;
import dev.belay.persistence.raft.store.ArchiveDirectory;
import dev.belay.persistence.raft.store.DamageNotice;
import dev.belay.persistence.raft.store.JournalReply;
import dev.belay.persistence.raft.store.ReplyCodec;
import dev.belay.persistence.raft.voter.JournalClient;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;

/** A running node's {@link JournalAccess}. */
record LiveJournalAccess(
        RaftJournal journal,
        JournalClient client,
        Optional<ArchiveDirectory> archive,
        DamageNotice damageNotice)
        implements JournalAccess {
    private static final Duration PEER_TIMEOUT = Duration.ofSeconds(2);

    @Override
    public JournalReply query(Query query) {
        return Await.result(journal.readOwnCopy(query));
    }

    @Override
    public void submit(Command command) {
        Await.result(journal.submitExpectingDone(command));
    }

    @Override
    public List<JournalCopy> otherCopies() {
        return client.otherVoters().stream()
                .<JournalCopy>map(voter ->
                        query ->
                                ReplyCodec.decode(
                                        Await.result(
                                                client.queryLocalCopy(
                                                                voter, QueryCodec.encode(query))
                                                        .orTimeout(
                                                                PEER_TIMEOUT.toMillis(),
                                                                TimeUnit.MILLISECONDS))))
                .toList();
    }
}

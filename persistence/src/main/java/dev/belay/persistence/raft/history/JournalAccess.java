package dev.belay.persistence.raft.history;

import dev.belay.persistence.raft.codec.Command;
import dev.belay.persistence.raft.store.ArchiveDirectory;
import dev.belay.persistence.raft.store.DamageNotice;
import java.util.List;
import java.util.Optional;

/** This node's copy of the journal, whether the node is running or not. All methods block. */
public interface JournalAccess extends JournalCopy {
    /** Throws unless the command has taken effect. */
    void submit(Command command);

    List<JournalCopy> otherCopies();

    /** Returns empty on a node that does not vote. */
    Optional<ArchiveDirectory> archive();

    DamageNotice damageNotice();
}

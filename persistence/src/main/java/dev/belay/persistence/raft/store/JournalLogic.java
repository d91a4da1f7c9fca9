package dev.belay.persistence.raft.store;

import dev.belay.persistence.raft.codec.Command;
import dev.belay.persistence.raft.codec.CommandCodec;
import dev.belay.persistence.raft.codec.Query;
import dev.belay.persistence.raft.codec.QueryCodec;
import dev.belay.persistence.raft.codec.WireReader.MalformedException;
import java.util.Collection;
import java.util.function.Function;

/**
 * Applies commands to a {@link JournalStore} and evaluates queries against it. The logic is
 * deterministic, with no clocks or randomness, so all voters reach the same state.
 */
public final class JournalLogic {
    private static final String SCRUBBED_TO_KEY = "scrubbed-to";

    private final JournalStore store;
    private final EventTable events;
    private final SnapshotTable snapshots;
    private final ServerTable servers;
    private final FormationTable clusterFormation;
    private final VoterTable voterTable;
    private final RequestTable requests;
    private final VersionTable versionTable;

    /**
     * Creates the logic for a store.
     *
     * @param configuredVoters the voter names to use until {@link #setVoters} has stored a list of
     *     voters
     */
    public JournalLogic(JournalStore store, Collection<String> configuredVoters) {
        this.store = store;
        events = new EventTable(store);
        snapshots = new SnapshotTable(store);
        servers = new ServerTable(store);
        voterTable = new VoterTable(store);
        clusterFormation =
                new FormationTable(
                        store,
                        () ->
                                voterTable
                                        .voters()
                                        .<Collection<String>>map(raftIds ->
                                                raftIds.stream().map(VoterIds::nodeName).toList())
                                        .orElse(configuredVoters));
        requests = new RequestTable(store);
        versionTable = new VersionTable(store);
    }

    /**
     * Applies the entry at the given Raft index, and returns the encoded reply.
     *
     * @throws UnknownCommandException if this build cannot decode the command; the store is then
     *     unchanged
     */
    public byte[] apply(long index, byte[] command) {
        CommandCodec.Request request;
        try {
            request = CommandCodec.decode(command);
        } catch (MalformedException e) {
            throw new UnknownCommandException(String.valueOf(e.getMessage()));
        }
        var cachedReply = requests.findReply(request.id());
        if (cachedReply.isPresent()) {
            return cachedReply.get();
        }
        var reply = ReplyCodec.encode(apply(request.command()));
        requests.put(index, request.id(), reply);
        return reply;
    }

    private JournalReply apply(Command command) {
        return switch (command) {
            case Command.Append append -> append(append);
            case Command.DeleteTo(var persistenceId, var sequenceNr) -> {
                events.deleteTo(persistenceId, sequenceNr);
                yield new JournalReply.Done();
            }
            case Command.Trim(var offset) -> events.trim(offset, snapshots);
            case Command.Scrub _ -> {
                store.setCounter(SCRUBBED_TO_KEY, events.trimmedTo());
                yield new JournalReply.Done();
            }
            case Command.SaveSnapshot save -> snapshots.save(save);
            case Command.DeleteSnapshots delete -> {
                snapshots.delete(delete);
                yield new JournalReply.Done();
            }
            case Command.RecordBoot(var node, var runId) -> {
                clusterFormation.recordBoot(node, runId);
                yield new JournalReply.Done();
            }
            case Command.FoundCluster(var node, var runId, var requireAllVoters) ->
                    clusterFormation.requestFounding(node, runId, requireAllVoters);
            case Command.RecordJoin(var node, var runId) -> {
                clusterFormation.recordJoin(node, runId);
                yield new JournalReply.Done();
            }
            case Command.RegisterVoter(var voter) -> {
                voterTable.register(voter);
                yield new JournalReply.Done();
            }
            case Command.ReadmitVoter(var voter) -> {
                voterTable.readmit(voter);
                yield new JournalReply.Done();
            }
            case Command.UpgradeVersion(var version) -> versionTable.upgrade(version);
        };
    }

    /** Appends the events if their guards (conditions on the state of servers) hold. */
    private JournalReply append(Command.Append append) {
        var rejection = events.findRejection(append);
        if (rejection.isPresent()) {
            return rejection.get();
        }
        return switch (servers.checkGuards(append.guards())) {
            case ServerTable.Outcome.Refused(var reason) -> new JournalReply.GuardRefused(reason);
            case ServerTable.Outcome.Accepted accepted -> {
                servers.storeChanges(accepted);
                events.append(append);
                yield new JournalReply.Done();
            }
        };
    }

    /**
     * Records the voters that are listed in a Raft configuration entry. Used only with dynamic
     * membership.
     */
    public void setVoters(Collection<String> raftIds) {
        voterTable.setVoters(raftIds);
    }

    /** Answers an encoded query. */
    public static byte[] answer(byte[] bytes, Function<Query, JournalReply> source) {
        JournalReply reply;
        try {
            reply = source.apply(QueryCodec.decode(bytes));
        } catch (MalformedException e) {
            reply = new JournalReply.Malformed(String.valueOf(e.getMessage()));
        }
        return ReplyCodec.encode(reply);
    }

    public JournalReply query(Query query) {
        return switch (query) {
            case Query.Events read when events.isTrimmed(read.persistenceId(), read.from()) ->
                    new JournalReply.Trimmed(events.trimmedTo());
            case Query.History history when Math.max(1, history.from()) <= events.trimmedTo() ->
                    new JournalReply.Trimmed(events.trimmedTo());
            case Query.Extent() -> extent();
            case Query.Entities(var prefix) ->
                    new JournalReply.Entities(events.persistenceIds(prefix));
            case Query.Archive _ -> new JournalReply.Malformed("The store has no archive");
            case Query.Events read -> new JournalReply.Events(events.read(read));
            case Query.HighestSequenceNr(var persistenceId) ->
                    new JournalReply.HighestSequenceNr(events.highestSequenceNr(persistenceId));
            case Query.LoadSnapshot load -> snapshots.load(load);
            case Query.RenewLease(var server, var incarnation) ->
                    new JournalReply.Lease(servers.leaseVerdict(server, incarnation));
            case Query.History history -> new JournalReply.History(events.readHistory(history));
            case Query.VoterRegistration(var voter) ->
                    new JournalReply.VoterRegistration(voterTable.registration(voter));
            case Query.Status() ->
                    new JournalReply.Status(
                            events.newestOffset(),
                            clusterFormation.generation(),
                            versionTable.version());
        };
    }

    public JournalReply.Extent extent() {
        return new JournalReply.Extent(
                events.trimmedTo(), store.counter(SCRUBBED_TO_KEY), events.newestOffset());
    }

    public long newestOffset() {
        return events.newestOffset();
    }

    public int clusterVersion() {
        return versionTable.version();
    }

    /** Returns a counter that increases whenever a new Pekko cluster is formed. */
    public long generation() {
        return clusterFormation.generation();
    }
}

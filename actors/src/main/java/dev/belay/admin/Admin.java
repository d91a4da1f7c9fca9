package dev.belay.admin;

import dev.belay.cluster.DurationTally;
import dev.belay.cluster.JournalFeed;
import dev.belay.cluster.NodeReport;
import dev.belay.decision.Decision.Reason;
import dev.belay.decision.VmInput;
import dev.belay.decision.access.AccessInput;
import dev.belay.decision.access.Accounts;
import dev.belay.decision.access.Asked;
import dev.belay.decision.backup.BackupOrder;
import dev.belay.decision.backup.BackupPlanInput;
import dev.belay.decision.backup.BackupPlans;
import dev.belay.decision.cluster.ClusterInput;
import dev.belay.decision.cluster.ClusterState;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.cluster.Outlook;
import dev.belay.decision.drill.Drill;
import dev.belay.decision.drill.plan.DrillPlan;
import dev.belay.decision.drill.plan.DrillPlanInput;
import dev.belay.decision.encryption.Encryption;
import dev.belay.decision.encryption.EncryptionInput;
import dev.belay.decision.image.ImageInput;
import dev.belay.decision.image.Images;
import dev.belay.decision.membership.MemberList;
import dev.belay.decision.membership.MembershipInput;
import dev.belay.decision.server.ServerInput;
import dev.belay.decision.server.ServerState;
import dev.belay.decision.status.Concern;
import dev.belay.decision.vm.state.VmState;
import dev.belay.feature.alert.Delivery;
import dev.belay.feature.upgrade.Versions;
import dev.belay.model.BackupOptions;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import dev.belay.replica.DiskFile;
import dev.belay.replica.Fitness;
import dev.belay.replica.GuestDoor;
import dev.belay.replica.LockstepFigures;
import dev.belay.server.GuestStreams;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletionStage;

/**
 * What the HTTP endpoint asks for all that it does. Every node has one, and each answers for any
 * VM.
 */
public interface Admin {
    /**
     * How a request ended, and what holds now. If the stage fails instead, the outcome is unknown:
     * look before you repeat the request.
     */
    sealed interface Outcome<S> {
        record Done<S>(S state) implements Outcome<S> {}

        record Refused<S>(Reason reason, String message) implements Outcome<S> {}
    }

    /**
     * One node as this node sees it.
     *
     * @param role {@code server} or {@code witness}
     * @param state {@code up}, {@code quarantined}, {@code unreachable}, {@code frozen}, {@code
     *     out-of-reach}, {@code fencing}, {@code fenced}, {@code absent} (configured, never joined)
     * @param server what the journal knows; empty for a witness and for a server that was never
     *     admitted
     * @param clockAhead how far its clock is ahead of the clock of the node that answers; negative:
     *     behind. Empty: hardly at all, or not known
     * @param openToAll whether its API answers anybody who reaches it, without a token; empty: not
     *     known
     * @param cutOffFrom nodes that it does not hear, or that do not hear it, though others hear
     *     both
     * @param fenceAgentTrouble why its fence agent would fail if the node that answers called it
     *     now; empty: it has none, or it works as far as that is known
     */
    record NodeInfo(
            ServerName name,
            String role,
            String address,
            String api,
            boolean voter,
            boolean reachable,
            String state,
            Optional<ServerState> server,
            List<VmName> vms,
            Optional<Duration> clockAhead,
            Optional<Boolean> openToAll,
            List<ServerName> cutOffFrom,
            Optional<String> fenceAgentTrouble) {
        /** The same node, as if only these ran there. */
        public NodeInfo withVms(List<VmName> some) {
            return new NodeInfo(
                    name,
                    role,
                    address,
                    api,
                    voter,
                    reachable,
                    state,
                    server,
                    some,
                    clockAhead,
                    openToAll,
                    cutOffFrom,
                    fenceAgentTrouble);
        }
    }

    /**
     * Whether this node can do its work.
     *
     * @param ready whether it has joined the cluster, its journal answers and, if it is a server,
     *     it is admitted; otherwise {@code why} says what is missing
     */
    record Readiness(boolean ready, String why, ServerName node, Optional<String> journalLeader) {}

    /** Carries a user's request to the VM's entity. */
    CompletionStage<Outcome<VmState>> request(VmName vm, VmInput.Request request, Asked by);

    /** Carries an operator's request to the server's entity. */
    CompletionStage<Outcome<NodeInfo>> request(
            ServerName server, ServerInput.Request request, Asked by);

    /**
     * Lets a node that lost its copy of the journal begin a new one. Until it has what the others
     * have, the journal does without it.
     */
    CompletionStage<Outcome<NodeInfo>> readmit(ServerName node);

    /** Carries an operator's request to the cluster's entity. */
    CompletionStage<Outcome<ClusterState>> request(ClusterInput.Request request, Asked by);

    /** Which versions the cluster and its nodes have, as this node sees them. */
    Versions versions();

    /** Gives the cluster its next version now: from then on no node goes back to the last one. */
    CompletionStage<Outcome<Versions>> finishUpdate();

    /**
     * Carries a request to the list of the cluster's nodes.
     *
     * @param by empty: a machine that wants to join, whose token says who let it
     */
    CompletionStage<Outcome<MemberList>> request(MembershipInput request, Optional<Asked> by);

    /** Carries a request to the list of accounts. This node knows the outcome when it is told. */
    CompletionStage<Outcome<Accounts>> request(AccessInput request, Asked by);

    /** Tells who may ask, from this node's copy of the journal. */
    Accounts accounts();

    /** Whether this node has read who may ask. Until then it may take a cluster for an open one. */
    boolean knowsAccounts();

    /**
     * Lets nodes speak encrypted to each other, or no longer.
     *
     * @param by empty: a machine that wants to join, and tells its key
     */
    CompletionStage<Outcome<Encryption>> request(EncryptionInput request, Optional<Asked> by);

    /** Whether nodes speak encrypted, from this node's copy of the journal. */
    Encryption encryption();

    /** Carries a request to the list of images. */
    CompletionStage<Outcome<Images>> request(ImageInput request, Asked by);

    /** The images of the cluster, from this node's copy of the journal. */
    Images images();

    /**
     * Begins to make an image of the cluster from a file of the server that answers. The stream
     * tells how far it is; who stops reading breaks it off.
     *
     * @param file an absolute path
     */
    CompletionStage<Outcome<GuestStreams>> addImage(String name, String file, Asked by);

    /**
     * What each server that answers lacks of the images, as in {@link
     * dev.belay.server.ServerDesk.ImagesListed}.
     */
    CompletionStage<Map<ServerName, Map<String, String>>> imageCopies();

    /** Why a node cannot leave the cluster yet, and what to do; empty: it can. */
    Optional<String> staysFor(ServerName node);

    /** The cluster's state, from this node's copy of the journal. */
    ClusterState cluster();

    /** What each server that answers has against this spec. Empty map: no server answers. */
    CompletionStage<Map<ServerName, Fitness>> check(VmSpec spec);

    /** The files of mirrored disks on each server that answers. */
    CompletionStage<Map<ServerName, List<DiskFile>>> diskFiles();

    /**
     * Removes a disk file that no VM needs. Returns why that was refused; empty: the file is gone.
     */
    CompletionStage<Optional<String>> remove(ServerName server, DiskFile file);

    /**
     * A VM's state as its entity tells it or, if that does not answer in time, as this node's copy
     * of the journal has it.
     *
     * @param current whether the entity answered and the journal has a leader. Otherwise other
     *     nodes may have decided more since: this one may be cut off from them
     */
    record Shown(VmState state, boolean current) {}

    CompletionStage<Shown> show(VmName vm);

    /**
     * What a guest wrote last to its console.
     *
     * @param server the one that has this text
     */
    record Console(ServerName server, String text) {}

    /**
     * Reads the console from the server that runs the VM, or else from the last that did; empty: no
     * server has any of it.
     */
    CompletionStage<Optional<Console>> console(VmState.Present vm);

    /**
     * Opens a door of the VM's guest, on whichever server runs it. Whoever closes one of the two
     * streams closes both.
     */
    CompletionStage<Outcome<GuestStreams>> open(VmState.Present vm, GuestDoor door);

    /**
     * Begins a backup of the VM's mirrored disks: of the second copy if there is one, so that the
     * guest shares its disk with nobody. The stream tells how far it is; who stops reading breaks
     * it off.
     */
    CompletionStage<Outcome<GuestStreams>> backUp(
            VmState.Present vm, BackupOrder order, BackupOptions options);

    /**
     * Plans backups that Belay makes by itself, or tells of one.
     *
     * @param by who asked for it; empty: this node tells of a backup
     */
    CompletionStage<Outcome<BackupPlans>> request(BackupPlanInput request, Optional<Asked> by);

    /** Which backups Belay makes by itself, and how the last ones went. */
    BackupPlans backupPlans();

    /** Returns what a node last reported about itself. */
    Optional<NodeReport> report(ServerName node);

    /** Returns the tokens that expire soon or have expired. */
    List<Concern> expiringTokens();

    /** Sends a test to all whom this node alerts. An empty list: there is nobody. */
    CompletionStage<List<Delivery>> testAlerts();

    /**
     * Cuts a server off from all other nodes for a while, if no VM would stay down.
     *
     * @param mayBeOff whether its fence agent may switch it off for real
     */
    CompletionStage<Outcome<Drill>> beginDrill(ServerName server, boolean mayBeOff);

    /**
     * Plans drills that Belay begins by itself, or tells of one.
     *
     * @param by empty: a node tells of a drill
     */
    CompletionStage<Outcome<DrillPlan>> request(DrillPlanInput request, Optional<Asked> by);

    /** Which drills Belay begins by itself, and how the last ones went. */
    DrillPlan drillPlan();

    /** The last drill of a server that this node has begun since its start, or begins now. */
    Optional<Drill> lastDrill(ServerName server);

    /** Returns the servers whose drill this node began and still watches. */
    List<ServerName> drillsInProgress();

    /**
     * What servers expect of those of these VMs that are being started or copied. Servers that do
     * not answer soon are left out.
     */
    CompletionStage<Outlook> outlook(Collection<VmState.Present> vms);

    /**
     * What lockstep costs the VM, from the server on which it runs first; empty when it is not in
     * lockstep or that server does not answer soon.
     */
    CompletionStage<Optional<LockstepFigures>> lockstep(VmState.Present vm);

    /**
     * The time that the clock of a VM in lockstep has lost because its guest agent does not set it;
     * empty when the agent does, or when that is not known soon.
     */
    CompletionStage<Optional<Duration>> clockLag(VmState.Present vm);

    /** What lockstep costs each VM whose primary runs on this node. */
    List<LockstepFigures> lockstepHere();

    /** How long renewals of this server's lease took; empty: it is a witness. */
    Optional<DurationTally.Counted> leaseRenewals();

    /** How long it took until a majority had stored what this node decided. */
    DurationTally.Counted journalAppends();

    /**
     * Whether this node's copy of the journal follows the others', as far as it knows. Otherwise
     * all that comes from it may be old.
     */
    boolean isCurrent();

    /** Grows with every change of what this node knows of VMs and servers. */
    long changes();

    /** All VMs from this node's copy of the journal, by name. */
    List<VmState.Present> vms();

    List<NodeInfo> nodes();

    ClusterView view();

    JournalFeed feed();

    Readiness readiness();

    /** Returns the ID in this cluster's backups; empty before its first VM. */
    Optional<String> clusterId();
}

package dev.belay.node;

import dev.belay.admin.ClusterReader;
import dev.belay.admin.NodeInfo;
import dev.belay.admin.Readiness;
import dev.belay.cluster.ClusterModel;
import dev.belay.cluster.NodeDirectory;
import dev.belay.cluster.NodeDirectory.Node;
import dev.belay.cluster.lease.LeaseRenewer;
import dev.belay.cluster.liveness.ApiExposureTracker;
import dev.belay.cluster.liveness.NodeReport;
import dev.belay.cluster.liveness.PeerClockMonitor;
import dev.belay.cluster.liveness.RunningReplicaCheck;
import dev.belay.cluster.version.ClusterFeature;
import dev.belay.cluster.version.NodeVersions;
import dev.belay.config.NodeSettings;
import dev.belay.decision.Singleton;
import dev.belay.decision.cluster.ClusterState;
import dev.belay.decision.cluster.ClusterStateMachine;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.cluster.QuorumStatus;
import dev.belay.decision.server.ServerState;
import dev.belay.decision.status.Concern;
import dev.belay.decision.vm.state.OutdatedCopies;
import dev.belay.decision.vm.state.ReplicaIds;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState;
import dev.belay.feature.StatusSources;
import dev.belay.feature.upgrade.LowestVersionGate;
import dev.belay.fencing.FenceAgentMonitor;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.spec.DiskSpec;
import dev.belay.persistence.kryo.KryoSerializer;
import dev.belay.persistence.raft.RaftJournal;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;

/**
 * Answers queries about the cluster's state, using this node's read model and the reports of other
 * nodes.
 */
record ClusterStatusReader(
        NodeSettings settings,
        ClusterModel model,
        RaftJournal journal,
        StartupProgress startup,
        LowestVersionGate versionGate,
        Optional<LeaseRenewer> leaseRenewer,
        NodeVersions versions,
        PeerClockMonitor peerClocks,
        ApiExposureTracker apiExposure,
        RunningReplicaCheck replicaCheck,
        FenceAgentMonitor fenceAgentMonitor,
        StatusSources statusSources)
        implements ClusterReader {
    @Override
    public <S> S state(Singleton<?, ?, S> singleton) {
        return model.state(singleton);
    }

    @Override
    public Optional<NodeReport> latestReportOf(ServerName node) {
        return statusSources.reportOf(node);
    }

    @Override
    public OutdatedCopies outdatedCopies(VmName vm) {
        return model.outdatedCopies(vm);
    }

    @Override
    public Map<VmName, VmState> statesByName() {
        return model.statesByName();
    }

    @Override
    public Map<VmName, VmEvent.VmRenamed> unfinishedRenames() {
        return model.renames().byOldName();
    }

    @Override
    public List<DiskSpec> replacedDisks(VmName vm) {
        return model.backupHistory().replacedDisks(vm);
    }

    @Override
    public Optional<Vm> vmBeforeRevert(VmName vm) {
        return model.backupHistory().vmBeforeRevert(vm);
    }

    @Override
    public List<Concern> localNotices() {
        return statusSources.concerns();
    }

    @Override
    public boolean supports(ClusterFeature feature) {
        return feature.isAvailableAt(versions.clusterVersion());
    }

    @Override
    public Optional<String> unsupportedReason(Object value) {
        return versions.featureUnavailableReason(
                KryoSerializer.codec(versions.system()).requiredVersion(value));
    }

    @Override
    public Optional<Concern> exclusion() {
        return versionGate.obstacle();
    }

    @Override
    public long changeCount() {
        return model.changeCount() + replicaCheck.changeCount();
    }

    @Override
    public List<VmState.Present> vms() {
        return List.copyOf(model.vms().values());
    }

    @Override
    public List<NodeInfo> nodes() {
        return settings.nodeDirectory().nodes().stream()
                .map(node -> nodeInfo(node, model.server(node.name())))
                .toList();
    }

    @Override
    public List<NodeInfo> awaitedFormerServers() {
        return model.activeVms().values().stream()
                .flatMap(ReplicaIds::awaitedServers)
                .distinct()
                .filter(name -> settings.nodeDirectory().node(name).isEmpty())
                .map(name -> nodeInfo(nodeOrFormerServer(name), model.server(name)))
                .toList();
    }

    Node nodeOrFormerServer(ServerName name) {
        return settings.nodeDirectory()
                .node(name)
                .orElse(new Node(name, NodeDirectory.Role.SERVER, "", 0, false, ""));
    }

    /**
     * Describes a node. The status "out-of-reach" means that the node is unreachable, but that
     * fencing it would recover no VM. The status "frozen" means that fencing is suspended.
     */
    NodeInfo nodeInfo(Node node, Optional<ServerState> state) {
        boolean isReachable = isReachable(node);
        return new NodeInfo(
                node.name(),
                node.role().name().toLowerCase(Locale.ROOT),
                node.address(),
                node.api(),
                node.voter(),
                isReachable,
                model.isFencingFutile(node.name()) && !isReachable
                        ? "out-of-reach"
                        : statusLabel(state, isReachable),
                state,
                model.activeVms().values().stream()
                        .filter(vm ->
                                ReplicaIds.current(vm)
                                        .filter(replicaId -> replicaId.server().equals(node.name()))
                                        .isPresent())
                        .map(vm -> vm.name())
                        .toList(),
                peerClocks.clockSkew(node.name()),
                apiExposure.isApiOpen(node.name()),
                model.peersCutOffFrom(node.name()),
                fenceAgentMonitor.lastError(node.name()));
    }

    boolean isReachable(ServerName name) {
        return name.equals(settings.nodeDirectory().self()) || model.isReachable(name);
    }

    private boolean isReachable(Node node) {
        return isReachable(node.name());
    }

    private static String statusLabel(Optional<ServerState> state, boolean isReachable) {
        return switch (state.orElse(new ServerState.Unknown())) {
            case ServerState.Fencing _ -> "fencing";
            case ServerState.Fenced _ -> "fenced";
            case ServerState.Live live when isReachable && live.maintenance().isPresent() ->
                    "maintenance";
            case ServerState.Live live when isReachable ->
                    live.failures().quarantined() ? "quarantined" : "up";
            case ServerState.Live live ->
                    live.fencingSuspension().isPresent() ? "frozen" : "unreachable";
            case ServerState.Suspect _ -> "unreachable";
            case ServerState.Unknown _ -> isReachable ? "up" : "absent";
        };
    }

    @Override
    public boolean isCaughtUp() {
        return journal.isCurrent() && startup.isCaughtUp();
    }

    @Override
    public ClusterView view() {
        return model.displayView()
                .withQuorum(quorumStatus())
                .withUnconfirmedReplicas(replicaCheck.unconfirmedReplicas());
    }

    private QuorumStatus quorumStatus() {
        var voters = settings.nodeDirectory().nodes().stream().filter(Node::voter).toList();
        return new QuorumStatus(
                voters.stream().map(Node::name).toList(),
                voters.stream().filter(node -> !isReachable(node)).map(Node::name).toList());
    }

    @Override
    public ClusterState cluster() {
        return model.cluster();
    }

    @Override
    public Readiness readiness() {
        return new Readiness(
                notReadyReason().isEmpty(),
                notReadyReason().orElse("ready"),
                settings.nodeDirectory().self(),
                journal.leader());
    }

    private Optional<String> notReadyReason() {
        var journalProblem = journal.voterProblem();
        if (journalProblem.isPresent()) {
            return journalProblem;
        }
        if (journal.leader().isEmpty()) {
            return Optional.of(
                    "no quorum: a majority of the voting nodes must be up and connected");
        }
        var startupReason =
                exclusion().map(_ -> "the cluster version is too old").or(startup::notReadyReason);
        if (startupReason.isPresent()) {
            return startupReason;
        }
        var leaseTermsMismatch =
                model.cluster()
                        .leaseTerms()
                        .flatMap(clusterTerms ->
                                ClusterStateMachine.leaseTermsMismatch(
                                        clusterTerms, settings.leaseTerms()));
        if (leaseTermsMismatch.isPresent()) {
            return leaseTermsMismatch;
        }
        // A witness has no lease renewer and needs no admission. For a server, compare
        // incarnations, because the model may show an admission from before the last reboot.
        boolean isAdmitted =
                leaseRenewer.isEmpty()
                        || model.server(settings.nodeDirectory().self())
                                .flatMap(ServerState::asLive)
                                .map(live -> live.server().incarnation())
                                .equals(leaseRenewer.map(LeaseRenewer::heldIncarnation));
        return isAdmitted ? Optional.empty() : Optional.of("not admitted as a server yet");
    }
}

package dev.belay.node;

import dev.belay.admin.ClusterReader;
import dev.belay.admin.NodeInfo;
import dev.belay.admin.Readiness;
import dev.belay.cluster.ClusterModel;
import dev.belay.cluster.LeaseKeeper;
import dev.belay.cluster.NodeDirectory.Node;
import dev.belay.cluster.NodeReport;
import dev.belay.cluster.NodeVersions;
import dev.belay.cluster.OpenEndpoints;
import dev.belay.cluster.TimeOfOthers;
import dev.belay.config.NodeSettings;
import dev.belay.decision.Singleton;
import dev.belay.decision.cluster.ClusterLife;
import dev.belay.decision.cluster.ClusterState;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.cluster.Votes;
import dev.belay.decision.server.ServerState;
import dev.belay.decision.status.Concern;
import dev.belay.decision.vm.state.Rights;
import dev.belay.decision.vm.state.VmState;
import dev.belay.feature.Notices;
import dev.belay.fencing.FenceAgentMonitor;
import dev.belay.model.ServerName;
import dev.belay.persistence.raft.RaftJournal;
import java.util.List;
import java.util.Locale;
import java.util.Optional;

/** {@link ClusterReader} over this node's read model and what it hears from the other nodes. */
record NodeStatus(
        NodeSettings settings,
        ClusterModel model,
        RaftJournal journal,
        Arrival arrival,
        Optional<LeaseKeeper> lease,
        NodeVersions versions,
        TimeOfOthers time,
        OpenEndpoints endpoints,
        FenceAgentMonitor fenceAgents,
        Notices sources)
        implements ClusterReader {
    @Override
    public <S> S state(Singleton<?, ?, S> singleton) {
        return model.state(singleton);
    }

    @Override
    public Optional<NodeReport> report(ServerName node) {
        return sources.report(node);
    }

    @Override
    public List<Concern> notices() {
        return sources.all();
    }

    @Override
    public int version() {
        return versions.cluster();
    }

    @Override
    public Optional<String> versionRefusal(int needed) {
        return versions.refusal(needed);
    }

    @Override
    public long changes() {
        return model.changes();
    }

    @Override
    public List<VmState.Present> vms() {
        return List.copyOf(model.vms().values());
    }

    @Override
    public List<NodeInfo> nodes() {
        return settings.directory().nodes().stream()
                .map(node -> info(node, model.server(node.name())))
                .toList();
    }

    NodeInfo info(Node node, Optional<ServerState> state) {
        boolean reachable = isReachable(node);
        return new NodeInfo(
                node.name(),
                node.role().name().toLowerCase(Locale.ROOT),
                node.address(),
                node.api(),
                node.voter(),
                reachable,
                model.isOutOfReach(node.name()) && !reachable
                        ? "out-of-reach"
                        : inOneWord(state, reachable),
                state,
                model.active().values().stream()
                        .filter(vm ->
                                Rights.right(vm)
                                        .filter(right -> right.server().equals(node.name()))
                                        .isPresent())
                        .map(vm -> vm.vm().spec().name())
                        .toList(),
                time.ahead(node.name()),
                endpoints.isOpen(node.name()),
                model.cutOffFrom(node.name()),
                fenceAgents.trouble(node.name()));
    }

    boolean isReachable(ServerName name) {
        return name.equals(settings.directory().self()) || model.isReachable(name);
    }

    private boolean isReachable(Node node) {
        return isReachable(node.name());
    }

    private static String inOneWord(Optional<ServerState> state, boolean reachable) {
        return switch (state.orElse(new ServerState.Unknown())) {
            case ServerState.Fencing _ -> "fencing";
            case ServerState.Fenced _ -> "fenced";
            case ServerState.Live live when reachable && live.maintenance().isPresent() ->
                    "maintenance";
            case ServerState.Live live when reachable ->
                    live.losses().quarantined() ? "quarantined" : "up";
            case ServerState.Live live -> live.freeze().isPresent() ? "frozen" : "unreachable";
            case ServerState.Doubted _ -> "unreachable";
            case ServerState.Unknown _ -> reachable ? "up" : "absent";
        };
    }

    @Override
    public boolean isCurrent() {
        return journal.isCurrent() && arrival.knowsAll();
    }

    @Override
    public ClusterView view() {
        return model.viewForPeople().with(votes());
    }

    private Votes votes() {
        var voters = settings.directory().nodes().stream().filter(Node::voter).toList();
        return new Votes(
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
                missing().isEmpty(),
                missing().orElse("ready"),
                settings.directory().self(),
                journal.leader());
    }

    private Optional<String> missing() {
        var obstacle = journal.obstacle();
        if (obstacle.isPresent()) {
            return obstacle;
        }
        if (journal.leader().isEmpty()) {
            return Optional.of(
                    "no quorum: a majority of the voting nodes must be up and connected");
        }
        var missing = arrival.missing();
        if (missing.isPresent()) {
            return missing;
        }
        var refusal =
                model.cluster()
                        .terms()
                        .flatMap(cluster -> ClusterLife.refusal(cluster, settings.leaseTerms()));
        if (refusal.isPresent()) {
            return refusal;
        }
        // A server that has booted anew may still be known by the incarnation that it had before.
        boolean admitted =
                lease.isEmpty()
                        || model.server(settings.directory().self())
                                .flatMap(ServerState::live)
                                .map(live -> live.server().incarnation())
                                .equals(lease.map(LeaseKeeper::held));
        return admitted ? Optional.empty() : Optional.of("not admitted as a server yet");
    }
}

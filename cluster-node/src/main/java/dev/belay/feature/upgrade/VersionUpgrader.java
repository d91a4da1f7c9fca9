package dev.belay.feature.upgrade;

import dev.belay.admin.Admin.Outcome;
import dev.belay.cluster.Build;
import dev.belay.cluster.ClusterVersion;
import dev.belay.cluster.NodeDirectory;
import dev.belay.cluster.RememberedVersion;
import dev.belay.cluster.VersionRise;
import dev.belay.decision.Decision.Reason;
import dev.belay.model.ServerName;
import dev.belay.os.Failures;
import dev.belay.os.PeriodicTask;
import dev.belay.persistence.raft.RaftJournal;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.BooleanSupplier;
import java.util.function.IntConsumer;
import java.util.stream.Collectors;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.cluster.Member;
import org.apache.pekko.cluster.MemberStatus;
import org.apache.pekko.cluster.typed.Cluster;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sees each second which builds the nodes run. While this node leads the journal, it gives the
 * cluster its next version when all have understood that for long enough.
 */
public final class VersionUpgrader implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(VersionUpgrader.class);

    /** How long nodes must have been up where no VM makes anybody want to go back. */
    private static final Duration WITHOUT_VMS = Duration.ofSeconds(2);

    private final ActorSystem<?> system;
    private final NodeDirectory directory;
    private final RaftJournal journal;
    private final Duration patience;
    private final BooleanSupplier hasVms;
    private final int lifelines;
    private final IntConsumer remember;
    private final PeriodicTask looks;

    private volatile VersionRise rise = VersionRise.NEW;
    private int noted = ClusterVersion.FIRST; // Of the looks' thread only.

    /**
     * @param patience how long all nodes must have been up with the next version
     * @param hasVms whether the cluster has VMs. One that is new has none
     * @param lifelines the port of the other nodes' lifelines
     * @param remember notes in this node's data folder that builds without this version are too old
     */
    public VersionUpgrader(
            ActorSystem<?> system,
            NodeDirectory directory,
            RaftJournal journal,
            Duration patience,
            BooleanSupplier hasVms,
            int lifelines,
            IntConsumer remember) {
        this.system = system;
        this.directory = directory;
        this.journal = journal;
        this.patience = patience;
        this.hasVms = hasVms;
        this.lifelines = lifelines;
        this.remember = remember;
        this.looks = new PeriodicTask("version-keeper", "check node versions", this::look);
    }

    public void start() {
        looks.start();
    }

    @Override
    public void close() {
        looks.close();
    }

    private void look() {
        int version = journal.version();
        if (version != noted) {
            remember.accept(version);
            LOG.info("cluster version is {}", version);
            noted = version;
        }
        if (version == ClusterVersion.NEWEST) {
            rise = VersionRise.NEW;
            return;
        }
        var builds = builds();
        rise = rise.look(version, names(), builds, now());
        if (rise.isDue(now(), patienceNow()) && journal.isLeader()) {
            int target = VersionRise.target(builds.values());
            LOG.info("all nodes support cluster version {}; upgrading", target);
            raise(target);
        }
    }

    private Duration patienceNow() {
        return hasVms.getAsBoolean() ? patience : WITHOUT_VMS;
    }

    /** All nodes remember it first: one that goes back from here on would not start. */
    private CompletionStage<Void> raise(int to) {
        return CompletableFuture.runAsync(() -> rememberEverywhere(to), Thread::startVirtualThread)
                .thenCompose(_ -> raiseStepByStep(to))
                .whenComplete((_, failure) -> {
                    if (failure != null) {
                        LOG.warn(
                                "upgrade to cluster version {} failed: {}", to, failure.toString());
                    }
                });
    }

    /** The journal takes one step at a time. */
    private CompletionStage<Void> raiseStepByStep(int to) {
        return to > journal.version() + 1
                ? raiseStepByStep(to - 1).thenCompose(_ -> journal.raise(to))
                : journal.raise(to);
    }

    private void rememberEverywhere(int version) {
        remember.accept(version);
        var others = RememberedVersion.notBy(directory, lifelines, version);
        if (!others.isEmpty()) {
            throw new IllegalStateException(
                    "All nodes must record Belay %s as their minimum version, but %s did not confirm"
                            .formatted(Build.own().release(), others));
        }
    }

    /** Gives the cluster its next version now, if all nodes are up and understand it. */
    public CompletionStage<Outcome<Versions>> finish() {
        int version = journal.version();
        if (version == ClusterVersion.NEWEST) {
            return CompletableFuture.completedFuture(new Outcome.Done<>(versions()));
        }
        var builds = builds();
        var lacking = VersionRise.lacking(version, names(), builds);
        return lacking.isEmpty()
                ? raise(VersionRise.target(builds.values()))
                        .<Outcome<Versions>>thenApply(_ -> new Outcome.Done<>(versions()))
                        .exceptionally(failure ->
                                new Outcome.Refused<>(
                                        Reason.CONFLICT,
                                        String.valueOf(Failures.unwrap(failure).getMessage())))
                : CompletableFuture.completedFuture(
                        new Outcome.Refused<>(
                                Reason.CONFLICT,
                                "This requires Belay %s on all nodes: %s"
                                        .formatted(
                                                Build.own().release(), inWords(lacking, builds))));
    }

    /** Why the cluster cannot do yet what needs this version; empty: it can. */
    public Optional<String> refusal(int needed) {
        int version = journal.version();
        if (needed <= version) {
            return Optional.empty();
        }
        var builds = builds();
        var lacking = VersionRise.lacking(version, names(), builds);
        return Optional.of(
                lacking.isEmpty()
                        ? "All nodes have Belay %s, but the update is not finalized yet. Wait a few minutes, or run belay update --finish"
                                .formatted(Build.own().release())
                        : "This requires Belay %s on all nodes: %s"
                                .formatted(Build.own().release(), inWords(lacking, builds)));
    }

    private static String inWords(List<ServerName> lacking, Map<ServerName, Build> builds) {
        return lacking.stream()
                .map(node -> {
                    var build = builds.get(node);
                    if (build == null) {
                        return node + " is unreachable";
                    }
                    return node
                            + " has "
                            + (build.release().isEmpty() ? "an older version" : build.release());
                })
                .collect(Collectors.joining(", "));
    }

    public Versions versions() {
        int version = journal.version();
        var builds = builds();
        return new Versions(
                version,
                version == ClusterVersion.NEWEST ? Optional.empty() : Optional.of(version + 1),
                rise.since().map(from -> Instant.now().minus(now().minus(from))),
                patienceNow(),
                names().stream()
                        .map(node -> new Versions.Node(node, Optional.ofNullable(builds.get(node))))
                        .toList());
    }

    private List<ServerName> names() {
        return directory.nodes().stream().map(NodeDirectory.Node::name).toList();
    }

    /** Those of the nodes that are up and answer. */
    private Map<ServerName, Build> builds() {
        var cluster = Cluster.get(system).state();
        var builds = new HashMap<ServerName, Build>();
        for (var member : cluster.getMembers()) {
            if (isUp(member) && !cluster.getUnreachable().contains(member)) {
                member.address()
                        .getHost()
                        .flatMap(directory::at)
                        .ifPresent(node ->
                                builds.put(node.name(), Build.of(member.appVersion().version())));
            }
        }
        return builds;
    }

    private static boolean isUp(Member member) {
        return member.status() == MemberStatus.up() || member.status() == MemberStatus.weaklyUp();
    }

    private static Duration now() {
        return Duration.ofNanos(System.nanoTime());
    }
}

package dev.belay.cli.update;

import dev.belay.cli.client.ApiClient.Response;
import dev.belay.cli.client.ApiPaths;
import dev.belay.cli.client.CliException;
import dev.belay.cli.common.ConnectionOptions;
import dev.belay.cli.common.Durations;
import dev.belay.cli.common.Environment;
import dev.belay.cli.common.Session;
import dev.belay.cli.common.WaitLimit;
import dev.belay.cluster.version.BuildVersion;
import dev.belay.cluster.version.ClusterVersion;
import dev.belay.installed.InstalledVersions;
import dev.belay.installed.InstalledVersions.Link;
import dev.belay.installed.InstalledVersions.Version;
import dev.belay.os.TimeMark;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.ArgGroup;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;
import tools.jackson.databind.JsonNode;

/**
 * Implements {@code belay update}, which restarts the local node with another installed release.
 * Once all nodes are updated, they agree on a higher cluster version (their common protocol level).
 * The update is then final and cannot be rolled back.
 */
@Command(
        name = "update",
        description = {
            "Restart the local node with the newly installed Belay version. VMs keep running.",
            "Run as root, on one machine at a time. The update is refused if it would skip a release, and while a node is down, a VM is syncing, or a VM that cannot pause is running on this server."
        })
public final class UpdateCommand implements Callable<Integer> {
    private static final String CLUSTER_VERSION_PATH = "/cluster/version";
    private static final Duration POLL_INTERVAL = Duration.ofMillis(250);
    private static final int MAX_POLLS = 20;

    private final NodeService nodeService;
    private final Optional<InstalledVersions> installedVersions;
    @Mixin private final ConnectionOptions connection;

    @Spec private CommandSpec spec = CommandSpec.create();

    @ArgGroup private Mode mode = new Mode();

    @Option(
            names = "--timeout",
            paramLabel = "<seconds>",
            converter = Durations.SecondsConverter.class,
            description =
                    "Maximum time to wait for all VMs to be protected again. Default: 600, not counting time spent syncing")
    private @Nullable Integer timeoutSeconds;

    @Option(
            names = "--anyway",
            description =
                    "Update even if VMs that cannot pause, such as Xen guests, are running here. They reboot if the node is slow to start")
    private boolean force;

    @Option(
            names = "--off",
            paramLabel = "<node>",
            split = ",",
            description =
                    "With --finish, if the cluster version is too old for this release to start: confirm that these nodes are switched off, and continue without them")
    private List<String> nodesOff = List.of();

    private static final class Mode {
        @Option(
                names = "--back",
                description =
                        "Roll back to the previous version. Possible until the update is final, even with a node down, provided the cluster keeps quorum without the local node")
        private boolean rollBack;

        @Option(
                names = "--finish",
                description =
                        "Once all nodes are updated, finalize the update now instead of after ten minutes")
        private boolean finish;
    }

    public UpdateCommand(Environment environment) {
        this(environment, new SystemdNodeService(), InstalledVersions.detect());
    }

    UpdateCommand(
            Environment environment,
            NodeService nodeService,
            Optional<InstalledVersions> installedVersions) {
        connection = new ConnectionOptions(environment, true);
        this.nodeService = nodeService;
        this.installedVersions = installedVersions;
    }

    @Override
    public Integer call() {
        if (!nodesOff.isEmpty() && !mode.finish) {
            throw new ParameterException(
                    spec.commandLine(), "--off can only be used with --finish");
        }
        return connection.run(session -> {
            if (mode.finish) {
                finish(session);
            } else if (mode.rollBack) {
                rollBack(session);
            } else {
                update(session);
            }
        });
    }

    private void finish(Session session) throws InterruptedException {
        if (!nodesOff.isEmpty()) {
            UpdateOrder.requireSupportForNodesOff(
                    session.client().get(CLUSTER_VERSION_PATH).body(),
                    tryRead(session, "/health/ready").isPresent());
        }
        var query = nodesOff.isEmpty() ? "" : "?off=" + ApiPaths.encode(String.join(",", nodesOff));
        var response =
                session.client().sendWithoutBody("POST", CLUSTER_VERSION_PATH + "/finish" + query);
        int version = response.body().path("version").asInt(0);
        session.printSummary(
                response,
                () ->
                        response.body().path("next").isInt()
                                ? "The update to %s is final. Nodes can no longer be rolled back to an earlier release."
                                        .formatted(ClusterVersion.releaseOf(version))
                                : "The update is final. Nodes can no longer be rolled back.");
    }

    private void update(Session session) throws IOException, InterruptedException {
        var node = session.client().get("/health/ready").body().path("node").asString("");
        var newest = installedVersions.flatMap(installed -> installed.get(Link.NEWEST));
        if (nodeService.isRunningFrom(
                newest.map(Version::directory).orElseGet(UpdateCommand::installationDir))) {
            session.err().println("%s is already running %s.".formatted(node, releaseOfThisCli()));
        } else {
            UpdateOrder.requirePreviousUpdateIsFinal(
                    session.client().getIfExists(CLUSTER_VERSION_PATH).map(Response::body));
            new UpdateGuard(session).requireSafeToRestart(node);
            requireVmsCanPause(Optional.of(session.client().get("/vms")), node);
            newest.ifPresent(version -> installedVersions.orElseThrow().setCurrent(version));
            restart(session, node, releaseOfThisCli());
        }
        printRolloutStatus(session);
    }

    private void rollBack(Session session) throws IOException, InterruptedException {
        var previous =
                installedVersions
                        .flatMap(installed -> installed.get(Link.PREVIOUS))
                        .orElseThrow(() ->
                                new CliException(
                                        "This machine has no previous version to roll back to.",
                                        "Only the Debian package keeps the previous version, and only until the update is final."));
        // A rollback must work while the node is down, because the new release may fail to start.
        var readiness = session.client().tryGet("/health/ready").map(Response::body);
        if (readiness.isPresent()) {
            session.client()
                    .getIfExists(CLUSTER_VERSION_PATH)
                    .map(response -> response.body().path("version").asInt(0))
                    .filter(clusterVersion -> clusterVersion > previous.maxClusterVersion())
                    .ifPresent(_ -> {
                        throw new CliException(
                                "Cannot roll back to %s: the update is final, and that release does not support the new cluster version."
                                        .formatted(withoutPreReleaseSuffix(previous.name())),
                                "");
                    });
        }
        if (nodeService.requiredClusterVersion().version() > previous.maxClusterVersion()) {
            throw new CliException(
                    "Cannot roll back to %s: the local node has already acknowledged a new cluster version, which that release does not support."
                            .formatted(withoutPreReleaseSuffix(previous.name())),
                    "The update becomes final once all nodes have acknowledged it. To retry now and see which node is blocking it: belay update --finish");
        }
        var unsupportedSettings = nodeService.settingsUnsupportedBy(previous.directory());
        if (!unsupportedSettings.isEmpty()) {
            throw new CliException(
                    "Nothing was changed: %s does not support %s and would fail to start."
                            .formatted(
                                    withoutPreReleaseSuffix(previous.name()),
                                    String.join(", ", unsupportedSettings)),
                    "Remove the unsupported settings from /etc/belay/belay.conf first.");
        }
        var node = readiness.map(body -> body.path("node").asString("")).orElse("The local node");
        if (readiness.isPresent() && nodeService.isRunningFrom(previous.directory())) {
            installedVersions.orElseThrow().setCurrent(previous);
            session.err()
                    .println(
                            "%s is already running %s."
                                    .formatted(node, withoutPreReleaseSuffix(previous.name())));
            return;
        }
        tryRead(session, "/servers")
                .ifPresent(nodes -> UpdateGuard.checkQuorum(nodes.body(), node));
        requireVmsCanPause(tryRead(session, "/vms"), node);
        installedVersions.orElseThrow().setCurrent(previous);
        restart(session, node, withoutPreReleaseSuffix(previous.name()));
    }

    /**
     * Throws if a VM that cannot pause runs on the node, unless {@code --anyway} is given. The
     * check is skipped if the node did not respond, so that a rollback remains possible.
     */
    private void requireVmsCanPause(Optional<Response> vmsResponse, String node) {
        if (!force) {
            vmsResponse.ifPresent(response ->
                    UpdateGuard.checkVmsCanPause(response.body(), node, nodeService.pausableVms()));
        }
    }

    /** Returns empty if the node is down, or stays out of the cluster and so cannot tell. */
    private static Optional<Response> tryRead(Session session, String path)
            throws InterruptedException {
        return session.client().tryGet(path).filter(response -> response.status() == 200);
    }

    private void restart(Session session, String node, String release)
            throws IOException, InterruptedException {
        var vmsBefore = tryRead(session, "/vms").map(UpdateProgress::vmsByName);
        var progress =
                new UpdateProgress(
                        session,
                        node,
                        vmsBefore.orElse(Map.of()),
                        TimeMark.now(),
                        new WaitLimit(timeoutSeconds, 600));
        tryRead(session, "/servers")
                .flatMap(nodes -> UpdateGuard.singleVoterWarning(nodes.body(), node))
                .ifPresent(session.err()::println);
        session.err().flush();
        nodeService.restart();
        progress.awaitNodeReady(release);
        progress.awaitProtection();
    }

    /**
     * Returns the directory that contains {@code lib}, for installations other than the Debian
     * package.
     */
    private static Path installationDir() {
        var root = Path.of(System.getProperty("belay.root", ""));
        if (Files.exists(root.resolve("docker"))) {
            throw new CliException(
                    "A container cannot be updated in place. Replace it using the new image.",
                    "See docker.md in the manual for how to keep its VMs running meanwhile.");
        }
        return Files.exists(root.resolve("lib")) ? root : root.resolve("target");
    }

    private static void printRolloutStatus(Session session) throws InterruptedException {
        var response = session.client().getIfExists(CLUSTER_VERSION_PATH);
        // The node needs a moment to detect that all nodes have now been updated.
        for (int polls = 0;
                polls < MAX_POLLS && response.filter(UpdateCommand::isRolloutStatusKnown).isEmpty();
                polls++) {
            Thread.sleep(POLL_INTERVAL);
            response = session.client().getIfExists(CLUSTER_VERSION_PATH);
        }
        if (response.isPresent()) {
            var status = response.get();
            session.printSummary(
                    status,
                    () -> describeRollout(status.body(), releaseOfThisCli(), Instant.now()));
        }
    }

    /**
     * In the response, "next" is the upcoming cluster version, and "due" is when the update becomes
     * final.
     */
    private static boolean isRolloutStatusKnown(Response response) {
        var rollout = response.body();
        return rollout.path("next").isNull()
                || rollout.path("due").isString()
                || !outdatedNodes(rollout, releaseOfThisCli()).isEmpty();
    }

    private static List<String> outdatedNodes(JsonNode rollout, String release) {
        return rollout.path("nodes")
                .valueStream()
                .filter(node ->
                        !withoutPreReleaseSuffix(node.path("release").asString("")).equals(release))
                .map(node -> node.path("name").asString(""))
                .toList();
    }

    static String describeRollout(JsonNode rollout, String release, Instant now) {
        var outdatedNodes = outdatedNodes(rollout, release);
        int nodeCount = rollout.path("nodes").size();
        if (!outdatedNodes.isEmpty()) {
            return "%d of %d nodes %s %s. Next: %s."
                    .formatted(
                            nodeCount - outdatedNodes.size(),
                            nodeCount,
                            nodeCount - outdatedNodes.size() == 1 ? "has" : "have",
                            release,
                            String.join(", ", outdatedNodes));
        }
        var finalAt = rollout.path("due");
        if (!finalAt.isString()) {
            return "All nodes have %s.".formatted(release);
        }
        return "All nodes have %s. The update becomes final in %s. To finalize it now: belay update --finish"
                .formatted(
                        release,
                        formatMinutes(Duration.between(now, Instant.parse(finalAt.asString("")))));
    }

    private static String formatMinutes(Duration duration) {
        long minutes = Math.ceilDiv(Math.max(1, duration.toSeconds()), 60);
        return minutes == 1 ? "a minute" : minutes == 10 ? "ten minutes" : minutes + " minutes";
    }

    private static String releaseOfThisCli() {
        return withoutPreReleaseSuffix(BuildVersion.current().release());
    }

    private static String withoutPreReleaseSuffix(String release) {
        return release.replaceFirst("[-~].*", "");
    }
}

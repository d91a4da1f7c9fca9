package dev.belay.node;

import dev.belay.cluster.JournalFeed;
import dev.belay.cluster.lease.LeaseRenewer;
import dev.belay.config.Manual;
import dev.belay.config.NodeStartupException;
import dev.belay.feature.Feature;
import dev.belay.feature.NodeContext;
import dev.belay.feature.access.AccessControl;
import dev.belay.feature.access.AccessFeature;
import dev.belay.feature.access.AccountCache;
import dev.belay.feature.access.CatchUpGuard;
import dev.belay.feature.access.RemoteEndpoint;
import dev.belay.feature.activity.ActivityFeature;
import dev.belay.feature.activity.ActivityLog;
import dev.belay.feature.adoption.AdoptionFeature;
import dev.belay.feature.alert.AlertFeature;
import dev.belay.feature.backup.BackupFeature;
import dev.belay.feature.drill.DrillFeature;
import dev.belay.feature.drill.DrillRunner;
import dev.belay.feature.encryption.EncryptionFeature;
import dev.belay.feature.history.HistoryFeature;
import dev.belay.feature.image.ImageFeature;
import dev.belay.feature.importing.ImportFeature;
import dev.belay.feature.link.LinkFeature;
import dev.belay.feature.membership.MembershipFeature;
import dev.belay.feature.server.ServerFeature;
import dev.belay.feature.shutdown.ShutdownFeature;
import dev.belay.feature.site.SiteFeature;
import dev.belay.feature.status.StatusFeature;
import dev.belay.feature.upgrade.LowestVersionGate;
import dev.belay.feature.upgrade.LowestVersionGuard;
import dev.belay.feature.upgrade.UpgradeFeature;
import dev.belay.feature.vm.GuestHealthTask;
import dev.belay.feature.vm.ScheduledComparisons;
import dev.belay.feature.vm.SharedDiskMonitor;
import dev.belay.feature.vm.VmFeature;
import dev.belay.feature.vm.VmRenamer;
import dev.belay.http.Endpoint;
import dev.belay.http.HttpApi;
import dev.belay.http.HttpServer;
import dev.belay.importer.disk.ImportStagingArea;
import dev.belay.link.LocalLinks;
import dev.belay.os.PeriodicTask;
import dev.belay.qemu.disk.BulkQueue;
import dev.belay.qemu.site.Standbys;
import dev.belay.tunnel.Tunnel;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.ExecutionException;
import java.util.function.Consumer;
import java.util.function.IntConsumer;
import org.apache.pekko.http.javadsl.server.Route;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Assembles the node's features (such as backups and alerts), starts their periodic tasks and
 * serves their HTTP routes.
 */
final class Features {
    private static final Logger LOG = LoggerFactory.getLogger(Features.class);

    private final NodeContext node;
    private final AccountCache accountCache;

    private final Consumer<PeriodicTask> taskStarter;
    private final List<Feature> features = new ArrayList<>();

    /**
     * Node components that are each needed by only one feature.
     *
     * @param accountsListener called every second; its argument is true if the cluster has user
     *     accounts
     * @param versionRecorder records the cluster version in the data directory
     */
    record Dependencies(
            JournalFeed feed,
            Optional<LeaseRenewer> leaseRenewer,
            Tunnel tunnel,
            LocalLinks links,
            DrillRunner.DrillActorGateway drills,
            Optional<BulkQueue> bulkQueue,
            Optional<Standbys> standbys,
            Consumer<Boolean> accountsListener,
            LowestVersionGate versionGate,
            IntConsumer versionRecorder,
            Runnable restartNode,
            Runnable leaveCluster) {}

    private Features(
            NodeContext node, AccountCache accountCache, Consumer<PeriodicTask> taskStarter) {
        this.node = node;

        this.accountCache = accountCache;
        this.taskStarter = taskStarter;
    }

    /**
     * Starts all features and the API server.
     *
     * @param taskStarter starts a task, and stops it when the node stops
     */
    static void start(
            NodeContext node, Dependencies dependencies, Consumer<PeriodicTask> taskStarter) {
        var accountCache = new AccountCache(node, dependencies.accountsListener());
        new Features(node, accountCache, taskStarter).start(dependencies);
    }

    private void start(Dependencies dependencies) {
        addAndStart(
                UpgradeFeature.of(
                        node, dependencies.versionGate(), dependencies.versionRecorder()));
        addAndStart(
                MembershipFeature.of(
                        node, dependencies.restartNode(), dependencies.leaveCluster()));
        addAndStart(AccessFeature.of(node, accountCache));
        addAndStart(EncryptionFeature.of(node, dependencies.tunnel()));
        addAndStart(LinkFeature.of(node, dependencies.links(), dependencies.tunnel()));
        addAndStartAfterCatchUp(ImageFeature.of(node));
        addAndStartAfterCatchUp(
                new Feature(
                        VmFeature::resources,
                        GuestHealthTask.of(node),
                        SharedDiskMonitor.createTask(node),
                        ScheduledComparisons.createTask(node),
                        VmRenamer.createTask(node)));
        var stagingArea =
                dependencies
                        .bulkQueue()
                        .map(bulkQueue -> new ImportStagingArea(node.settings(), bulkQueue));
        addAndStartAfterCatchUp(ImportFeature.of(node, stagingArea));
        addAndStartAfterCatchUp(AdoptionFeature.of(node, stagingArea));
        addAndStartAfterCatchUp(ServerFeature.of(node));
        var history = new HistoryFeature(node, Projections.ALL);
        addAndStart(history.toFeature());
        addAndStart(
                StatusFeature.of(
                        node, dependencies.feed(), dependencies.leaseRenewer(), history::size));
        var activity = new ActivityLog(dependencies.feed());
        addAndStartAfterCatchUp(ActivityFeature.of(node, activity));
        addAndStartAfterCatchUp(DrillFeature.of(node, dependencies.drills()));
        addAndStartAfterCatchUp(BackupFeature.of(node));
        addAndStartAfterCatchUp(SiteFeature.of(node, dependencies.standbys()));
        addAndStartAfterCatchUp(ShutdownFeature.of(node));
        var configuredEndpoint = RemoteEndpoint.resolve(node.settings());
        addAndStartAfterCatchUp(
                AlertFeature.of(
                        node, configuredEndpoint, this::allowsRemoteLogin, activity::since));
        var endpoint =
                node.settings()
                        .savedMembers()
                        .flatMap(_ -> MembershipFeature.openJoinPort(node, configuredEndpoint))
                        .map(configuredEndpoint::withJoinPortFingerprint)
                        .orElse(configuredEndpoint);
        startApiServer(endpoint);
        endpoint.remoteEndpoint()
                .ifPresent(remote ->
                        taskStarter.accept(
                                RemoteEndpoint.createTask(
                                        node.system(),
                                        remote,
                                        this::route,
                                        this::allowsRemoteLogin)));
    }

    private boolean allowsRemoteLogin() {
        return accountCache.accounts().requiresAuthentication()
                || node.settings().isEnabled("http.remote");
    }

    /**
     * Adds a feature and starts its tasks without waiting for the remaining features. The cluster
     * cannot form until the tasks of the first few features are running.
     */
    private void addAndStart(Feature feature) {
        features.add(feature);
        feature.tasks().forEach(taskStarter);
    }

    /**
     * The other features keep the node in the cluster, or check the age of the state themselves.
     */
    private void addAndStartAfterCatchUp(Feature feature) {
        feature.tasks().forEach(task -> task.pausedWhile(node.isCatchingUp()));
        addAndStart(feature);
    }

    private Route route(Endpoint endpoint) {
        var api = node.apiContext(endpoint);
        return HttpApi.create(
                features.stream()
                        .flatMap(feature -> feature.resources().apply(api).stream())
                        .toList(),
                new CatchUpGuard(
                        new LowestVersionGuard(
                                new AccessControl(api, accountCache), node.reader()::exclusion),
                        node.isCatchingUp()));
    }

    private void startApiServer(Endpoint endpoint) {
        var url =
                "%s://%s:%d/api/v1"
                        .formatted(endpoint.scheme(), endpoint.address(), endpoint.port());
        try {
            HttpServer.start(node.system(), endpoint, route(endpoint)).toCompletableFuture().get();
            LOG.info("API listening on {}", url);
            if (endpoint.isExposedWithoutToken()
                    && !accountCache.accounts().requiresAuthentication()) {
                LOG.warn(
                        "NO AUTHENTICATION: {} requires no authentication, so anyone who can reach it can stop and delete every VM. Set belay.http.token-file (see {}), or block remote access to this port",
                        url,
                        Manual.pagePath("configuration.md"));
            }
        } catch (ExecutionException e) {
            node.system().terminate();
            throw new NodeStartupException(
                    "Cannot start the API on %s:%d: %s"
                            .formatted(
                                    endpoint.address(),
                                    endpoint.port(),
                                    String.valueOf(e.getCause())),
                    e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}

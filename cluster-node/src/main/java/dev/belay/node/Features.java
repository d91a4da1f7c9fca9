package dev.belay.node;

import dev.belay.cluster.JournalFeed;
import dev.belay.cluster.LeaseKeeper;
import dev.belay.config.CannotStart;
import dev.belay.config.Manual;
import dev.belay.feature.Feature;
import dev.belay.feature.NodeContext;
import dev.belay.feature.access.AccessControl;
import dev.belay.feature.access.AccessFeature;
import dev.belay.feature.access.AccountCache;
import dev.belay.feature.access.RemoteEndpoint;
import dev.belay.feature.alert.AlertFeature;
import dev.belay.feature.backup.BackupFeature;
import dev.belay.feature.drill.DrillFeature;
import dev.belay.feature.drill.DrillRunner;
import dev.belay.feature.encryption.EncryptionFeature;
import dev.belay.feature.image.ImageFeature;
import dev.belay.feature.membership.MembershipFeature;
import dev.belay.feature.server.ServerFeature;
import dev.belay.feature.status.StatusFeature;
import dev.belay.feature.upgrade.UpgradeFeature;
import dev.belay.feature.vm.VmFeature;
import dev.belay.http.Endpoint;
import dev.belay.http.HttpApi;
import dev.belay.http.HttpServer;
import dev.belay.os.PeriodicTask;
import dev.belay.tunnel.Tunnel;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.ExecutionException;
import java.util.function.Consumer;
import java.util.function.IntConsumer;
import org.apache.pekko.http.javadsl.server.Route;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The list of features. Starts their tasks, and serves their routes. */
final class Features {
    private static final Logger LOG = LoggerFactory.getLogger(Features.class);

    private final NodeContext node;
    private final AccountCache accounts;
    private final Endpoint configured;
    private final List<Feature> all;

    /**
     * Parts of the node that only one feature needs.
     *
     * @param hasAccounts is told every second whether the cluster has accounts
     * @param rememberVersion notes the cluster version in the data directory
     */
    record Parts(
            JournalFeed feed,
            Optional<LeaseKeeper> lease,
            Tunnel tunnel,
            DrillRunner.Servers drills,
            Consumer<Boolean> hasAccounts,
            IntConsumer rememberVersion,
            Runnable restart,
            Runnable leave) {}

    Features(NodeContext node, Parts parts) {
        this.node = node;
        var cache =
                new AccountCache(
                        node,
                        () ->
                                NodeGuardian.shardAccounts(
                                        node.system(), node.settings().directory()),
                        parts.hasAccounts());
        accounts = cache;
        configured = RemoteEndpoint.named(node.settings());
        all =
                List.of(
                        UpgradeFeature.of(node, parts.rememberVersion()),
                        MembershipFeature.of(node, parts.restart(), parts.leave()),
                        AccessFeature.of(node, accounts),
                        EncryptionFeature.of(node, parts.tunnel()),
                        ImageFeature.of(node),
                        new Feature(VmFeature::resources),
                        ServerFeature.of(node),
                        StatusFeature.of(node, parts.feed(), parts.lease()),
                        DrillFeature.of(node, parts.drills()),
                        BackupFeature.of(node),
                        AlertFeature.of(node, configured, () -> cache.accounts().areUsed()));
    }

    /**
     * @param run starts a task, and stops it with the node
     */
    void start(Consumer<PeriodicTask> run) {
        all.forEach(feature -> feature.tasks().forEach(run));
        var endpoint =
                node.settings()
                        .roster()
                        .flatMap(_ -> MembershipFeature.openJoinPort(node, configured))
                        .map(configured::withJoinPort)
                        .orElse(configured);
        serve(endpoint);
        endpoint.outside()
                .ifPresent(outside ->
                        run.accept(
                                RemoteEndpoint.keep(node.system(), outside, this::api, accounts)));
    }

    private Route api(Endpoint endpoint) {
        var api = node.api(endpoint);
        return HttpApi.create(
                all.stream().flatMap(feature -> feature.resources().apply(api).stream()).toList(),
                new AccessControl(api, accounts));
    }

    private void serve(Endpoint endpoint) {
        var url =
                "%s://%s:%d/api/v1"
                        .formatted(endpoint.scheme(), endpoint.address(), endpoint.port());
        try {
            HttpServer.start(node.system(), endpoint, api(endpoint)).toCompletableFuture().get();
            LOG.info("API listening on {}", url);
            if (endpoint.isOpenToAll() && !accounts.accounts().areUsed()) {
                LOG.warn(
                        "NO AUTHENTICATION: {} requires no authentication, so anyone who can reach it can stop and delete every VM. Set belay.http.token-file (see {}), or block remote access to this port",
                        url,
                        Manual.page("configuration.md"));
            }
        } catch (ExecutionException e) {
            node.system().terminate();
            throw new CannotStart(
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

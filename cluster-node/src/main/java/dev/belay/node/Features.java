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
import dev.belay.feature.adoption.AdoptionFeature;
import dev.belay.feature.alert.AlertFeature;
import dev.belay.feature.backup.BackupFeature;
import dev.belay.feature.drill.DrillFeature;
import dev.belay.feature.drill.DrillRunner;
import dev.belay.feature.encryption.EncryptionFeature;
import dev.belay.feature.image.ImageFeature;
import dev.belay.feature.importing.ImportFeature;
import dev.belay.feature.membership.MembershipFeature;
import dev.belay.feature.server.ServerFeature;
import dev.belay.feature.status.StatusFeature;
import dev.belay.feature.upgrade.UpgradeFeature;
import dev.belay.feature.vm.VmFeature;
import dev.belay.foreign.disk.Staging;
import dev.belay.http.Endpoint;
import dev.belay.http.HttpApi;
import dev.belay.http.HttpServer;
import dev.belay.os.PeriodicTask;
import dev.belay.qemu.disk.BulkQueue;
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

/** The list of features. Starts their tasks, and serves their routes. */
final class Features {
    private static final Logger LOG = LoggerFactory.getLogger(Features.class);

    private final NodeContext node;
    private final AccountCache accounts;
    private final Consumer<PeriodicTask> run;
    private final List<Feature> all = new ArrayList<>();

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
            Optional<BulkQueue> bulk,
            Consumer<Boolean> hasAccounts,
            IntConsumer rememberVersion,
            Runnable restart,
            Runnable leave) {}

    private Features(NodeContext node, AccountCache accounts, Consumer<PeriodicTask> run) {
        this.node = node;
        this.accounts = accounts;
        this.run = run;
    }

    /**
     * @param run starts a task, and stops it with the node
     */
    static void start(NodeContext node, Parts parts, Consumer<PeriodicTask> run) {
        var accounts =
                new AccountCache(
                        node,
                        () ->
                                NodeGuardian.shardAccounts(
                                        node.system(), node.settings().directory()),
                        parts.hasAccounts());
        new Features(node, accounts, run).start(parts);
    }

    private void start(Parts parts) {
        add(UpgradeFeature.of(node, parts.rememberVersion()));
        add(MembershipFeature.of(node, parts.restart(), parts.leave()));
        add(AccessFeature.of(node, accounts));
        add(EncryptionFeature.of(node, parts.tunnel()));
        add(ImageFeature.of(node));
        add(new Feature(VmFeature::resources));
        var staging = parts.bulk().map(bulk -> new Staging(node.settings(), bulk));
        add(ImportFeature.of(node, staging));
        add(AdoptionFeature.of(node, staging));
        add(ServerFeature.of(node));
        add(StatusFeature.of(node, parts.feed(), parts.lease()));
        add(DrillFeature.of(node, parts.drills()));
        add(BackupFeature.of(node));
        var configured = RemoteEndpoint.named(node.settings());
        add(AlertFeature.of(node, configured, this::allowsRemoteLogin));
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
                                RemoteEndpoint.keep(
                                        node.system(),
                                        outside,
                                        this::api,
                                        this::allowsRemoteLogin)));
    }

    private boolean allowsRemoteLogin() {
        return accounts.accounts().areUsed() || node.settings().isOn("http.remote");
    }

    /**
     * Starts the tasks at once, because forming a cluster waits for those of the first features.
     */
    private void add(Feature feature) {
        all.add(feature);
        feature.tasks().forEach(run);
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

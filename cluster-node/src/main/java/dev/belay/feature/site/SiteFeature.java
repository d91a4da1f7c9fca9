package dev.belay.feature.site;

import dev.belay.decision.Replication;
import dev.belay.decision.server.ServerState;
import dev.belay.decision.site.SiteConcerns;
import dev.belay.feature.Feature;
import dev.belay.feature.NodeContext;
import dev.belay.http.ApiContext;
import dev.belay.http.HandlerGroup;
import dev.belay.http.Resource;
import dev.belay.os.Await;
import dev.belay.os.PeriodicTask;
import dev.belay.qemu.site.Standbys;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Supplier;

/** Wires up replication to other sites. */
public final class SiteFeature {
    /** A takeover should not wait for the next tick. */
    private static final Duration KEEPER_INTERVAL = Duration.ofMillis(500);

    private static final Duration CLEANUP_INTERVAL = Duration.ofSeconds(15);

    private SiteFeature() {}

    /** Creates the feature. A witness has no standbys. */
    public static Feature of(NodeContext node, Optional<Standbys> standbys) {
        var settings = node.settings();
        var context =
                new SiteContext(
                        node.apiContext(settings.httpEndpoint()),
                        settings.intValue("site.port"),
                        settings.duration("site.silence-before-takeover"));
        var monitor = new SiteMonitor(context);
        var bootId = settings.bootId();
        Supplier<Optional<Replication.Trusted>> self = () -> ownIncarnation(node, bootId);
        var driver = new SiteDriver(context, monitor, node.journal()::isLeader, self);
        var port =
                new SitePort(context, monitor, node.system(), settings.stringValue("site.address"));
        node.statusSources()
                .addConcernSource(() ->
                        node.reader().isCaughtUp()
                                ? SiteConcerns.of(
                                        context.sites(),
                                        node.reader().vms(),
                                        monitor::lacksOwner,
                                        monitor::statusOf)
                                : List.of());
        node.statusSources().setStandbyLookup(monitor::statusOf);
        var tasks = new ArrayList<PeriodicTask>();
        tasks.add(
                new PeriodicTask(
                        "site-port",
                        "listen for other sites (belay.site.port)",
                        port::openIfNeeded));
        tasks.add(
                new PeriodicTask("sites", "watch the other sites", driver::tick)
                        .onClose(() -> {
                            driver.close();
                            context.close();
                        }));
        standbys.map(files -> new StandbyKeeper(context, monitor, files, self))
                .ifPresent(keeper -> {
                    tasks.add(
                            new PeriodicTask(
                                            "standbys",
                                            "update the standbys",
                                            KEEPER_INTERVAL,
                                            () ->
                                                    context.sites().certificate().isPresent()
                                                            ? KEEPER_INTERVAL
                                                            : Duration.ofSeconds(2),
                                            keeper::tick)
                                    .onClose(keeper::close));
                    tasks.add(
                            new PeriodicTask(
                                    "standby-cleanup",
                                    "remove the files of former standbys",
                                    CLEANUP_INTERVAL,
                                    () -> CLEANUP_INTERVAL,
                                    () ->
                                            Await.result(
                                                    HandlerGroup.runOnPlatformThread(
                                                            "standby-cleanup",
                                                            keeper::deleteUnneededFiles))));
                });
        return new Feature(_ -> resources(context, monitor), tasks);
    }

    /** Returns the handlers alone, which see no other site until they call it. */
    public static List<Resource> resources(ApiContext api, int port, Duration silence) {
        var context = new SiteContext(api, port, silence);
        return resources(context, new SiteMonitor(context));
    }

    private static List<Resource> resources(SiteContext context, SiteMonitor monitor) {
        return List.of(
                new SiteResource(context, monitor),
                new ReplicationResource(context, monitor),
                new TakeoverResource(context, monitor));
    }

    /** After a reboot, the cluster log still has the old incarnation for a moment. */
    private static Optional<Replication.Trusted> ownIncarnation(NodeContext node, String bootId) {
        return node.model()
                .server(node.settings().self().name())
                .flatMap(ServerState::asLive)
                .map(ServerState.Live::server)
                .filter(server -> server.bootId().equals(bootId))
                .map(server -> new Replication.Trusted(server.name(), server.incarnation()));
    }
}

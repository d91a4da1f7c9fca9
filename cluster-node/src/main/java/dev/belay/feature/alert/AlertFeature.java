package dev.belay.feature.alert;

import dev.belay.cluster.Singletons;
import dev.belay.cluster.liveness.NodeReport;
import dev.belay.cluster.liveness.NodeReports;
import dev.belay.config.HostAddress;
import dev.belay.config.MailAccount;
import dev.belay.config.NodeSettings;
import dev.belay.decision.task.ActivityBacklog;
import dev.belay.feature.Feature;
import dev.belay.feature.NodeContext;
import dev.belay.feature.status.SpeedMonitor;
import dev.belay.http.ApiContext;
import dev.belay.http.Endpoint;
import dev.belay.http.HandlerGroup;
import dev.belay.http.QueryParameters;
import dev.belay.http.Resource;
import dev.belay.http.Responses;
import dev.belay.os.Await;
import java.time.Clock;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.function.LongFunction;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * Sets up alert delivery on a node, and the exchange of {@link NodeReport}s with the other nodes. A
 * report contains the node's console URL and its concerns, which are problems that need an
 * administrator's attention.
 */
public final class AlertFeature {
    private AlertFeature() {}

    public static Feature of(
            NodeContext node,
            Endpoint endpoint,
            BooleanSupplier allowsRemoteLogin,
            LongFunction<Optional<ActivityBacklog>> activity) {
        var settings = node.settings();
        var self = settings.self();
        Function<MailAccount, AlertMailer> mailers =
                account ->
                        new AlertMailer(
                                account,
                                HostAddress.toSmtpGreetingName(self.address()),
                                () -> clusterIdentity(settings));
        var transports =
                new AlertTransports(
                        settings.stringValue("alerts.command"),
                        new Webhook(
                                settings.stringValue("alerts.webhook"),
                                settings.stringValue("alerts.webhook-format")),
                        settings.mail().map(mailers));
        var alerts =
                new AlertService(
                        node.reader(),
                        self.name(),
                        node.journal()::isLeader,
                        Clock.systemUTC(),
                        transports,
                        mailers,
                        new ActivityForwarder.Source(
                                activity,
                                input ->
                                        Await.result(
                                                node.entities()
                                                        .request(
                                                                Singletons.ALERT_RECEIVERS,
                                                                input,
                                                                Optional.empty()))),
                        settings.stringValue("alerts.heartbeat-url"),
                        settings.dataDir());
        var selfSignedValidity =
                endpoint.remoteAccess().map(remoteAccess -> remoteAccess.certificate().validity());
        var expiryRemedy =
                "Restart that node to generate a new certificate. The fingerprint will change.";
        var speedMonitor = SpeedMonitor.of(settings, node.reader());
        Supplier<NodeReport> localReport =
                () ->
                        new NodeReport(
                                endpoint.consoleUrl(
                                                HostAddress.withBrackets(self.address()),
                                                allowsRemoteLogin.getAsBoolean())
                                        .orElse(""),
                                !alerts.undeliveredConcernIds().isEmpty(),
                                Stream.of(
                                                alerts.deliveryConcerns(),
                                                speedMonitor.concerns(),
                                                node.statusSources().ownConcerns(),
                                                node.inspector()
                                                        .map(inspector ->
                                                                inspector.concerns(self.name()))
                                                        .orElse(List.of()),
                                                selfSignedValidity
                                                        .flatMap(period ->
                                                                period.certificateExpiryConcern(
                                                                        self.name(),
                                                                        expiryRemedy,
                                                                        Instant.now()))
                                                        .stream()
                                                        .toList())
                                        .flatMap(List::stream)
                                        .toList(),
                                alerts.sentConcernIds());
        var reports =
                new NodeReports(
                        settings.nodeDirectory(), settings.livenessPorts().node(), localReport);
        node.livenessPort().setReportSupplier(localReport);
        node.statusSources().setReportLookup(reports::reportOf);
        return new Feature(
                api -> resources(api, alerts::sendTestAlert),
                Stream.concat(
                                alerts.tasks().stream(),
                                Stream.of(
                                        reports.createTask(node.beacons()),
                                        speedMonitor.createTask()))
                        .toList());
    }

    /**
     * Returns the route for testing alerts.
     *
     * @param sendTestAlert sends a test alert through all channels, and blocks until each has a
     *     result
     */
    public static List<Resource> resources(
            ApiContext api, Supplier<List<DeliveryResult>> sendTestAlert) {
        return List.of(
                new AlertChannelResource(api),
                routes ->
                        routes.on(
                                "testAlerts",
                                request -> {
                                    QueryParameters.parseAndValidate(request);
                                    return Responses.json(
                                            200, HandlerGroup.callBlocking(sendTestAlert));
                                }));
    }

    /** Returns a string that distinguishes this cluster from others. */
    private static String clusterIdentity(NodeSettings settings) {
        return settings.nodeDirectory().nodes().stream()
                .map(node -> node.name() + " " + node.address())
                .min(String::compareTo)
                .orElseThrow();
    }
}

package dev.belay.feature.alert;

import dev.belay.http.Handlers;
import dev.belay.cluster.NodeReport;
import dev.belay.cluster.NodeReports;
import dev.belay.config.HostAddress;
import dev.belay.config.NodeSettings;
import dev.belay.feature.Feature;
import dev.belay.feature.NodeContext;
import dev.belay.http.Answers;
import dev.belay.http.Endpoint;
import dev.belay.http.Query;
import dev.belay.http.Resource;
import dev.belay.tls.ServerCertificate;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Instant;
import java.util.List;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import java.util.stream.Stream;

/** Wires up a node's alerts, and the report about itself that it shares with the other nodes. */
public final class AlertFeature {
    private AlertFeature() {}

    /**
     * @param allowsRemoteLogin whether people can log in from other machines
     */
    public static Feature of(
            NodeContext node, Endpoint endpoint, BooleanSupplier allowsRemoteLogin) {
        var settings = node.settings();
        var self = settings.self();
        var ways =
                new AlertTransports(
                        settings.text("alerts.command"),
                        new Webhook(
                                settings.text("alerts.webhook"),
                                settings.text("alerts.webhook-format")),
                        settings.mail()
                                .map(account ->
                                        new AlertMail(
                                                account,
                                                HostAddress.inGreetings(self.address()),
                                                () -> firstNode(settings))));
        var alerts =
                new AlertService(
                        node.reader(),
                        self.name(),
                        node.journal()::isLeader,
                        Clock.systemUTC(),
                        ways,
                        settings.text("alerts.heartbeat-url"),
                        settings.dataDir());
        // Read once: the node serves this certificate until it restarts, whatever becomes of the
        // file.
        var file = settings.text("http.certificate");
        var validity =
                file.isEmpty()
                        ? endpoint.outer().map(outer -> outer.certificate().validity())
                        : ServerCertificate.validity(Path.of(file));
        var remedy =
                file.isEmpty()
                        ? "Restart that node to generate a new certificate. The fingerprint will change."
                        : "Renew %s, then restart that node.".formatted(file);
        Supplier<NodeReport> own =
                () ->
                        new NodeReport(
                                endpoint.consoleUrl(
                                                HostAddress.beforePort(self.address()),
                                                allowsRemoteLogin.getAsBoolean())
                                        .orElse(""),
                                !alerts.undelivered().isEmpty(),
                                Stream.concat(
                                                Stream.concat(
                                                        alerts.problems().stream(),
                                                        node.hypervisor().stream()
                                                                .flatMap(server ->
                                                                        server
                                                                                .concerns(
                                                                                        self.name())
                                                                                .stream())),
                                                validity
                                                        .flatMap(period ->
                                                                period.ofCertificate(
                                                                        self.name(),
                                                                        remedy,
                                                                        Instant.now()))
                                                        .stream())
                                        .toList());
        var reports = new NodeReports(settings.directory(), settings.lifelines().node(), own);
        node.lifeline().reportIs(own);
        node.notices().reportsAre(reports::of);
        return new Feature(
                _ -> resources(alerts::test),
                Stream.concat(alerts.tasks().stream(), Stream.of(reports.task())).toList());
    }

    /**
     * @param test sends a test alert by all channels, and blocks until they have answered
     */
    public static List<Resource> resources(Supplier<List<Delivery>> test) {
        return List.of(routes ->
                routes.on(
                        "testAlerts",
                        request -> {
                            Query.of(request);
                            return Answers.json(200, Handlers.idle(test));
                        }));
    }

    /** Tells this cluster from others, whose nodes have other addresses. */
    private static String firstNode(NodeSettings settings) {
        return settings.directory().nodes().stream()
                .map(node -> node.name() + " " + node.address())
                .min(String::compareTo)
                .orElseThrow();
    }
}

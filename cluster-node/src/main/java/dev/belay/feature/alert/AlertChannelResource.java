package dev.belay.feature.alert;

import dev.belay.cluster.Singletons;
import dev.belay.config.AlertSettings;
import dev.belay.decision.access.AccessStateMachine;
import dev.belay.decision.access.Secret;
import dev.belay.decision.alert.AlertReceivers;
import dev.belay.decision.alert.AlertReceivers.MailReceiver;
import dev.belay.decision.alert.AlertReceivers.Receiver;
import dev.belay.decision.alert.AlertReceivers.SnmpUser;
import dev.belay.decision.alert.AlertReceivers.WebhookReceiver;
import dev.belay.http.ApiContext;
import dev.belay.http.QueryParameters;
import dev.belay.http.RequestBody;
import dev.belay.http.Resource;
import dev.belay.http.Responses;
import dev.belay.http.RouteTable;
import dev.belay.input.FieldReader;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.apache.pekko.http.javadsl.model.HttpEntity;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;

/** Serves {@code /alert-channels}. */
public record AlertChannelResource(ApiContext api) implements Resource {
    private static final int MAX_TEXT_LENGTH = 2000;

    /** It has only the URL's host, because the rest is secret. */
    public record WebhookView(String name, String host, String format, String type) {}

    public record MailView(
            String name,
            String to,
            String server,
            int port,
            String tls,
            String user,
            String from,
            String type) {}

    /** The user, authentication and engine ID are empty for version 2c. */
    public record SnmpView(
            String name,
            String type,
            String server,
            int port,
            boolean inform,
            String user,
            String authentication,
            boolean encrypted,
            String engineId) {}

    public record SyslogView(
            String name,
            String type,
            String server,
            int port,
            String tls,
            String caCertificate,
            String facility,
            boolean activity) {}

    @Override
    public void register(RouteTable routes) {
        routes.on("listAlertChannels", this::list);
        routes.onWithPathParameter("setAlertChannel", this::set);
        routes.onWithPathParameter("removeAlertChannel", this::remove);
    }

    private static Record view(Receiver receiver) {
        return switch (receiver) {
            case WebhookReceiver(var name, var url, var format) ->
                    new WebhookView(
                            name,
                            url.value().replaceFirst("^https?://([^/?#]*@)?([^/?#]*).*", "$2"),
                            format,
                            "webhook");
            case AlertReceivers.SnmpReceiver(
                            var name,
                            var server,
                            var port,
                            _,
                            var user,
                            var informs) ->
                    new SnmpView(
                            name,
                            "snmp",
                            server,
                            port,
                            informs,
                            user.map(SnmpUser::name).orElse(""),
                            user.map(SnmpUser::authentication).orElse(""),
                            user.filter(known -> !known.privacyPassword().value().isEmpty())
                                    .isPresent(),
                            user.map(SnmpUser::engineId).orElse(""));
            case AlertReceivers.SyslogReceiver syslog ->
                    new SyslogView(
                            syslog.name(),
                            "syslog",
                            syslog.server(),
                            syslog.port(),
                            syslog.usesTls() ? "on" : "off",
                            syslog.caCertificate(),
                            syslog.facility(),
                            syslog.sendsActivity());
            case MailReceiver mail ->
                    new MailView(
                            mail.name(),
                            mail.to(),
                            mail.server(),
                            mail.port(),
                            mail.tls(),
                            mail.user(),
                            mail.from(),
                            "mail");
        };
    }

    private HttpResponse list(HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        return api.respondWith(
                api.state(Singletons.ALERT_RECEIVERS).all().stream()
                        .map(AlertChannelResource::view)
                        .toList());
    }

    private HttpResponse set(String name, HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        var receiver =
                RequestBody.read(
                        (HttpEntity.Strict) request.entity(),
                        "url for a webhook, to and server for mail, or type and server for SNMP and syslog",
                        fields -> read(name, fields));
        submit(request, new AlertReceivers.SetReceiver(receiver));
        return Responses.json(200, view(receiver));
    }

    private HttpResponse remove(String name, HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        submit(request, new AlertReceivers.RemoveReceiver(name));
        return Responses.json(200, Map.of("removed", name));
    }

    private void submit(HttpRequest request, AlertReceivers.Input input) {
        api.submitAndCatchUp(request, "change an alert channel", Singletons.ALERT_RECEIVERS, input);
    }

    private Receiver read(String name, FieldReader fields) {
        AccessStateMachine.findNameError(name).ifPresent(error -> fields.addError("name", error));
        var type =
                MonitoringReceivers.choice(
                                fields, "type", Set.of("webhook", "mail", "snmp", "syslog"))
                        .orElse(fields.has("to") || fields.has("server") ? "mail" : "webhook");
        if (!fields.has("type") && fields.has("server") && !fields.has("to")) {
            fields.addError("type", "missing; set snmp or syslog, unless this is a mail channel");
        }
        return switch (type) {
            case "mail" -> readMail(name, fields);
            case "snmp" ->
                    MonitoringReceivers.readSnmp(
                            name, fields, api.state(Singletons.ALERT_RECEIVERS).find(name));
            case "syslog" -> MonitoringReceivers.readSyslog(name, fields);
            default -> readWebhook(name, fields);
        };
    }

    private static WebhookReceiver readWebhook(String name, FieldReader fields) {
        var url = fields.secret("url", MAX_TEXT_LENGTH).map(String::strip);
        if (url.flatMap(text -> AlertSettings.findError("webhook", text)).isPresent()) {
            fields.addError("url", "expected an HTTP or HTTPS URL");
        }
        return new WebhookReceiver(
                name,
                new Secret(fields.required("url", url, "an HTTP or HTTPS URL")),
                setting(fields, "format", "webhook-format").orElse("auto"));
    }

    /**
     * An omitted password keeps the current one, unless it would go to another server or with less
     * protection.
     */
    private MailReceiver readMail(String name, FieldReader fields) {
        var server =
                fields.required(
                        "server", setting(fields, "server", "mail.server"), "the mail server");
        int port = fields.number("port", 0, MonitoringReceivers.MAX_PORT, Optional.of(0));
        var tls = setting(fields, "tls", "mail.tls").orElse("starttls");
        var user = fields.text("user", MAX_TEXT_LENGTH).orElse("");
        var password =
                fields.secret("password", MAX_TEXT_LENGTH)
                        .or(() ->
                                api.state(Singletons.ALERT_RECEIVERS)
                                        .find(name)
                                        .filter(MailReceiver.class::isInstance)
                                        .map(MailReceiver.class::cast)
                                        .filter(old ->
                                                old.server().equals(server)
                                                        && old.port() == port
                                                        && old.tls().equals(tls)
                                                        && old.user().equals(user))
                                        .map(old -> old.password().value()));
        if (!user.isEmpty() && tls.equals("off") && !AlertSettings.isLocalServer(server)) {
            fields.addError(
                    "tls", "must be starttls or on; otherwise the password is sent unencrypted");
        }
        return new MailReceiver(
                name,
                fields.required("to", setting(fields, "to", "mail.to"), "the recipients"),
                server,
                port,
                tls,
                user,
                new Secret(
                        user.isEmpty()
                                ? ""
                                : fields.required(
                                        "password",
                                        password,
                                        "the user's password, again if the server is new")),
                setting(fields, "from", "mail.from").orElse(""));
    }

    private static Optional<String> setting(FieldReader fields, String field, String key) {
        var value = fields.text(field, MAX_TEXT_LENGTH);
        value.flatMap(text -> AlertSettings.findError(key, text))
                .ifPresent(error -> fields.addError(field, error));
        return value;
    }
}

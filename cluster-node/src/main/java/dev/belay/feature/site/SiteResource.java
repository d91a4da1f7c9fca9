package dev.belay.feature.site;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.belay.cluster.Singletons;
import dev.belay.cluster.version.ClusterFeature;
import dev.belay.decision.Replication.Role;
import dev.belay.decision.SiteInput;
import dev.belay.decision.access.Secret;
import dev.belay.decision.site.SiteSteps;
import dev.belay.decision.site.Sites;
import dev.belay.decision.site.Sites.Site;
import dev.belay.decision.status.Phrases;
import dev.belay.decision.vm.state.VmState;
import dev.belay.feature.access.Secrets;
import dev.belay.feature.vm.VmResource;
import dev.belay.http.Caller;
import dev.belay.http.ExceptionMapper;
import dev.belay.http.HandlerGroup;
import dev.belay.http.ProblemException;
import dev.belay.http.QueryParameters;
import dev.belay.http.RequestBody;
import dev.belay.http.Resource;
import dev.belay.http.Responses;
import dev.belay.http.RouteTable;
import dev.belay.input.FieldReader;
import dev.belay.os.Await;
import dev.belay.os.TimeMark;
import dev.belay.qemu.site.SiteWire;
import dev.belay.tls.SelfSignedCertificate;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Base64;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeoutException;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.apache.pekko.http.javadsl.model.HttpEntity;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;

/** Serves {@code /sites}. */
public final class SiteResource implements Resource {
    private static final Duration INVITATION_LIFETIME = Duration.ofDays(1);
    private static final Duration PORT_WAIT = Duration.ofSeconds(5);
    private static final String INVITATION_PREFIX = "site1.";
    private static final int MAX_INVITATION_LENGTH = 16 * 1024;

    private final SiteContext context;
    private final SiteMonitor monitor;

    /**
     * Another site.
     *
     * @param networks each as HERE=THERE, like {@code files}
     * @param contactAt when it last answered this node
     * @param problem why it does not answer, or empty
     */
    public record SiteView(
            String name,
            boolean paired,
            List<String> addresses,
            List<String> ownAddresses,
            List<String> networks,
            List<String> files,
            int limitMbit,
            Optional<Instant> contactAt,
            String problem) {}

    public record InvitationView(String invitation, Instant expires) {}

    SiteResource(SiteContext context, SiteMonitor monitor) {
        this.context = context;
        this.monitor = monitor;
    }

    @Override
    public void register(RouteTable routes) {
        routes.on(
                "listSites",
                request -> {
                    QueryParameters.parseAndValidate(request);
                    return context.api()
                            .respondWith(context.sites().all().stream().map(this::viewOf).toList());
                });
        routes.onWithPathParameter("inviteSite", this::invite);
        routes.onWithPathParameter("setSite", this::set);
        routes.onWithPathParameter("removeSite", this::remove);
    }

    private SiteView viewOf(Site site) {
        var link = monitor.linkTo(site.name());
        Function<List<Sites.Mapping>, List<String>> texts =
                mappings ->
                        mappings.stream()
                                .map(mapping -> mapping.here() + "=" + mapping.there())
                                .toList();
        var settings = site.settings();
        return new SiteView(
                site.name(),
                site.peer().isPresent(),
                site.peer().map(Sites.Peer::addresses).orElse(List.of()),
                context.ownAddresses(settings),
                texts.apply(settings.networks()),
                texts.apply(settings.files()),
                settings.limitMbit(),
                link.contactAt(),
                link.problem());
    }

    private HttpResponse invite(String name, HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        var existing = context.sites().find(parseName(name));
        var settings =
                RequestBody.read(
                        (HttpEntity.Strict) request.entity(),
                        "networks, files, limitMbit and ownAddresses",
                        fields -> readSettings(fields, existing));
        var invitation =
                new Sites.Invitation(
                        new Secret(Secrets.newJoinToken()),
                        Instant.now().plus(INVITATION_LIFETIME));
        var contact = ownContact(request, settings, invitation.token().value());
        submit(
                request,
                new Sites.SetSite(
                        existing,
                        new Site(
                                name,
                                settings,
                                existing.flatMap(Site::peer),
                                Optional.of(invitation))));
        return Responses.json(
                200,
                new InvitationView(
                        INVITATION_PREFIX
                                + Base64.getUrlEncoder()
                                        .withoutPadding()
                                        .encodeToString(SiteWire.toJson(contact).getBytes(UTF_8)),
                        invitation.expiresAt()));
    }

    private SiteMessages.Contact ownContact(
            HttpRequest request, Sites.Settings settings, String token) {
        requireSupport(context);
        if (context.sites().certificate().isEmpty()) {
            submit(
                    request,
                    new Sites.SetCertificate(
                            new Secret(SelfSignedCertificate.createPinned(Instant.now()))));
        }
        var certificate =
                context.certificate()
                        .orElseThrow(() ->
                                new ProblemException(
                                        ExceptionMapper.notResponding(new TimeoutException())));
        return new SiteMessages.Contact(
                context.ownAddresses(settings), certificate.fingerprint().value(), token);
    }

    private record Change(Sites.Settings settings, Optional<String> invitation) {}

    private HttpResponse set(String name, HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        var existing = context.sites().find(parseName(name));
        var change =
                RequestBody.read(
                        (HttpEntity.Strict) request.entity(),
                        "invitation, networks, files, limitMbit and ownAddresses",
                        fields ->
                                new Change(
                                        readSettings(fields, existing),
                                        fields.secret("invitation", MAX_INVITATION_LENGTH)));
        var site =
                change.invitation()
                        .map(text ->
                                new Site(
                                        name,
                                        change.settings(),
                                        Optional.of(
                                                pair(
                                                        request,
                                                        name,
                                                        parseInvitation(text),
                                                        change.settings())),
                                        Optional.empty()))
                        .or(() ->
                                existing.map(known ->
                                        new Site(
                                                name,
                                                change.settings(),
                                                known.peer(),
                                                known.invitation())))
                        .orElseThrow(() -> noSuchSite(name));
        submit(request, new Sites.SetSite(existing, site));
        return Responses.json(200, viewOf(site));
    }

    static SiteMessages.Contact parseInvitation(String text) {
        try {
            if (text.strip().startsWith(INVITATION_PREFIX)) {
                return SiteWire.parse(
                        Base64.getUrlDecoder()
                                .decode(text.strip().substring(INVITATION_PREFIX.length())),
                        SiteMessages.Contact.class);
            }
        } catch (IOException | IllegalArgumentException _) {
            // The reason could quote a part of the secret.
        }
        throw ProblemException.invalidParameter(
                "This is not a whole invitation." + VmResource.NOTHING_CHANGED,
                "Copy all of what belay site invite has printed at the other site.");
    }

    private Sites.Peer pair(
            HttpRequest request, String name, SiteMessages.Contact other, Sites.Settings settings) {
        var own = ownContact(request, settings, Secrets.newJoinToken());
        if (own.fingerprint().equals(other.fingerprint())) {
            throw ProblemException.conflict(
                    "This invitation comes from this cluster." + VmResource.NOTHING_CHANGED,
                    "Run belay site add at the other site.");
        }
        context.sites().all().stream()
                .filter(site ->
                        !site.name().equals(name)
                                && site.peer()
                                        .filter(peer ->
                                                peer.fingerprint().equals(other.fingerprint()))
                                        .isPresent())
                .findFirst()
                .ifPresent(site -> {
                    throw ProblemException.conflict(
                            "That cluster is already paired, as site %s.%s"
                                    .formatted(site.name(), VmResource.NOTHING_CHANGED),
                            "Use that name.");
                });
        return HandlerGroup.callBlocking(() -> {
            try (var client = new SiteClient(other.fingerprint())) {
                callUntilPortIsOpen(client, other, new SiteMessages.Pair(own, settings.networks()));
                return new Sites.Peer(
                        other.addresses(), other.fingerprint(), new Secret(own.token()));
            } catch (IOException e) {
                throw ProblemException.conflict(
                        "Cannot pair with site %s. %s.".formatted(name, SiteContext.describe(e)),
                        "Make a new invitation. If this node cannot reach %s, give it other addresses with --address."
                                .formatted(String.join(", ", other.addresses())));
            }
        });
    }

    /** The other site opens its port only after its first invitation. */
    private static void callUntilPortIsOpen(
            SiteClient client, SiteMessages.Contact other, SiteMessages.Pair request)
            throws IOException {
        var deadline = TimeMark.after(PORT_WAIT);
        while (true) {
            try {
                var _ = client.call(other.toPeer(), "pair", request, SiteClient.TIMEOUT);
                return;
            } catch (IOException e) {
                if (e instanceof SiteClient.RefusedException
                        || deadline.hasPassed()
                        || !Await.sleepMillis(250)) {
                    throw e;
                }
            }
        }
    }

    private HttpResponse remove(String name, HttpRequest request) {
        boolean isForced = QueryParameters.parseAndValidate(request, "force").flag("force", false);
        if (context.sites().find(parseName(name)).isEmpty()) {
            throw noSuchSite(name);
        }
        var shared =
                context.sharedVms().stream()
                        .filter(vm ->
                                SiteContext.replicationOf(vm).site().equals(name)
                                        && !SiteContext.replicationOf(vm).alone())
                        .toList();
        if (!shared.isEmpty() && !isForced) {
            throw ProblemException.conflict(
                    "Site %s still shares %s with this one.%s"
                            .formatted(
                                    name,
                                    Phrases.joinNames(
                                            shared.stream().map(VmState.Present::name).toList()),
                                    VmResource.NOTHING_CHANGED),
                    "Stop the replication, and delete the standbys. If that site is gone for good, and runs none of these VMs, add --force.");
        }
        for (var vm : shared) {
            var own = SiteContext.replicationOf(vm);
            if (own.role().isOwner()) {
                context.send(
                        vm.name(),
                        SiteSteps.step(own, new SiteInput.Separate(true)),
                        Caller.of(request));
            } else if (own.role() == Role.STANDBY) {
                context.send(
                        vm.name(),
                        SiteSteps.step(own, new SiteInput.Follow(0, Optional.empty())),
                        Caller.of(request));
            }
        }
        submit(request, new Sites.RemoveSite(name));
        return HttpResponse.create().withStatus(204);
    }

    /** A field that is missing keeps its value. */
    private Sites.Settings readSettings(FieldReader fields, Optional<Site> existing) {
        var old = existing.map(Site::settings).orElse(Sites.Settings.NONE);
        Predicate<String> isPath =
                text ->
                        text.startsWith("/")
                                && Path.of(text)
                                        .normalize()
                                        .toString()
                                        .equals(text.replaceFirst("(?<=.)/$", ""));
        return new Sites.Settings(
                readList(
                        fields,
                        "networks",
                        old.networks(),
                        "bridges as HERE=THERE, such as br0=br1 or br0:10=br1:20",
                        text -> mapping(text, SiteMessages::isNetwork)),
                readList(
                        fields,
                        "files",
                        old.files(),
                        "an absolute path, or two as HERE=THERE",
                        text -> mapping(text, isPath)),
                fields.number(
                        "limitMbit", 0, SiteMessages.MAX_LIMIT_MBIT, Optional.of(old.limitMbit())),
                readList(
                        fields,
                        "ownAddresses",
                        old.ownAddresses(),
                        "HOST or HOST:PORT",
                        text ->
                                Stream.of(
                                                text,
                                                text + ":" + context.port(),
                                                "[%s]:%d".formatted(text, context.port()))
                                        .filter(SiteMessages::isAddress)
                                        .findFirst()));
    }

    private static <T> List<T> readList(
            FieldReader fields,
            String field,
            List<T> current,
            String expected,
            Function<String, Optional<T>> parser) {
        return !fields.has(field)
                ? current
                : fields.list(
                        field,
                        SiteMessages.MAX_ADDRESSES,
                        element -> {
                            var text = element.node().asString("");
                            var value =
                                    Optional.of(text)
                                            .filter(_ ->
                                                    text.length() <= 2048
                                                            && text.chars()
                                                                    .noneMatch(
                                                                            Character
                                                                                    ::isISOControl))
                                            .flatMap(parser);
                            if (value.isEmpty()) {
                                fields.addError(
                                        element.field(),
                                        "expected %s, but got '%s'"
                                                .formatted(
                                                        expected, FieldReader.toDisplayText(text)));
                            }
                            return value;
                        });
    }

    private static Optional<Sites.Mapping> mapping(String text, Predicate<String> isValid) {
        var parts = List.of(text.split("=", -1));
        return Optional.of(new Sites.Mapping(parts.getFirst(), parts.getLast()))
                .filter(_ -> parts.size() <= 2 && parts.stream().allMatch(isValid));
    }

    private void submit(HttpRequest request, Sites.Input input) {
        context.api().submitAndCatchUp(request, "change a site", Singletons.SITES, input);
    }

    static String parseName(String name) {
        if (!name.matches("[a-z0-9][a-z0-9-]{0,30}")) {
            throw ProblemException.invalidParameter(
                    "'%s' is not a valid site name.".formatted(FieldReader.toDisplayText(name)),
                    "Use up to 31 lowercase letters, digits and '-'.");
        }
        return name;
    }

    static ProblemException noSuchSite(String name) {
        return ProblemException.conflict(
                "There is no site named '%s'.%s".formatted(name, VmResource.NOTHING_CHANGED),
                "See: belay site list");
    }

    static void requireSupport(SiteContext context) {
        if (!context.reader().supports(ClusterFeature.SITES)) {
            throw ProblemException.conflict(
                    "This needs the cluster's update to be final.", "See: belay update --help");
        }
    }
}

package dev.belay.feature.vm;

import dev.belay.http.ApiContext;
import dev.belay.http.Problem.Code;
import dev.belay.http.ProblemException;
import dev.belay.http.QueryParameters;
import dev.belay.http.Reauthentication;
import dev.belay.http.ReplyAwaiter;
import dev.belay.http.Resource;
import dev.belay.http.RouteTable;
import dev.belay.replica.GuestEndpoint;
import dev.belay.server.RemoteStreams;
import org.apache.pekko.NotUsed;
import org.apache.pekko.http.javadsl.model.AttributeKeys;
import org.apache.pekko.http.javadsl.model.ContentTypes;
import org.apache.pekko.http.javadsl.model.HttpEntities;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;
import org.apache.pekko.http.javadsl.model.MediaTypes;
import org.apache.pekko.http.javadsl.model.headers.RawHeader;
import org.apache.pekko.http.javadsl.model.ws.BinaryMessage;
import org.apache.pekko.http.javadsl.model.ws.Message;
import org.apache.pekko.http.javadsl.model.ws.WebSocketUpgrade;
import org.apache.pekko.stream.javadsl.Flow;
import org.apache.pekko.stream.javadsl.Source;
import org.apache.pekko.util.ByteString;

/**
 * Serves a guest's screen, serial console, screenshots and IP addresses. The screen and console
 * work even without a guest network.
 */
record GuestResource(ApiContext api) implements Resource {
    /** Some browser-based viewers request this WebSocket subprotocol. */
    private static final String BINARY_SUBPROTOCOL = "binary";

    @Override
    public void register(RouteTable routes) {
        routes.onWithPathParameter("talkToScreen", this::openScreen);
        routes.onWithPathParameter("talkToConsole", this::openConsole);
        routes.onWithPathParameter("takeScreenshot", this::takeScreenshot);
        routes.onWithPathParameter("showAddresses", this::showAddresses);
    }

    private HttpResponse openScreen(String vm, HttpRequest request) {
        return openWebSocket(vm, GuestEndpoint.SCREEN, request);
    }

    private HttpResponse openConsole(String vm, HttpRequest request) {
        return openWebSocket(vm, GuestEndpoint.CONSOLE, request);
    }

    private HttpResponse takeScreenshot(String vm, HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        var streams = openGuestStreams(vm, GuestEndpoint.SCREENSHOT);
        return HttpResponse.create()
                .addHeader(RawHeader.create("Cache-Control", "no-store"))
                .withEntity(
                        HttpEntities.createChunked(
                                MediaTypes.IMAGE_PNG.toContentType(), streams.readOnlySource()));
    }

    private HttpResponse showAddresses(String vm, HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        var streams = openGuestStreams(vm, GuestEndpoint.ADDRESSES);
        return HttpResponse.create()
                .withEntity(
                        HttpEntities.createChunked(
                                ContentTypes.APPLICATION_JSON, streams.readOnlySource()));
    }

    private HttpResponse openWebSocket(String vm, GuestEndpoint endpoint, HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        var upgrade = request.getAttribute(AttributeKeys.webSocketUpgrade);
        var streams = openGuestStreams(vm, endpoint);
        return upgrade.map(handshake -> acceptUpgrade(handshake, streams, request))
                .orElseThrow(() -> upgradeRequiredError(endpoint));
    }

    private static HttpResponse acceptUpgrade(
            WebSocketUpgrade upgrade, RemoteStreams streams, HttpRequest request) {
        var input =
                Flow.of(Message.class).flatMapConcat(GuestResource::toBytes).to(streams.toGuest());
        var output =
                streams.fromGuest()
                        .map(bytes -> (Message) BinaryMessage.create(bytes))
                        .via(Reauthentication.whileAuthenticated(request));
        var flow = Flow.fromSinkAndSourceCoupled(input, output);
        boolean isSubprotocolRequested = false;
        for (var protocol : upgrade.getRequestedProtocols()) {
            isSubprotocolRequested |= protocol.equals(BINARY_SUBPROTOCOL);
        }
        return isSubprotocolRequested
                ? upgrade.handleMessagesWith(flow, BINARY_SUBPROTOCOL)
                : upgrade.handleMessagesWith(flow);
    }

    /**
     * Returns the payload as a stream, because a message may be fragmented. Text messages are
     * accepted too, because clients may use them for keystrokes.
     */
    private static Source<ByteString, NotUsed> toBytes(Message message) {
        return message.isText()
                ? message.asTextMessage()
                        .getStreamedText()
                        .map(ByteString::fromString)
                        .mapMaterializedValue(_ -> NotUsed.getInstance())
                : message.asBinaryMessage()
                        .getStreamedData()
                        .mapMaterializedValue(_ -> NotUsed.getInstance());
    }

    private RemoteStreams openGuestStreams(String name, GuestEndpoint endpoint) {
        var vm = VmResource.parseName(name);
        var state = VmResource.requireVm(api, vm);
        var reply =
                api.replyAwaiter()
                        .awaitWithTimeout(new VmQueries(api).openGuestStreams(state, endpoint));
        return ReplyAwaiter.getOrThrow(
                reply,
                ReplyAwaiter.asConflict(
                        "Check the VM's status: belay vm show %s, or GET /api/v1/vms/%s."
                                .formatted(vm, vm)));
    }

    private static ProblemException upgradeRequiredError(GuestEndpoint endpoint) {
        return new ProblemException(
                Code.UPGRADE_REQUIRED,
                "The guest's %s requires a WebSocket connection.".formatted(endpoint.displayName()),
                endpoint == GuestEndpoint.SCREEN
                        ? "Use belay vm screen <name>, or a viewer such as noVNC. For a screenshot, use GET …/screenshot."
                        : "Use belay vm terminal <name>. For recent output, use GET …/console.");
    }
}

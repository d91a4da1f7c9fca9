package dev.belay.feature.vm;

import dev.belay.http.Admitted;
import dev.belay.http.ApiContext;
import dev.belay.http.Carrier;
import dev.belay.http.Problem.Code;
import dev.belay.http.ProblemException;
import dev.belay.http.Query;
import dev.belay.http.Resource;
import dev.belay.http.RouteTable;
import dev.belay.replica.GuestDoor;
import dev.belay.server.GuestStreams;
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
 * A guest's screen and console: what people use before it has a network, or when that is broken.
 */
record GuestResource(ApiContext api) implements Resource {
    /** What viewers in browsers call a stream of bytes, if they call it anything. */
    private static final String PROTOCOL = "binary";

    @Override
    public void register(RouteTable routes) {
        routes.onNamed("talkToScreen", this::screen);
        routes.onNamed("talkToConsole", this::console);
        routes.onNamed("takeScreenshot", this::screenshot);
        routes.onNamed("showAddresses", this::addresses);
    }

    private HttpResponse screen(String vm, HttpRequest request) {
        return talk(vm, GuestDoor.SCREEN, request);
    }

    private HttpResponse console(String vm, HttpRequest request) {
        return talk(vm, GuestDoor.CONSOLE, request);
    }

    private HttpResponse screenshot(String vm, HttpRequest request) {
        Query.of(request);
        var guest = open(vm, GuestDoor.PICTURE);
        return HttpResponse.create()
                .addHeader(RawHeader.create("Cache-Control", "no-store"))
                .withEntity(
                        HttpEntities.createChunked(
                                MediaTypes.IMAGE_PNG.toContentType(), guest.listening()));
    }

    private HttpResponse addresses(String vm, HttpRequest request) {
        Query.of(request);
        var guest = open(vm, GuestDoor.ADDRESSES);
        return HttpResponse.create()
                .withEntity(
                        HttpEntities.createChunked(
                                ContentTypes.APPLICATION_JSON, guest.listening()));
    }

    private HttpResponse talk(String vm, GuestDoor door, HttpRequest request) {
        Query.of(request);
        var upgrade = request.getAttribute(AttributeKeys.webSocketUpgrade);
        var guest = open(vm, door);
        return upgrade.map(wanted -> answer(wanted, guest, request))
                .orElseThrow(() -> noWebSocket(door));
    }

    private static HttpResponse answer(
            WebSocketUpgrade upgrade, GuestStreams guest, HttpRequest request) {
        var typed = Flow.of(Message.class).flatMapConcat(GuestResource::bytes).to(guest.toGuest());
        var shown =
                guest.fromGuest()
                        .map(bytes -> (Message) BinaryMessage.create(bytes))
                        .via(Admitted.whileIn(request));
        var both = Flow.fromSinkAndSourceCoupled(typed, shown);
        boolean isNamed = false;
        for (var protocol : upgrade.getRequestedProtocols()) {
            isNamed |= protocol.equals(PROTOCOL);
        }
        return isNamed
                ? upgrade.handleMessagesWith(both, PROTOCOL)
                : upgrade.handleMessagesWith(both);
    }

    /** A message may come in parts, and a program may send what people type as text. */
    private static Source<ByteString, NotUsed> bytes(Message message) {
        return message.isText()
                ? message.asTextMessage()
                        .getStreamedText()
                        .map(ByteString::fromString)
                        .mapMaterializedValue(_ -> NotUsed.getInstance())
                : message.asBinaryMessage()
                        .getStreamedData()
                        .mapMaterializedValue(_ -> NotUsed.getInstance());
    }

    private GuestStreams open(String name, GuestDoor door) {
        var vm = VmResource.name(name);
        var there = VmResource.find(api, vm);
        var opened = api.carrier().within(new VmQueries(api).open(there, door));
        return Carrier.done(
                opened,
                Carrier.conflict(
                        "Check the VM's status: belay vm show %s, or GET /api/v1/vms/%s."
                                .formatted(vm, vm)));
    }

    private static ProblemException noWebSocket(GuestDoor door) {
        return new ProblemException(
                Code.UPGRADE_REQUIRED,
                "The guest's %s requires a WebSocket connection.".formatted(door.word()),
                door == GuestDoor.SCREEN
                        ? "Use belay vm screen <name>, or a viewer such as noVNC. For a screenshot, use GET …/screenshot."
                        : "Use belay vm terminal <name>. For recent output, use GET …/console.");
    }
}

package dev.belay.feature.image;

import dev.belay.http.Handlers;
import dev.belay.cluster.Singletons;
import dev.belay.decision.access.Asked;
import dev.belay.decision.access.Role;
import dev.belay.decision.image.ImageInput;
import dev.belay.decision.image.ImageUsers;
import dev.belay.decision.image.Images;
import dev.belay.entity.Reply;
import dev.belay.http.Answers;
import dev.belay.http.ApiContext;
import dev.belay.http.Caller;
import dev.belay.http.Carrier;
import dev.belay.http.HttpApi;
import dev.belay.http.Problem;
import dev.belay.http.Problem.Code;
import dev.belay.http.ProblemException;
import dev.belay.http.Query;
import dev.belay.http.Resource;
import dev.belay.http.RouteTable;
import dev.belay.http.Tasks;
import dev.belay.job.Progress;
import dev.belay.model.ClusterImage;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.server.ServerDesk;
import dev.belay.tls.Trust;
import java.net.InetAddress;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;
import org.apache.pekko.stream.javadsl.Source;

/** {@code /images}: what disks begin as and CD drives have, the same on all servers. */
public record ImageResource(ApiContext api, Importer importer, Optional<ImageTransfer> transfers)
        implements Resource {
    private static final String PATH = "/api/v1/images";
    private static final String EXISTING = "List images: belay image list, or GET " + PATH;

    /** Makes a cluster image from a file on this server. */
    public interface Importer {
        /** The stream reports progress; closing it cancels the import. */
        CompletionStage<Reply<Source<Progress, ?>>> add(String name, String file, Asked by);
    }

    /**
     * What the API shows of one.
     *
     * @param bytes so much room it takes on each server
     * @param servers those that have it whole, of those that answer
     * @param vms those whose specifications name it, as far as the caller may see them
     */
    public record ImageView(
            String name,
            boolean medium,
            int sizeMiB,
            long bytes,
            String sha256,
            List<ServerName> servers,
            List<LackingServer> lacking,
            List<VmName> vms) {}

    /**
     * A server that answers and does not have the image whole.
     *
     * @param why for people
     */
    public record LackingServer(ServerName server, String why) {}

    @Override
    public void register(RouteTable routes) {
        routes.on("listImages", this::list);
        routes.onNamed("addImage", this::add);
        routes.onNamed(HttpApi.UPLOAD, this::upload);
        routes.onNamed("removeImage", this::remove);
    }

    private HttpResponse list(HttpRequest request) {
        Query.of(request);
        var caller = Caller.of(request);
        var copies = copies();
        return Answers.json(
                200,
                api.state(Singletons.IMAGES).all().stream()
                        .map(image -> view(image, copies, caller::mayAskFor))
                        .toList(),
                Answers.current(api.reader().isCurrent()));
    }

    private ImageView view(
            ClusterImage image,
            Map<ServerName, Map<String, String>> copies,
            Predicate<VmName> isSeen) {
        var servers =
                copies.keySet().stream().sorted(Comparator.comparing(ServerName::value)).toList();
        return new ImageView(
                image.name(),
                image.medium(),
                image.sizeMiB(),
                image.bytes(),
                image.sum(),
                servers.stream().filter(server -> why(copies, server, image).isEmpty()).toList(),
                servers.stream()
                        .filter(server -> !why(copies, server, image).isEmpty())
                        .map(server -> new LackingServer(server, why(copies, server, image)))
                        .toList(),
                ImageUsers.of(image, api.reader().vms()).stream().filter(isSeen).toList());
    }

    private static String why(
            Map<ServerName, Map<String, String>> copies, ServerName server, ClusterImage image) {
        return copies.getOrDefault(server, Map.of())
                .getOrDefault(image.reference(), "not transferred yet");
    }

    private HttpResponse add(String name, HttpRequest request) {
        var query = Query.of(request, "from", "url", "sha256", "allowLocal");
        if (query.text("url").isPresent()) {
            return download(name, query, request);
        }
        if (query.flag("allowLocal", false)) {
            throw new ProblemException(
                    Code.INVALID_PARAMETER,
                    "Parameter 'allowLocal' applies only to 'url'. Nothing was changed.",
                    "Remove it.");
        }
        var expected = ExpectedChecksum.of(query);
        var file =
                query.text("from")
                        .filter(path -> path.startsWith("/"))
                        .orElseThrow(() ->
                                new ProblemException(
                                        Code.INVALID_PARAMETER,
                                        "Parameter 'from' must be the absolute path of a file on the server that receives the request. Nothing was changed.",
                                        "For example: ?from=/srv/debian.qcow2"));
        var by = Caller.of(request).asksFor(ImageInput.AddImage.class);
        refuseName(name);
        Source<Progress, ?> lines =
                expected.sha256().isPresent()
                        ? new RemoteImages(importer, transfers, expected).verify(name, file, by)
                        : RemoteImages.progress(api.carrier().within(importer.add(name, file, by)));
        return api.tasks().answer(request, "Add image " + name, Optional.empty(), lines);
    }

    private HttpResponse download(String name, Query query, HttpRequest request) {
        var url =
                query.text("url")
                        .flatMap(ImageDownload::webAddress)
                        .filter(_ -> query.text("from").isEmpty())
                        .orElseThrow(() ->
                                new ProblemException(
                                        Code.INVALID_PARAMETER,
                                        "Parameter 'url' must be an HTTP or HTTPS address without credentials, and cannot be combined with 'from'. Nothing was changed.",
                                        "Download other addresses yourself, and upload the file."));
        boolean allowLocal = query.flag("allowLocal", false);
        if (allowLocal && !Caller.of(request).may().role().includes(Role.ADMIN)) {
            throw new ProblemException(
                    Caller.forbidden("Downloading from a local address requires the role admin"));
        }
        var expected = ExpectedChecksum.of(query);
        var download =
                new ImageDownload(
                        new PinnedHttpClient(Tasks.materializer(request), Trust::ofThisMachine),
                        InetAddress::getAllByName,
                        api.reader().nodes());
        var by = Caller.of(request).asksFor(ImageInput.AddImage.class);
        refuseName(name);
        return api.tasks()
                .answer(
                        request,
                        "Download image " + name,
                        Optional.empty(),
                        new RemoteImages(importer, transfers, expected)
                                .download(name, download, url, allowLocal, by));
    }

    private HttpResponse upload(String name, HttpRequest request) {
        var expected = ExpectedChecksum.of(Query.of(request, "sha256"));
        var by = Caller.of(request).asksFor(ImageInput.AddImage.class);
        refuseName(name);
        var lines = new RemoteImages(importer, transfers, expected).upload(name, request, by);
        return api.tasks().answer(request, "Add image " + name, Optional.empty(), lines);
    }

    private void refuseName(String name) {
        if (!ClusterImage.NAME.matcher(name).matches()) {
            throw new ProblemException(
                    Code.INVALID_PARAMETER,
                    "Invalid image name '%s': use 1 to 60 letters, digits, '.', '_' or '-', starting with a letter or digit. Nothing was changed."
                            .formatted(Query.shown(name)),
                    "Choose another name: belay image add <file> --as <name>");
        }
        refuseIfThere(name);
    }

    /** An image that no server has any more can be brought back, with the same bytes. */
    private void refuseIfThere(String name) {
        var known = api.state(Singletons.IMAGES).find(name);
        if (known.isEmpty()) {
            return;
        }
        var copies = copies();
        if (copies.keySet().stream()
                .anyMatch(server -> why(copies, server, known.get()).isEmpty())) {
            throw new ProblemException(
                    Code.CONFLICT,
                    "Image '%s' already exists. Nothing was changed.".formatted(name),
                    "Choose another name, or remove the existing image first: belay image remove "
                            + name);
        }
    }

    /**
     * Somebody may just be making a VM of it, of which this node has not heard. Servers keep the
     * file for a while, and for as long as that VM names it.
     */
    private HttpResponse remove(String name, HttpRequest request) {
        Query.of(request);
        if (!api.reader().isCurrent()) {
            throw new ProblemException(
                    Code.NOT_READY,
                    "Cannot check whether the image is in use, because this node's VM list may be out of date. Nothing was changed.",
                    "Try again in a few seconds, or use another node.");
        }
        var image = api.state(Singletons.IMAGES).find(name).orElseThrow(() -> notFound(name));
        var users = ImageUsers.of(image, api.reader().vms());
        if (!users.isEmpty()) {
            throw inUse(name, users);
        }
        var by = Caller.of(request);
        var wish = new ImageInput.RemoveImage(name);
        api.carrier()
                .carry(
                        new Carrier.Wish(
                                "remove image " + name,
                                PATH,
                                "Retrying is safe: if the image was removed, the retry fails with 'image-not-found'",
                                true),
                        api.entities().request(Singletons.IMAGES, wish, Optional.of(by.asks(wish))),
                        refused -> refused(name, refused));
        return removed(image, by);
    }

    /** Takes the removal back if another node has made a VM of the image meanwhile. */
    private HttpResponse removed(ClusterImage image, Caller by) {
        var name = image.name();
        var users = ImageUsers.of(image, api.reader().vms());
        if (users.isEmpty()) {
            return Answers.json(200, Map.of("name", name));
        }
        var wish = new ImageInput.AddImage(image);
        api.carrier()
                .carry(
                        new Carrier.Wish(
                                "restore image " + name,
                                PATH,
                                "Retrying is safe: the image is kept as long as a VM uses it",
                                true),
                        api.entities().request(Singletons.IMAGES, wish, Optional.of(by.asks(wish))),
                        refused -> refused(name, refused));
        throw inUse(name, users);
    }

    private static ProblemException inUse(String name, List<VmName> users) {
        return new ProblemException(
                Code.CONFLICT,
                "Image '%s' is in use by %s %s. Nothing was changed."
                        .formatted(
                                name,
                                users.size() == 1 ? "VM" : "VMs",
                                users.stream()
                                        .map(VmName::value)
                                        .collect(Collectors.joining(", "))),
                "Eject the image (belay vm eject), or delete the VMs that use it. A mirrored disk no longer needs its image once it holds data: replace image with sizeMiB in the specification (belay vm change -f).");
    }

    private static Problem refused(String name, Reply.Refused<Images> refused) {
        return switch (refused.reason()) {
            case NOT_FOUND -> notFound(name).problem();
            case EXISTS, CONFLICT, UNSUPPORTED ->
                    new Problem(
                            Code.CONFLICT,
                            Carrier.sentence(refused.message()) + " Nothing was changed.",
                            EXISTING);
        };
    }

    private static ProblemException notFound(String name) {
        return new ProblemException(
                Code.IMAGE_NOT_FOUND,
                "Image '%s' not found. Nothing was changed.".formatted(Query.shown(name)),
                EXISTING);
    }

    /** Returns what each server that answers lacks of the images. */
    private Map<ServerName, Map<String, String>> copies() {
        if (api.reader().versionRefusal(ImageFeature.SINCE).isPresent()) {
            return Map.of();
        }
        var answers = Handlers.await(api.servers().askAll(ServerDesk.ListImages::new));
        return answers.entrySet().stream()
                .collect(
                        Collectors.toMap(Map.Entry::getKey, answer -> answer.getValue().lacking()));
    }
}

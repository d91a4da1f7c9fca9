package dev.belay.feature.image;

import static java.util.stream.Collectors.joining;
import static java.util.stream.Collectors.toMap;

import dev.belay.cluster.Singletons;
import dev.belay.decision.access.AuditRecord;
import dev.belay.decision.access.Role;
import dev.belay.decision.image.ImageDependents;
import dev.belay.decision.image.ImageInput;
import dev.belay.decision.image.Images;
import dev.belay.entity.Reply;
import dev.belay.http.ApiContext;
import dev.belay.http.Caller;
import dev.belay.http.HandlerGroup;
import dev.belay.http.HttpApi;
import dev.belay.http.Problem;
import dev.belay.http.Problem.Code;
import dev.belay.http.ProblemException;
import dev.belay.http.QueryParameters;
import dev.belay.http.ReplyAwaiter;
import dev.belay.http.Resource;
import dev.belay.http.Responses;
import dev.belay.http.RouteTable;
import dev.belay.http.TaskRegistry;
import dev.belay.job.ProgressLine;
import dev.belay.model.ClusterImage;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.WireName;
import dev.belay.server.ServerQueryHandler;
import dev.belay.tls.ClientTls;
import java.net.InetAddress;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import java.util.function.Predicate;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;
import org.apache.pekko.stream.javadsl.Source;

/**
 * Serves {@code /images}, which manages the disk templates and ISOs that are replicated to all
 * servers.
 */
public record ImageResource(
        ApiContext api, Importer importer, Optional<ImageTransfer> imageTransfer)
        implements Resource {
    private static final String PATH = "/api/v1/images";
    private static final String LIST_IMAGES_HINT = "List images: belay image list, or GET " + PATH;

    /** Creates a cluster image from a file on this server. */
    public interface Importer {
        /** Starts an import. The stream reports progress, and closing it cancels the import. */
        CompletionStage<Reply<Source<ProgressLine, ?>>> add(
                String name, String file, AuditRecord audit);
    }

    /**
     * An image as the API shows it.
     *
     * @param bytes the space that the image occupies on each server
     * @param servers the responding servers that have a complete copy
     * @param vms the VMs that use the image; includes only VMs that the caller may access
     */
    public record ImageView(
            String name,
            @WireName("medium") boolean iso,
            int sizeMiB,
            long bytes,
            String sha256,
            List<ServerName> servers,
            @WireName("lacking") List<MissingCopy> missingOn,
            List<VmName> vms) {}

    /** The reason why a server has no complete copy of an image. */
    public record MissingCopy(ServerName server, @WireName("why") String reason) {}

    @Override
    public void register(RouteTable routes) {
        routes.on("listImages", this::list);
        routes.onWithPathParameter("addImage", this::add);
        // Uploads have their own concurrency limit.
        routes.onWithoutConcurrencyLimit(HttpApi.UPLOAD_OPERATION_ID, this::upload);
        routes.onWithPathParameter("removeImage", this::remove);
    }

    private HttpResponse list(HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        var caller = Caller.of(request);
        var problemsByServer = queryImageProblems();
        return Responses.json(
                200,
                api.state(Singletons.IMAGES).all().stream()
                        .map(image -> toView(image, problemsByServer, caller::canAccess))
                        .toList(),
                Responses.freshnessHeader(api.reader().isCaughtUp()));
    }

    private ImageView toView(
            ClusterImage image,
            Map<ServerName, Map<String, String>> problemsByServer,
            Predicate<VmName> canAccess) {
        var servers =
                problemsByServer.keySet().stream()
                        .sorted(Comparator.comparing(ServerName::value))
                        .toList();
        return new ImageView(
                image.name(),
                image.iso(),
                image.sizeMiB(),
                image.bytes(),
                image.checksum(),
                servers.stream()
                        .filter(server ->
                                problemWithCopy(problemsByServer, server, image).isEmpty())
                        .toList(),
                servers.stream()
                        .filter(server ->
                                !problemWithCopy(problemsByServer, server, image).isEmpty())
                        .map(server ->
                                new MissingCopy(
                                        server, problemWithCopy(problemsByServer, server, image)))
                        .toList(),
                ImageDependents.of(image, api.reader().vms()).stream().filter(canAccess).toList());
    }

    /** Returns an empty string if the server's copy is complete. */
    private static String problemWithCopy(
            Map<ServerName, Map<String, String>> problemsByServer,
            ServerName server,
            ClusterImage image) {
        return problemsByServer
                .getOrDefault(server, Map.of())
                .getOrDefault(image.reference(), "not transferred yet");
    }

    private HttpResponse add(String name, HttpRequest request) {
        var query =
                QueryParameters.parseAndValidate(request, "from", "url", "sha256", "allowLocal");
        if (query.text("url").isPresent()) {
            return download(name, query, request);
        }
        if (query.flag("allowLocal", false)) {
            throw ProblemException.invalidParameter(
                    "Parameter 'allowLocal' applies only to 'url'. Nothing was changed.",
                    "Remove it.");
        }
        var expectedChecksum = ExpectedChecksum.of(query);
        var file =
                query.text("from")
                        .filter(path -> path.startsWith("/"))
                        .orElseThrow(() ->
                                ProblemException.invalidParameter(
                                        "Parameter 'from' must be the absolute path of a file on the server that receives the request. Nothing was changed.",
                                        "For example: ?from=/srv/debian.qcow2"));
        var audit = Caller.of(request).auditRecordForType(ImageInput.AddImage.class);
        requireValidUnusedName(name);
        Source<ProgressLine, ?> progress =
                expectedChecksum.sha256().isPresent()
                        ? new ImageIngestion(importer, imageTransfer, expectedChecksum)
                                .verifyAndAdd(name, file, audit)
                        : ImageIngestion.progressOrThrow(
                                api.replyAwaiter()
                                        .awaitWithTimeout(importer.add(name, file, audit)));
        return api.tasks()
                .trackAndRespond(request, "Add image " + name, Optional.empty(), progress);
    }

    private HttpResponse download(String name, QueryParameters query, HttpRequest request) {
        var url =
                query.text("url")
                        .flatMap(ImageDownload::parseHttpUrl)
                        .filter(_ -> query.text("from").isEmpty())
                        .orElseThrow(() ->
                                ProblemException.invalidParameter(
                                        "Parameter 'url' must be an HTTP or HTTPS address without credentials, and cannot be combined with 'from'. Nothing was changed.",
                                        "For any other kind of URL, download the file yourself and upload it."));
        boolean allowLocalAddress = query.flag("allowLocal", false);
        if (allowLocalAddress && !Caller.of(request).permissions().role().includes(Role.ADMIN)) {
            throw new ProblemException(
                    Caller.forbidden("Downloading from a local address requires the role admin"));
        }
        var expectedChecksum = ExpectedChecksum.of(query);
        var download =
                new ImageDownload(
                        new PinnedHttpClient(
                                TaskRegistry.materializer(request), ClientTls::systemDefault),
                        InetAddress::getAllByName,
                        api.reader().nodes(),
                        api.state(Singletons.LINKS));
        var audit = Caller.of(request).auditRecordForType(ImageInput.AddImage.class);
        requireValidUnusedName(name);
        return api.tasks()
                .trackAndRespond(
                        request,
                        "Download image " + name,
                        Optional.empty(),
                        new ImageIngestion(importer, imageTransfer, expectedChecksum)
                                .downloadAndAdd(name, download, url, allowLocalAddress, audit));
    }

    private HttpResponse upload(String name, HttpRequest request) {
        var expectedChecksum =
                ExpectedChecksum.of(QueryParameters.parseAndValidate(request, "sha256"));
        var audit = Caller.of(request).auditRecordForType(ImageInput.AddImage.class);
        requireValidUnusedName(name);
        var progress =
                new ImageIngestion(importer, imageTransfer, expectedChecksum)
                        .receiveAndAdd(name, request, audit);
        return api.tasks()
                .trackAndRespond(request, "Add image " + name, Optional.empty(), progress);
    }

    private void requireValidUnusedName(String name) {
        if (!ClusterImage.NAME_PATTERN.matcher(name).matches()) {
            throw ProblemException.invalidParameter(
                    "Invalid image name '%s': use 1 to 60 letters, digits, '.', '_' or '-', starting with a letter or digit. Nothing was changed."
                            .formatted(QueryParameters.toDisplayText(name)),
                    "Choose another name: belay image add <file> --as <name>");
        }
        refuseIfExists(name);
    }

    /**
     * Throws if an image with this name exists and any server reports a complete copy. If all
     * copies are lost, the user can restore the image by adding the same content again.
     */
    private void refuseIfExists(String name) {
        var existing = api.state(Singletons.IMAGES).find(name);
        if (existing.isEmpty()) {
            return;
        }
        var problemsByServer = queryImageProblems();
        if (problemsByServer.keySet().stream()
                .anyMatch(server ->
                        problemWithCopy(problemsByServer, server, existing.get()).isEmpty())) {
            throw ProblemException.conflict(
                    "Image '%s' already exists. Nothing was changed.".formatted(name),
                    "Choose another name, or remove the existing image first: belay image remove "
                            + name);
        }
    }

    /**
     * Removes an image. Another node may be creating a VM from the image at the same time. Servers
     * therefore keep the image file for a grace period, and for as long as any VM refers to it.
     */
    private HttpResponse remove(String name, HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        if (!api.reader().isCaughtUp()) {
            throw new ProblemException(
                    Code.NOT_READY,
                    "Cannot check whether the image is in use, because this node's VM list may be out of date. Nothing was changed.",
                    "Try again in a few seconds, or use another node.");
        }
        var image = api.state(Singletons.IMAGES).find(name).orElseThrow(() -> notFoundError(name));
        var dependentVms = ImageDependents.of(image, api.reader().vms());
        if (!dependentVms.isEmpty()) {
            throw inUseError(name, dependentVms);
        }
        var caller = Caller.of(request);
        var command = new ImageInput.RemoveImage(name);
        api.replyAwaiter()
                .await(
                        new ReplyAwaiter.RequestInfo(
                                "remove image " + name,
                                PATH,
                                "Retrying is safe: if the image was removed, the retry fails with 'image-not-found'",
                                true),
                        api.entities()
                                .request(
                                        Singletons.IMAGES,
                                        command,
                                        Optional.of(caller.auditRecord(command))),
                        refusal -> toProblem(name, refusal));
        return undoRemovalIfInUse(image, caller);
    }

    /**
     * Adds the image back if a VM that uses it has appeared in this node's view during the removal.
     */
    private HttpResponse undoRemovalIfInUse(ClusterImage image, Caller caller) {
        var name = image.name();
        var dependentVms = ImageDependents.of(image, api.reader().vms());
        if (dependentVms.isEmpty()) {
            return Responses.json(200, Map.of("name", name));
        }
        var command = new ImageInput.AddImage(image);
        api.replyAwaiter()
                .await(
                        new ReplyAwaiter.RequestInfo(
                                "restore image " + name,
                                PATH,
                                "Retrying is safe: the image is kept as long as a VM uses it",
                                true),
                        api.entities()
                                .request(
                                        Singletons.IMAGES,
                                        command,
                                        Optional.of(caller.auditRecord(command))),
                        refusal -> toProblem(name, refusal));
        throw inUseError(name, dependentVms);
    }

    private static ProblemException inUseError(String name, List<VmName> dependentVms) {
        return ProblemException.conflict(
                "Image '%s' is in use by %s %s. Nothing was changed."
                        .formatted(
                                name,
                                dependentVms.size() == 1 ? "VM" : "VMs",
                                dependentVms.stream().map(VmName::value).collect(joining(", "))),
                "Eject the image (belay vm eject), or delete the VMs that use it. A mirrored disk no longer needs its image once it holds data: replace image with sizeMiB in the specification (belay vm change -f).");
    }

    private static Problem toProblem(String name, Reply.Refused<Images> refusal) {
        return switch (refusal.reason()) {
            case NOT_FOUND -> notFoundError(name).problem();
            case EXISTS, CONFLICT, UNSUPPORTED ->
                    new Problem(
                            Code.CONFLICT,
                            ReplyAwaiter.asSentence(refusal.message()) + " Nothing was changed.",
                            LIST_IMAGES_HINT);
        };
    }

    private static ProblemException notFoundError(String name) {
        return new ProblemException(
                Code.IMAGE_NOT_FOUND,
                "Image '%s' not found. Nothing was changed."
                        .formatted(QueryParameters.toDisplayText(name)),
                LIST_IMAGES_HINT);
    }

    /**
     * Returns, for each responding server, a map from image reference to the problem with that
     * server's copy. An empty string means that the copy is complete.
     */
    private Map<ServerName, Map<String, String>> queryImageProblems() {
        var replies = HandlerGroup.await(api.servers().askAll(ServerQueryHandler.ListImages::new));
        return replies.entrySet().stream()
                .collect(toMap(Map.Entry::getKey, reply -> reply.getValue().problems()));
    }
}

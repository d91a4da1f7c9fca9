package dev.belay.feature.image;

import dev.belay.admin.NodeInfo;
import dev.belay.decision.link.ClusterLinks;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.NetworkInterface;
import java.net.URI;
import java.net.URISyntaxException;
import java.net.UnknownHostException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/**
 * Opens a user-supplied URL. The URL and each redirect target are checked against the {@link
 * DownloadPolicy}.
 */
record ImageDownload(
        PinnedHttpClient client, Resolver resolver, List<NodeInfo> nodes, ClusterLinks links) {
    ImageDownload(PinnedHttpClient client, Resolver resolver, List<NodeInfo> nodes) {
        this(client, resolver, nodes, ClusterLinks.NONE);
    }

    private static final int MAX_REDIRECTS = 5;
    private static final int MAX_PORT = 65_535;

    interface Resolver {
        InetAddress[] resolve(String host) throws UnknownHostException;
    }

    static Optional<URI> parseHttpUrl(String text) {
        try {
            return Optional.of(new URI(text))
                    .filter(uri ->
                            uri.getHost() != null
                                    && uri.getUserInfo() == null
                                    && uri.getPort() != 0
                                    && uri.getPort() <= MAX_PORT
                                    && Set.of("http", "https")
                                            .contains(String.valueOf(uri.getScheme())));
        } catch (URISyntaxException _) {
            return Optional.empty();
        }
    }

    /**
     * Returns a successful response, which the caller must close. This method blocks.
     *
     * @param allowLocal exempts the address and port of {@code url} from the policy; redirects to
     *     any other address or port are still checked
     */
    PinnedHttpClient.Response open(URI url, boolean allowLocal)
            throws IOException, InterruptedException {
        var policy = createPolicy();
        var initialTarget = resolveTarget(url);
        var currentUrl = url;
        for (int redirects = 0; redirects <= MAX_REDIRECTS; redirects++) {
            var target = redirects == 0 ? initialTarget : resolveTarget(currentUrl);
            var forbiddenKind = policy.forbiddenAddressKind(target);
            if (forbiddenKind.isPresent() && !(allowLocal && target.equals(initialTarget))) {
                throw new IOException(
                        "it %s to %s port %d, which is %s. Upload the file instead, or have an admin download directly from that address with --allow-local"
                                .formatted(
                                        redirects == 0 ? "resolves" : "redirects",
                                        target.getAddress().getHostAddress(),
                                        target.getPort(),
                                        forbiddenKind.get()));
            }
            var response = client.get(currentUrl, target);
            if (response.status() == 200) {
                return response;
            }
            response.close();
            currentUrl = redirectLocation(currentUrl, response);
        }
        throw new IOException("it redirects more than %d times".formatted(MAX_REDIRECTS));
    }

    private static URI redirectLocation(URI from, PinnedHttpClient.Response response)
            throws IOException {
        if (response.status() / 100 != 3 || response.location().isEmpty()) {
            throw new IOException("the web server answered with HTTP status " + response.status());
        }
        try {
            var location = new URI(response.location().get().replace(" ", "%20"));
            return parseHttpUrl(from.resolve(location).toString())
                    .filter(next ->
                            from.getScheme().equals("http") || next.getScheme().equals("https"))
                    .orElseThrow(() ->
                            new IOException(
                                    "it redirects to an address that is not HTTP or HTTPS, or from HTTPS to HTTP"));
        } catch (URISyntaxException e) {
            throw new IOException("it redirects to a malformed URL", e);
        }
    }

    private InetSocketAddress resolveTarget(URI url) throws IOException {
        try {
            return new InetSocketAddress(resolver.resolve(url.getHost())[0], port(url));
        } catch (UnknownHostException e) {
            throw new IOException("unknown host " + url.getHost(), e);
        }
    }

    private static int port(URI url) {
        return url.getPort() > 0 ? url.getPort() : url.getScheme().equals("https") ? 443 : 80;
    }

    DownloadPolicy createPolicy() throws IOException {
        var nodeAddresses = new ArrayList<InetAddress>();
        NetworkInterface.networkInterfaces()
                .flatMap(NetworkInterface::inetAddresses)
                .forEach(nodeAddresses::add);
        var apiEndpoints = new ArrayList<InetSocketAddress>();
        for (var node : nodes) {
            nodeAddresses.addAll(addressesOf(node.address()));
            parseHttpUrl(node.apiUrl())
                    .ifPresent(apiUrl ->
                            addressesOf(apiUrl.getHost())
                                    .forEach(address ->
                                            apiEndpoints.add(
                                                    new InetSocketAddress(address, port(apiUrl)))));
        }
        links.links().stream()
                .flatMap(link -> link.addresses().stream())
                .forEach(node -> nodeAddresses.add(InetAddress.ofLiteral(node.address())));
        return new DownloadPolicy(nodeAddresses, apiEndpoints);
    }

    private List<InetAddress> addressesOf(String host) {
        try {
            return List.of(resolver.resolve(host));
        } catch (UnknownHostException _) {
            // A node has no DNS entry while its container is stopped. That must not prevent
            // downloads.
            return List.of();
        }
    }
}

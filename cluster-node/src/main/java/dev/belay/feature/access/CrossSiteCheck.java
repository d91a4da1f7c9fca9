package dev.belay.feature.access;

import dev.belay.admin.NodeInfo;
import dev.belay.http.Endpoint;
import dev.belay.http.Problem;
import dev.belay.http.Problem.Code;
import dev.belay.input.FieldReader;
import java.nio.file.Path;
import java.util.Collection;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import org.apache.pekko.http.javadsl.model.AttributeKeys;
import org.apache.pekko.http.javadsl.model.HttpHeader;
import org.apache.pekko.http.javadsl.model.HttpMethods;
import org.apache.pekko.http.javadsl.model.HttpRequest;

/**
 * Refuses what pages of other sites have a browser send. Nobody needs the token on loopback, so any
 * page that is open there could otherwise stop VMs.
 *
 * <p>Such a page has two ways. It can send an order to this node's address: then the browser names
 * the page's site as {@code Origin}. Or its own site's name becomes this node's address once the
 * page is open (DNS rebinding): then only that name, in {@code Host}, gives it away. With HTTPS the
 * second way is shut, as no certificate of this node has that name.
 */
final class CrossSiteCheck {
    private static final int MAX_DISPLAY_LENGTH = 100;

    private final boolean usesTls;
    private final AllowedHosts allowedHosts;

    /** Where people open pages of nodes, also through a proxy that names itself in no request. */
    private final Set<String> allowedOrigins;

    /**
     * @param nodes by whose names and addresses people may call this one, too
     * @param fileSystemRoot of the file system
     */
    CrossSiteCheck(Endpoint endpoint, Collection<NodeInfo> nodes, Path fileSystemRoot) {
        usesTls = endpoint.tls().isPresent();
        allowedHosts = new AllowedHosts(endpoint, nodes, fileSystemRoot);
        allowedOrigins =
                nodes.stream()
                        .map(node -> AllowedHosts.authority(node.api()).toLowerCase(Locale.ROOT))
                        .collect(Collectors.toUnmodifiableSet());
    }

    /** Tells why a request may come from such a page; empty: it does not. */
    Optional<Problem> refusal(HttpRequest request) {
        var host = request.getHeader("Host").map(HttpHeader::value).orElse("");
        // Every browser names a host, and an old program may not.
        if (!usesTls && !host.isEmpty() && !allowedHosts.isAllowed(host)) {
            return Optional.of(unknownHostProblem(host));
        }
        // A browser lets any page open a WebSocket, and read it.
        boolean isPlainRead =
                (request.method().equals(HttpMethods.GET)
                                || request.method().equals(HttpMethods.HEAD))
                        && request.getAttribute(AttributeKeys.webSocketUpgrade).isEmpty();
        return request.getHeader("Origin")
                .map(HttpHeader::value)
                .filter(origin -> !isPlainRead && !isAllowedOrigin(origin, host))
                .map(CrossSiteCheck::crossOriginProblem);
    }

    private boolean isAllowedOrigin(String origin, String host) {
        var authority = AllowedHosts.authority(origin).toLowerCase(Locale.ROOT);
        return authority.equalsIgnoreCase(host)
                || (!authority.isEmpty() && allowedOrigins.contains(authority));
    }

    private static Problem unknownHostProblem(String host) {
        return new Problem(
                Code.FOREIGN_PAGE,
                "Host '%s' is not a known node name or address, so the request was blocked as possible DNS rebinding. Nothing was changed."
                        .formatted(FieldReader.toDisplayText(host, MAX_DISPLAY_LENGTH)),
                "Use the node's IP address, or send the token. To allow this name, add it to the node's line in /etc/hosts and restart the node.");
    }

    private static Problem crossOriginProblem(String origin) {
        return new Problem(
                Code.FOREIGN_PAGE,
                "Cross-origin request from '%s' was blocked. Nothing was changed."
                        .formatted(FieldReader.toDisplayText(origin, MAX_DISPLAY_LENGTH)),
                "If this is your site, send the request from its backend, without an Origin header.");
    }
}

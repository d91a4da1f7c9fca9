package dev.belay.feature.access;

import static java.util.stream.Collectors.toUnmodifiableSet;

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
import org.apache.pekko.http.javadsl.model.AttributeKeys;
import org.apache.pekko.http.javadsl.model.HttpHeader;
import org.apache.pekko.http.javadsl.model.HttpMethods;
import org.apache.pekko.http.javadsl.model.HttpRequest;

/**
 * Rejects requests that a browser sends on behalf of another site. Otherwise any web page in a
 * local browser could stop VMs, because some nodes accept loopback requests without a token.
 *
 * <p>The {@code Origin} check detects a foreign page that sends a command to this node's address.
 * The {@code Host} check detects DNS rebinding, in which an attacker points the page's own domain
 * at this node. HTTPS needs no {@code Host} check, because the browser would reject this node's
 * certificate for the attacker's domain.
 */
final class CrossSiteCheck {
    private static final int MAX_DISPLAY_LENGTH = 100;

    private final boolean usesTls;
    private final AllowedHosts allowedHosts;

    /**
     * The host and port of each node's configured API URL. This covers proxies that rewrite the
     * {@code Host} header.
     */
    private final Set<String> allowedOrigins;

    CrossSiteCheck(Endpoint endpoint, Collection<NodeInfo> nodes, Path fileSystemRoot) {
        usesTls = endpoint.tls().isPresent();
        allowedHosts = new AllowedHosts(endpoint, nodes, fileSystemRoot);
        allowedOrigins =
                nodes.stream()
                        .map(node -> AllowedHosts.authority(node.apiUrl()).toLowerCase(Locale.ROOT))
                        .collect(toUnmodifiableSet());
    }

    Optional<Problem> findProblem(HttpRequest request) {
        var host = request.getHeader("Host").map(HttpHeader::value).orElse("");
        // Browsers always send a Host header, but old non-browser clients may omit it.
        if (!usesTls && !host.isEmpty() && !allowedHosts.isAllowed(host)) {
            return Optional.of(unknownHostProblem(host));
        }
        // A WebSocket upgrade is checked like a write, because browsers let any page open a
        // WebSocket and read from it.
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
                Code.CROSS_SITE_REQUEST,
                "Host '%s' is not a known node name or address, so the request was blocked as possible DNS rebinding. Nothing was changed."
                        .formatted(FieldReader.toDisplayText(host, MAX_DISPLAY_LENGTH)),
                "Use the node's IP address, or send the token. To allow this name, add it to the node's line in /etc/hosts and restart the node.");
    }

    private static Problem crossOriginProblem(String origin) {
        return new Problem(
                Code.CROSS_SITE_REQUEST,
                "Cross-origin request from '%s' was blocked. Nothing was changed."
                        .formatted(FieldReader.toDisplayText(origin, MAX_DISPLAY_LENGTH)),
                "If this is your site, send the request from its backend, without an Origin header.");
    }
}

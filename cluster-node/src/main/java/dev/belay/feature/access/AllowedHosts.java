package dev.belay.feature.access;

import dev.belay.admin.NodeInfo;
import dev.belay.http.Endpoint;
import dev.belay.input.NicAddresses;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.stream.Stream;

/**
 * The host names under which clients may address this cluster's nodes, derived from the
 * configuration and this machine's own files. DNS is not consulted, because the owner of any domain
 * can point it to any address.
 */
final class AllowedHosts {
    private static final String LOCALHOST = "localhost";

    private final Set<String> names = new HashSet<>();

    AllowedHosts(Endpoint endpoint, Collection<NodeInfo> nodes, Path fileSystemRoot) {
        Stream.concat(
                        Stream.of(endpoint.address()),
                        nodes.stream()
                                .flatMap(node ->
                                        Stream.of(
                                                node.name().value(),
                                                node.address(),
                                                node.apiUrl())))
                .map(AllowedHosts::hostOf)
                .forEach(names::add);
        readLines(fileSystemRoot.resolve("proc/sys/kernel/hostname"))
                .map(AllowedHosts::hostOf)
                .forEach(names::add);
        names.removeIf(name -> name.isEmpty() || name.equals(LOCALHOST) || name.startsWith("127."));
        addAliases(fileSystemRoot.resolve("etc/hosts"));
        addQualifiedNames(fileSystemRoot.resolve("etc/resolv.conf"));
    }

    /**
     * Returns whether a request to the given host is meant for a node.
     *
     * @param host a name or an address, with or without a port
     */
    boolean isAllowed(String host) {
        var name = hostOf(host);
        // IP addresses, names without a dot and subdomains of localhost are always allowed, because
        // none of them can be an external site's domain name.
        return name.startsWith("[")
                || NicAddresses.isIpAddress(name)
                || !name.contains(".")
                || name.endsWith("." + LOCALHOST)
                || names.contains(name);
    }

    /** Adds the aliases that the hosts file lists for a node's name or address. */
    private void addAliases(Path hostsFile) {
        var aliases = new ArrayList<String>();
        readTokenizedLines(hostsFile)
                .filter(tokens -> !Collections.disjoint(tokens, names))
                .map(tokens -> tokens.subList(1, tokens.size()))
                .forEach(aliases::addAll);
        aliases.remove(LOCALHOST);
        names.addAll(aliases);
    }

    /** Adds {@code name.domain} for every combination of a short name and a DNS search domain. */
    private void addQualifiedNames(Path resolvConf) {
        var domains =
                readTokenizedLines(resolvConf)
                        .filter(tokens -> Set.of("search", "domain").contains(tokens.getFirst()))
                        .flatMap(tokens -> tokens.stream().skip(1))
                        .map(AllowedHosts::hostOf)
                        .filter(domain -> !domain.isEmpty())
                        .toList();
        var qualifiedNames =
                names.stream()
                        .filter(name -> !name.contains(".") && !name.contains(":"))
                        .flatMap(name -> domains.stream().map(domain -> name + "." + domain))
                        .toList();
        names.addAll(qualifiedNames);
    }

    private static Stream<List<String>> readTokenizedLines(Path file) {
        return readLines(file)
                .map(line -> line.replaceFirst("[#;].*", "").strip().toLowerCase(Locale.ROOT))
                .filter(line -> !line.isEmpty())
                .map(line -> List.of(line.split("\\s+")));
    }

    private static Stream<String> readLines(Path file) {
        try {
            return Files.readAllLines(file).stream();
        } catch (IOException e) {
            return Stream.empty(); // These files are optional.
        }
    }

    /** Returns the host name or address in a URL or in a bare {@code host:port}. */
    private static String hostOf(String url) {
        return authority(url)
                .strip()
                .replaceFirst(":[0-9]*$", "")
                .replaceFirst("\\.$", "")
                .toLowerCase(Locale.ROOT);
    }

    /** Returns the URL without its scheme and path. */
    static String authority(String url) {
        return url.replaceFirst("^[A-Za-z][A-Za-z0-9+.-]*://", "").replaceFirst("/.*$", "");
    }
}

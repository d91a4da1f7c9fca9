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
 * The names by which people call this cluster's nodes, as far as this machine's own files tell
 * them. A name server is not asked: whoever owns a name may let it lead to any address.
 */
final class AllowedHosts {
    private static final String LOCALHOST = "localhost";

    private final Set<String> names = new HashSet<>();

    /**
     * @param fileSystemRoot of the file system
     */
    AllowedHosts(Endpoint endpoint, Collection<NodeInfo> nodes, Path fileSystemRoot) {
        Stream.concat(
                        Stream.of(endpoint.address()),
                        nodes.stream()
                                .flatMap(node ->
                                        Stream.of(node.name().value(), node.address(), node.api())))
                .map(AllowedHosts::hostOf)
                .forEach(names::add);
        readLines(fileSystemRoot.resolve("proc/sys/kernel/hostname")).map(AllowedHosts::hostOf).forEach(names::add);
        names.removeIf(name -> name.isEmpty() || name.equals(LOCALHOST) || name.startsWith("127."));
        addAliases(fileSystemRoot.resolve("etc/hosts"));
        addQualifiedNames(fileSystemRoot.resolve("etc/resolv.conf"));
    }

    /**
     * Whether a request to this name is meant for a node.
     *
     * @param host a name or an address, with or without a port
     */
    boolean isAllowed(String host) {
        var name = hostOf(host);
        // No site has an address as its name, nor one without a dot, nor one below localhost.
        return name.startsWith("[")
                || NicAddresses.isIpAddress(name)
                || !name.contains(".")
                || name.endsWith("." + LOCALHOST)
                || names.contains(name);
    }

    /** The other names in a line that has a node's name or address. */
    private void addAliases(Path hostsFile) {
        var aliases = new ArrayList<String>();
        readTokenizedLines(hostsFile)
                .filter(line -> !Collections.disjoint(line, names))
                .map(line -> line.subList(1, line.size()))
                .forEach(aliases::addAll);
        aliases.remove(LOCALHOST);
        names.addAll(aliases);
    }

    /** What a short name stands for in this machine's own domains. */
    private void addQualifiedNames(Path resolvConf) {
        var domains =
                readTokenizedLines(resolvConf)
                        .filter(line -> Set.of("search", "domain").contains(line.getFirst()))
                        .flatMap(line -> line.stream().skip(1))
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
            return Stream.empty(); // A machine may well have none.
        }
    }

    /** The name or address in a URL, or in what stands there without a path. */
    private static String hostOf(String url) {
        return authority(url)
                .strip()
                .replaceFirst(":[0-9]*$", "")
                .replaceFirst("\\.$", "")
                .toLowerCase(Locale.ROOT);
    }

    /** The same with its port. */
    static String authority(String url) {
        return url.replaceFirst("^[A-Za-z][A-Za-z0-9+.-]*://", "").replaceFirst("/.*$", "");
    }
}

package dev.belay.link;

import static java.util.stream.Collectors.joining;

import dev.belay.config.HostAddress;
import dev.belay.decision.link.ClusterLinks;
import dev.belay.decision.link.ClusterLinks.Link;
import dev.belay.decision.link.ClusterLinks.NodeAddress;
import dev.belay.decision.link.Subnet;
import dev.belay.model.ServerName;
import dev.belay.os.DurableFile;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.Stream;

/**
 * A node's copy of the cluster's links, with one line per link: {@code SUBNET preferred|standby
 * NODE=ADDRESS …}. It is not JSON, because loading a JSON library would delay a restarting node's
 * first lease renewal.
 */
final class SavedLinks {
    private static final String PREFERRED = "preferred";

    private SavedLinks() {}

    static void write(Path file, ClusterLinks links) throws IOException {
        DurableFile.write(file, links.links().stream().map(SavedLinks::format).collect(joining()));
    }

    private static String format(Link link) {
        return link.addresses().stream()
                .map(entry -> " " + entry.node() + "=" + entry.address())
                .collect(
                        joining(
                                "",
                                link.subnet() + " " + (link.preferred() ? PREFERRED : "standby"),
                                "\n"));
    }

    static ClusterLinks read(Path file) throws IOException {
        try {
            return Files.exists(file)
                    ? new ClusterLinks(
                            Files.readAllLines(file).stream().map(SavedLinks::parseLink).toList())
                    : ClusterLinks.NONE;
        } catch (IllegalArgumentException e) {
            throw new IOException(file + " is damaged: " + e.getMessage(), e);
        }
    }

    private static Link parseLink(String line) {
        var fields = line.split(" ", -1);
        if (fields.length < 2 || Subnet.parse(fields[0]).isEmpty()) {
            throw new IllegalArgumentException("a line lacks its subnet or preference");
        }
        return new Link(
                fields[0],
                fields[1].equals(PREFERRED),
                Stream.of(fields).skip(2).map(SavedLinks::parseAddress).toList());
    }

    private static NodeAddress parseAddress(String field) {
        var parts = field.split("=", -1);
        if (parts.length != 2 || !HostAddress.isIpv4(parts[1])) {
            throw new IllegalArgumentException("expected NODE=ADDRESS");
        }
        return new NodeAddress(new ServerName(parts[0]), parts[1]);
    }
}

package dev.belay.doctor;

import dev.belay.cluster.NodeDirectory.Role;
import dev.belay.config.BadConfiguration;
import dev.belay.config.HostAddress;
import dev.belay.config.Manual;
import dev.belay.config.NodeSettings;
import dev.belay.qemu.host.QemuSettings;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * The node that this machine is to be.
 *
 * @param isConfigured whether there is a configuration that a node can use; else these are the
 *     defaults
 * @param findings what is said about that configuration
 */
record Plan(
        NodeSettings settings,
        QemuSettings qemu,
        int memoryMiB,
        Ports ports,
        URI api,
        boolean isConfigured,
        List<Finding> findings) {
    private static final String ABOUT = "configuration";

    /**
     * The node's ports, all on its cluster address but the last.
     *
     * @param replicas is open only while VMs run
     * @param detour is for UDP
     */
    record Ports(int cluster, int journal, int lifeline, int replicas, int detour, int http) {
        private static Ports of(NodeSettings settings) {
            return new Ports(
                    settings.number("cluster.port"),
                    settings.number("journal.port"),
                    settings.number("cluster.lifeline-port"),
                    settings.number("cluster.replica-lifeline-port"),
                    settings.number("detour.port"),
                    settings.number("http.port"));
        }
    }

    /**
     * @param isNamed whether the user named this file
     */
    static Plan read(Path file, boolean isNamed) {
        if (Files.notExists(file)) {
            var fact =
                    "%s does not exist, so only the general server requirements are checked."
                            .formatted(file);
            var remedy =
                    "Create it as described in " + Manual.page("install.md") + ", then try again.";
            return defaults(
                    isNamed
                            ? Finding.bad(ABOUT, fact, "Specify an existing file.")
                            : Finding.unknown(ABOUT, fact, remedy));
        }
        if (!Files.isReadable(file)) {
            return defaults(
                    Finding.unknown(
                            ABOUT,
                            "You cannot read %s, so only the general server requirements are checked."
                                    .formatted(file),
                            "Run as root."));
        }
        try {
            var settings = NodeSettings.load(file);
            return of(settings, true, good(file, settings));
        } catch (BadConfiguration e) {
            return defaults(bad(file, e.mistakes()));
        }
    }

    private static Finding[] bad(Path file, List<String> mistakes) {
        var findings = new ArrayList<Finding>();
        for (var mistake : mistakes) {
            findings.add(
                    Finding.bad(
                            ABOUT,
                            "Error in %s, %s%s"
                                    .formatted(file, mistake, mistake.endsWith("?") ? "" : "."),
                            findings.isEmpty()
                                    ? "Fix the file (see "
                                            + Manual.page("configuration.md")
                                            + "). Until then, the node cannot start and only the general server requirements are checked."
                                    : ""));
        }
        return findings.toArray(Finding[]::new);
    }

    private static List<Finding> good(Path file, NodeSettings settings) {
        var findings = new ArrayList<Finding>();
        findings.add(Finding.good(ABOUT, "%s is valid.".formatted(file)));
        settings.fenceAgents()
                .forNobody()
                .forEach(name ->
                        findings.add(
                                Finding.poor(
                                        ABOUT,
                                        "belay.fencing.agents has an entry for unknown node %s."
                                                .formatted(name),
                                        "Correct the name or remove the entry.")));
        return findings;
    }

    private static Plan defaults(Finding... findings) {
        return of(NodeSettings.unconfigured(), false, List.of(findings));
    }

    private static Plan of(NodeSettings settings, boolean isConfigured, List<Finding> findings) {
        var ports = Ports.of(settings);
        return new Plan(
                settings,
                settings.qemu(),
                settings.memoryMiB(),
                ports,
                api(settings.endpoint().scheme(), settings.endpoint().address(), ports.http()),
                isConfigured,
                List.copyOf(findings));
    }

    /**
     * Where to ask the node from this machine. If it listens everywhere, that includes the
     * loopback.
     */
    private static URI api(String scheme, String address, int port) {
        var host =
                switch (address) {
                    case "0.0.0.0", "::" -> "127.0.0.1";
                    default -> HostAddress.beforePort(address);
                };
        return URI.create("%s://%s:%d/api/v1/".formatted(scheme, host, port));
    }

    boolean isServer() {
        return settings.self().role() == Role.SERVER;
    }
}

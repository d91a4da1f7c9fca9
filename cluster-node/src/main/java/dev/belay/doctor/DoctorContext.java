package dev.belay.doctor;

import dev.belay.cluster.NodeDirectory.Role;
import dev.belay.config.HostAddress;
import dev.belay.config.InvalidConfigException;
import dev.belay.config.Manual;
import dev.belay.config.NodeSettings;
import dev.belay.qemu.host.QemuSettings;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * The node settings against which {@code belay doctor} checks this machine.
 *
 * @param isConfigured whether the settings come from a valid configuration file instead of the
 *     defaults
 * @param configFindings the results of validating the configuration file
 */
record DoctorContext(
        NodeSettings settings,
        QemuSettings qemuSettings,
        int vmMemoryCapacityMiB,
        Ports ports,
        URI apiUri,
        boolean isConfigured,
        List<Finding> configFindings) {
    private static final String SUBJECT = "configuration";

    /**
     * The node's ports. All except the HTTP port are bound to its cluster address.
     *
     * @param journal the port of the Raft log
     * @param liveness the port on which other nodes check that the node process is alive
     *     ("lifeline" in the settings)
     * @param replicaLiveness the equivalent for VM processes; open only while VMs run
     * @param uplinkFailover the UDP port that tunnels VM traffic when a client-facing NIC fails
     *     ("detour" in the settings)
     */
    record Ports(
            int cluster,
            int journal,
            int liveness,
            int replicaLiveness,
            int uplinkFailover,
            int http) {
        private static Ports of(NodeSettings settings) {
            return new Ports(
                    settings.intValue("cluster.port"),
                    settings.intValue("journal.port"),
                    settings.intValue("cluster.lifeline-port"),
                    settings.intValue("cluster.replica-lifeline-port"),
                    settings.intValue("detour.port"),
                    settings.intValue("http.port"));
        }
    }

    /** Reads the configuration. Uses the defaults if the file is missing, unreadable or invalid. */
    static DoctorContext read(Path file, boolean isExplicitPath) {
        if (Files.notExists(file)) {
            var description =
                    "%s does not exist, so only the general server requirements are checked."
                            .formatted(file);
            var remedy =
                    "Create it as described in "
                            + Manual.pagePath("install.md")
                            + ", then try again.";
            return withDefaults(
                    isExplicitPath
                            ? Finding.bad(SUBJECT, description, "Specify an existing file.")
                            : Finding.unknown(SUBJECT, description, remedy));
        }
        if (!Files.isReadable(file)) {
            return withDefaults(
                    Finding.unknown(
                            SUBJECT,
                            "You cannot read %s, so only the general server requirements are checked."
                                    .formatted(file),
                            "Run as root."));
        }
        try {
            var settings = NodeSettings.load(file);
            return of(settings, true, validConfigFindings(file, settings));
        } catch (InvalidConfigException e) {
            return withDefaults(invalidConfigFindings(file, e.errors()));
        }
    }

    private static Finding[] invalidConfigFindings(Path file, List<String> errors) {
        var configFindings = new ArrayList<Finding>();
        for (var error : errors) {
            configFindings.add(
                    Finding.bad(
                            SUBJECT,
                            "Error in %s, %s%s"
                                    .formatted(file, error, error.endsWith("?") ? "" : "."),
                            configFindings.isEmpty()
                                    ? "Fix the file (see "
                                            + Manual.pagePath("configuration.md")
                                            + "). Until then, the node cannot start and only the general server requirements are checked."
                                    : ""));
        }
        return configFindings.toArray(Finding[]::new);
    }

    private static List<Finding> validConfigFindings(Path file, NodeSettings settings) {
        var configFindings = new ArrayList<Finding>();
        configFindings.add(Finding.good(SUBJECT, "%s is valid.".formatted(file)));
        settings.fenceAgents()
                .unknownServers()
                .forEach(name ->
                        configFindings.add(
                                Finding.degraded(
                                        SUBJECT,
                                        "belay.fencing.agents has an entry for unknown node %s."
                                                .formatted(name),
                                        "Correct the name or remove the entry.")));
        return configFindings;
    }

    private static DoctorContext withDefaults(Finding... configFindings) {
        return of(NodeSettings.standaloneDefaults(), false, List.of(configFindings));
    }

    private static DoctorContext of(
            NodeSettings settings, boolean isConfigured, List<Finding> configFindings) {
        var ports = Ports.of(settings);
        return new DoctorContext(
                settings,
                settings.qemu(),
                settings.vmMemoryCapacityMiB(),
                ports,
                localApiUri(
                        settings.httpEndpoint().scheme(),
                        settings.httpEndpoint().address(),
                        ports.http()),
                isConfigured,
                List.copyOf(configFindings));
    }

    /** Returns the local node's API URI, using loopback if the node listens on all addresses. */
    private static URI localApiUri(String scheme, String address, int port) {
        var host =
                switch (address) {
                    case "0.0.0.0", "::" -> "127.0.0.1";
                    default -> HostAddress.withBrackets(address);
                };
        return URI.create("%s://%s:%d/api/v1/".formatted(scheme, host, port));
    }

    boolean isServer() {
        return settings.self().role() == Role.SERVER;
    }
}

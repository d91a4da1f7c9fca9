package dev.belay.programs;

import dev.belay.lab.Lab;
import dev.belay.lab.LabException;
import dev.belay.lab.LabOptions;
import dev.belay.os.Directories;
import dev.belay.os.Tool;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;

/**
 * Debian's NFS, iSCSI and Ceph servers, on a storage network of their own. Ceph has the pool "vms".
 * Only one set can run at a time.
 */
public final class StorageServers implements AutoCloseable {
    public static final String NAMESPACE = "belay-storage";

    static final Path SCRIPTS =
            Path.of(System.getProperty("belay.root", "../.."), "src/test/resources")
                    .toAbsolutePath()
                    .normalize();

    private static final String SCRIPT = SCRIPTS.resolve("storage-servers.sh").toString();
    private static final Duration TIMEOUT = Duration.ofMinutes(2);

    private final Path directory;
    private final Process process;

    private StorageServers(Path directory, Process process) {
        this.directory = directory;
        this.process = process;
    }

    /**
     * Starts the servers, and waits until they are ready.
     *
     * @param servers of "nfs", "iscsi" and "ceph"
     */
    public static StorageServers start(String... servers) {
        try {
            var directory = Files.createTempDirectory("storage");
            var command =
                    Stream.concat(
                            Stream.of(SCRIPT, "serve", directory.toString()), Stream.of(servers));
            var process = Tool.of(command.toList()).spawn();
            var line = process.inputReader().readLine();
            if (!"ready".equals(line)) {
                process.getOutputStream().close();
                throw new LabException(
                        "the storage servers did not start: %s; see %s/data/setup.log"
                                .formatted(line, directory));
            }
            return new StorageServers(directory, process);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Returns the directory that the servers see as /data. */
    public Path dataDirectory() {
        return directory.resolve("data");
    }

    public Path cephConfig() {
        return dataDirectory().resolve("ceph/client.conf");
    }

    public Path cephKeyring() {
        return dataDirectory().resolve("ceph/ceph.client.belay.keyring");
    }

    /** Connects each node of a lab to the storage network, and configures Ceph. */
    public LabOptions connect(LabOptions options, String otherSettings) {
        return options.withNodeCommand(
                        Stream.concat(
                                        Stream.of(SCRIPT, "connect", "lab"),
                                        LabOptions.defaultNodeCommand().stream())
                                .toList())
                .withSettings(
                        "%s%nbelay.storage.ceph { config = \"%s\", networks = \"10.96.0.0/24\" }"
                                .formatted(otherSettings, cephConfig()));
    }

    public static String addressOf(Lab lab, String node) {
        return lab.clusterAddress(node).replaceFirst(".*\\.", "10.96.0.1");
    }

    /** Runs a script as the storage's administrator, and returns its output. */
    public String run(String script) {
        return runIn(NAMESPACE, script);
    }

    /** Like {@link #run}, but from the network of a server. */
    public String runIn(String namespace, String script) {
        var result =
                Tool.run(TIMEOUT, List.of(SCRIPT, "run", directory.toString(), script, namespace));
        if (!result.isSuccess()) {
            throw new LabException("%s failed: %s".formatted(script, result.errorMessage()));
        }
        return result.output().strip();
    }

    /** Starts a script like {@link #runIn}, and leaves its streams to the caller. */
    public Process spawnIn(String namespace, String script) throws IOException {
        return Tool.of(List.of(SCRIPT, "run", directory.toString(), script, namespace)).spawn();
    }

    /** Drops what a client sends. Its kernel keeps that, and sends it again. */
    public void cutOff(String address) {
        run("nft add rule ip faults input ip saddr %s drop".formatted(address));
    }

    public void reconnectAll() {
        run("nft flush chain ip faults input");
    }

    @Override
    public void close() {
        try {
            process.getOutputStream().close();
            process.onExit().join();
            Directories.delete(directory);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}

package dev.belay.qemu.storage;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.belay.model.spec.DiskLocation;
import dev.belay.model.spec.DiskSpec;
import dev.belay.os.DurableFile;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.host.StorageSettings;
import dev.belay.qemu.image.QemuImgCommand;
import dev.belay.qemu.runtime.AccessGrant;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.UUID;
import java.util.regex.Pattern;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** An RBD image. An earlier writer is excluded by putting its client on Ceph's blocklist. */
record CephStorage(QemuSettings qemu, DiskLocation.CephImage image) implements DiskStorage {
    private static final Logger log = LoggerFactory.getLogger(CephStorage.class);
    private static final Pattern MONITORS = Pattern.compile("(?m)^\\s*mon[ _-]host\\s*=([^#\\n]*)");
    private static final Pattern HOST_NAME = Pattern.compile("[g-uw-zG-UW-Z]");

    /** The monitors' two ports, and the OSDs' range as far as it lies below Belay's own ports. */
    private static final List<String> PORTS = List.of("3300-3300", "6789-6789", "6800-7300");

    private StorageSettings settings() {
        return qemu.storage();
    }

    CephClient client() {
        return new CephClient(settings(), image);
    }

    @Override
    public void check(DiskSpec disk) {
        if (!client().status().hasExclusiveLock() && !disk.readOnly()) {
            throw missingFeatureError();
        }
        if (qemu.confinement().enabled() && !listsMonitorAddresses(readConfig())) {
            throw new HypervisorException(
                    "A confined VM cannot look up host names. List the monitors' IP addresses as mon_host in %s."
                            .formatted(settings().cephConfig()),
                    true);
        }
        var driver = QemuImgCommand.of(qemu, "create", "-f", "rbd", "-o", "help");
        if (!driver.run(qemu.timeout()).isSuccess()) {
            throw new HypervisorException(
                    "This server's QEMU cannot load its rbd driver. Install qemu-block-extra, or use Belay's QEMU.",
                    true);
        }
    }

    static boolean listsMonitorAddresses(String config) {
        var monitors = MONITORS.matcher(config);
        return monitors.find() && !HOST_NAME.matcher(monitors.group(1)).find();
    }

    private HypervisorException missingFeatureError() {
        return new HypervisorException(
                "The image lacks the feature exclusive-lock. Run: rbd feature enable %s exclusive-lock"
                        .formatted(image.toString().substring(DiskLocation.CEPH_PREFIX.length())),
                false);
    }

    @Override
    public Optional<String> findOtherUser() {
        return findObstacle(client().status(), Writer.stranger());
    }

    private static Optional<String> findObstacle(CephImageStatus status, Writer writer) {
        return status.hasManualLock()
                ? Optional.of("It was locked with rbd lock add. Remove the lock with rbd lock rm.")
                : status.findOtherClient(writer)
                        .map(
                                "The Ceph client %s has it open. Stop that client. If it has just ended, wait 30 s."
                                        ::formatted);
    }

    @Override
    public Optional<String> exclude(Writer writer) {
        var status = client().status();
        if (!status.hasExclusiveLock()) {
            // Without a lock, a writer that has been cut off for 30 s would leave no trace.
            throw missingFeatureError();
        }
        var obstacle = findObstacle(status, writer);
        if (obstacle.isEmpty()) {
            saveBystanders(writer, status.otherWatchers(writer));
            status.clientsToEvict(writer).forEach(this::evict);
        }
        return obstacle;
    }

    /**
     * Ceph does not tell a client's process, so the writer is the client that was not there before.
     */
    private void saveBystanders(Writer writer, List<String> clients) {
        var file = bystandersFile(writer);
        try {
            if (clients.isEmpty()) {
                Files.deleteIfExists(file);
            } else {
                Files.write(file, clients);
            }
        } catch (IOException e) {
            throw new HypervisorException("Cannot write %s: %s".formatted(file, e), true);
        }
    }

    private List<String> readBystanders(Writer writer) {
        var file = bystandersFile(writer);
        try {
            return Files.exists(file) ? Files.readAllLines(file) : List.of();
        } catch (IOException e) {
            throw new HypervisorException("Cannot read %s: %s".formatted(file, e), true);
        }
    }

    private Path bystandersFile(Writer writer) {
        var key = UUID.nameUUIDFromBytes((writer.vm() + " " + image).getBytes(UTF_8));
        return qemu.runDir().resolve("ceph-clients." + key);
    }

    private void evict(String address) {
        client().evict(address);
        log.info("Blocklisted the Ceph client {}, which had {} open", address, image);
    }

    @Override
    public void recordWriter(Writer writer) {
        var status = client().status();
        var record = status.recordFor(writer, readBystanders(writer));
        if (record.isPresent()) {
            client().record(record.get());
        } else if (!status.isRecorded(writer)) {
            throw new HypervisorException("Another instance has taken the image over.", false);
        }
    }

    /** Otherwise the image would count as open for 30 s after its process was killed. */
    @Override
    public void release(Writer writer) {
        var status = client().status();
        if (status.isRecorded(writer)) {
            status.unclosedClients(writer).forEach(this::evict);
        }
    }

    @Override
    public Map<String, Object> node() {
        var node = new TreeMap<String, Object>();
        node.put("driver", "rbd");
        node.put("pool", image.pool());
        if (!image.namespace().isEmpty()) {
            node.put("namespace", image.namespace());
        }
        node.put("image", image.image());
        node.put("user", settings().cephUser());
        node.put("conf", writeQemuConfig().toString());
        // This turns off librbd's cache, in which a blocklisted client would lose completed writes.
        node.put("cache", Map.of("direct", true));
        return node;
    }

    /** Returns a copy of ceph.conf that names the keyring, which QEMU has no option for. */
    private Path writeQemuConfig() {
        var file = qemu.runDir().resolve("ceph.conf");
        var text =
                "%s%n[client.%s]%nkeyring = \"%s\"%nadmin_socket = \"\"%nlog_file = \"\"%n"
                        .formatted(readConfig(), settings().cephUser(), settings().cephKeyring());
        synchronized (CephStorage.class) {
            try {
                if (!Files.exists(file) || !Files.readString(file).equals(text)) {
                    Files.createDirectories(qemu.runDir());
                    DurableFile.write(file, text);
                }
            } catch (IOException e) {
                throw new HypervisorException("Cannot write %s: %s".formatted(file, e), true);
            }
        }
        return file;
    }

    private String readConfig() {
        try {
            return Files.readString(settings().cephConfig());
        } catch (IOException e) {
            throw new HypervisorException(
                    "Cannot read %s: %s".formatted(settings().cephConfig(), e), true);
        }
    }

    @Override
    public List<AccessGrant> grants(DiskSpec disk) throws IOException {
        var grants = new ArrayList<AccessGrant>();
        grants.add(AccessGrant.read(writeQemuConfig().toString()));
        grants.add(AccessGrant.read(settings().cephKeyring().toString()));
        for (var network : settings().cephNetworks()) {
            PORTS.forEach(ports -> grants.add(AccessGrant.network(network, ports)));
        }
        var libraries = settings().cephPackage().resolve("lib");
        if (Files.isDirectory(libraries)) {
            try (var files = Files.list(libraries)) {
                files.forEach(file -> grants.add(AccessGrant.read(file.toString())));
            }
        }
        return grants;
    }

    @Override
    public long sizeBytes(DiskSpec disk) {
        return client().status().sizeBytes();
    }

    @Override
    public Optional<String> findWriter() {
        var status = client().status();
        var recorded =
                status.recorded().map(CephImageStatus.RecordedWriter::clients).orElse(List.of());
        return status.watchers().stream()
                .filter(client -> recorded.contains(client) || status.owners().contains(client))
                .findFirst()
                .map("The Ceph client %s has it open. If it has just ended, wait 30 s."::formatted);
    }

    @Override
    public String writerStamp() {
        var status = client().status();
        return status.recorded() + " " + status.owners();
    }

    @Override
    public String toString() {
        return image.toString();
    }
}

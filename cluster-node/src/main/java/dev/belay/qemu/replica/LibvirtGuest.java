package dev.belay.qemu.replica;

import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import dev.belay.os.Waiting;
import dev.belay.qemu.libvirt.Domain;
import dev.belay.qemu.libvirt.DomainCheck;
import dev.belay.qemu.libvirt.StartDefinition;
import dev.belay.qemu.libvirt.StartDirectory;
import dev.belay.qemu.libvirt.Virsh;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** The libvirt side of an adopted VM's instance (safety.md 31). Blocks. */
public final class LibvirtGuest {
    private final Replica replica;
    private String lastStatus = "";
    private Optional<String> liveChange = Optional.empty();

    LibvirtGuest(Replica replica) {
        this.replica = replica;
    }

    /**
     * Creates the start's directory. The link comes first, so that cleanup finds it after a crash.
     */
    public StartDirectory prepare() throws IOException {
        var directory = StartDirectory.next();
        var link = replica.files().libvirtLink();
        Files.deleteIfExists(link);
        Files.createSymbolicLink(link, directory.path());
        directory.create(spec().disks().size());
        return directory;
    }

    /**
     * Has libvirt start QEMU paused, and returns its process.
     *
     * @param arguments the disks' block nodes, and the option of a migration target
     */
    public ProcessId launchQemu(StartDirectory directory, List<String> arguments)
            throws IOException {
        var marker = StartDefinition.MARKER + QemuCommand.option(replica.files().dir() + "/");
        var line = new ArrayList<>(arguments);
        line.addAll(List.of("-object", marker));
        spec().flash()
                .ifPresent(k -> line.addAll(List.of("-machine", "pflash1=" + QemuCommand.vd(k))));
        create(
                new StartDefinition(spec(), directory)
                        .onQemu(replica.taps(), line)
                        .withSerialLog(replica.files().serial()),
                directory);
        var found =
                Remains.under(replica.files().dir()).stream()
                        .filter(process ->
                                Remains.arguments(Path.of("/proc/" + process.pid()))
                                        .contains(marker))
                        .toList();
        if (found.size() != 1) {
            throw new HypervisorException(
                    "Cannot identify the QEMU that libvirt started. The node must run on the server itself, not in a container.",
                    true);
        }
        return found.getFirst();
    }

    /** Otherwise libvirt's backups would copy the placeholders, and report success. */
    public static void closePlaceholders(QmpClient qmp, StartDirectory directory) {
        var limit = Duration.ofSeconds(30);
        Waiting.reply(qmp.execute("query-named-block-nodes", limit))
                .valueStream()
                .filter(node -> node.path("file").asText().startsWith(directory.path() + "/"))
                .map(node -> node.path("node-name").asText())
                // "libvirt-1-format" has to go before its child "libvirt-1-storage".
                .sorted()
                .forEach(name ->
                        Waiting.reply(
                                qmp.execute(
                                        "blockdev-del",
                                        QmpClient.arguments().put("node-name", name),
                                        limit)));
    }

    void create(StartDefinition definition, StartDirectory directory) throws IOException {
        try (var domain = Domain.lock(spec().adopted().orElseThrow().uuid())) {
            domain.define(spec());
            domain.createPaused(spec(), definition, directory);
        }
    }

    /** See {@link DomainCheck#liveChange}. */
    public synchronized Optional<String> liveChange() {
        spec().adopted()
                .ifPresent(adopted -> {
                    var status = new Virsh(adopted.driver()).status(adopted.domain());
                    if (!status.equals(lastStatus)) {
                        liveChange = DomainCheck.liveChange(adopted, status);
                        lastStatus = status;
                    }
                });
        return liveChange;
    }

    private VmSpec spec() {
        return replica.manifest().spec();
    }

    /** Whether a domain of this VM may belong to an instance on this server. */
    public static boolean exists(Path runDir, VmName vm) {
        return ReplicaFiles.of(runDir, vm).stream().anyMatch(files -> files.libvirt().isPresent());
    }

    /** Removes what libvirt has of an instance, and makes a pending start fail. May be repeated. */
    static void withdraw(ReplicaFiles files, VmSpec spec) {
        var directory = files.libvirt();
        if (directory.isEmpty()) {
            return;
        }
        try {
            if (spec.runsOnXen()) {
                XenGuest.remove(spec, directory.get());
            }
            directory.get().remove();
            Files.deleteIfExists(files.libvirtLink());
        } catch (IOException e) {
            throw new HypervisorException(
                    "Cannot remove " + directory.get().path() + ": " + e, true);
        }
    }
}

package dev.belay.qemu.replica;

import dev.belay.model.VmName;
import dev.belay.model.spec.VmSpec;
import dev.belay.os.Await;
import dev.belay.os.ProcessId;
import dev.belay.qemu.libvirt.DomainCheck;
import dev.belay.qemu.libvirt.LockedDomain;
import dev.belay.qemu.libvirt.StartDefinition;
import dev.belay.qemu.libvirt.StartDirectory;
import dev.belay.qemu.libvirt.Virsh;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.runtime.ReplicaFiles;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * Launches and cleans up the libvirt domain of an adopted VM, which libvirt defines but Belay
 * controls (safety rule 31). All methods block.
 */
public final class LibvirtGuest {
    private final Replica replica;
    private String lastStatusXml = "";
    private Optional<String> externalChangeWarning = Optional.empty();

    LibvirtGuest(Replica replica) {
        this.replica = replica;
    }

    /**
     * Creates a randomly named directory for this launch. A symbolic link to it is created first,
     * in the replica's own directory, so that cleanup can always find the directory after a crash.
     */
    public StartDirectory createStartDirectory() throws IOException {
        var directory = StartDirectory.withRandomName();
        var link = replica.files().libvirtLink();
        Files.deleteIfExists(link);
        Files.createSymbolicLink(link, directory.path());
        directory.create(spec().disks().size());
        return directory;
    }

    /**
     * Starts a paused QEMU through libvirt and returns its process, which is found by a unique
     * argument on its command line.
     *
     * @param extraArgs QEMU arguments that define the disks' block nodes, plus {@code -incoming}
     *     for a migration target
     */
    public ProcessId launchQemu(StartDirectory directory, List<String> extraArgs)
            throws IOException {
        var identityArg =
                StartDefinition.IDENTITY_ARG_PREFIX
                        + QemuCommand.escapeOption(replica.files().dir() + "/");
        var qemuArgs = new ArrayList<>(extraArgs);
        qemuArgs.addAll(List.of("-object", identityArg));
        spec().uefiVariablesDiskIndex()
                .ifPresent(diskIndex ->
                        qemuArgs.addAll(
                                List.of(
                                        "-machine",
                                        "pflash1=" + QemuCommand.topNodeName(diskIndex))));
        createPausedDomain(
                new StartDefinition(spec(), directory)
                        .forQemu(replica.taps(), qemuArgs)
                        .withSerialLog(replica.files().serialLog()),
                directory);
        var candidates =
                ReplicaCleaner.findProcessesUsing(replica.files().dir()).stream()
                        .filter(process ->
                                ReplicaCleaner.readCommandLine(Path.of("/proc/" + process.pid()))
                                        .contains(identityArg))
                        .toList();
        if (candidates.size() != 1) {
            throw new HypervisorException(
                    "Cannot identify the QEMU that libvirt started. The node must run on the server itself, not in a container.",
                    true);
        }
        return candidates.getFirst();
    }

    /**
     * Closes the empty placeholder files that stand in for the real disks in libvirt's XML.
     * Otherwise a backup made through libvirt would copy the placeholders and report success.
     */
    public static void closePlaceholderDisks(QmpClient qmp, StartDirectory directory) {
        var timeout = Duration.ofSeconds(30);
        Await.result(qmp.execute("query-named-block-nodes", timeout))
                .valueStream()
                .filter(node -> node.path("file").asString("").startsWith(directory.path() + "/"))
                .map(node -> node.path("node-name").asString(""))
                // Sort, so that "libvirt-1-format" is deleted before its child "libvirt-1-storage".
                .sorted()
                .forEach(name ->
                        Await.result(
                                qmp.execute(
                                        "blockdev-del",
                                        QmpClient.arguments().put("node-name", name),
                                        timeout)));
    }

    void createPausedDomain(StartDefinition definition, StartDirectory directory)
            throws IOException {
        try (var domain = LockedDomain.lock(spec().adopted().orElseThrow().uuid())) {
            domain.define(spec());
            domain.createPaused(spec(), definition, directory);
        }
    }

    public synchronized Optional<String> externalChangeWarning() {
        spec().adopted()
                .ifPresent(adopted -> {
                    var statusXml = new Virsh(adopted.driver()).statusXml(adopted.domainName());
                    if (!statusXml.equals(lastStatusXml)) {
                        externalChangeWarning =
                                DomainCheck.externalChangeWarning(adopted, statusXml);
                        lastStatusXml = statusXml;
                    }
                });
        return externalChangeWarning;
    }

    private VmSpec spec() {
        return replica.spec();
    }

    /**
     * Returns true if Belay has begun to start this VM through libvirt on this server and has not
     * cleaned up yet.
     */
    public static boolean mayHaveDomain(Path runDir, VmName vm) {
        return ReplicaFiles.listForVm(runDir, vm).stream()
                .anyMatch(files -> files.libvirtStartDirectory().isPresent());
    }

    /**
     * Removes a replica's libvirt resources, which makes any start in progress fail. This method is
     * idempotent.
     */
    static void cleanUp(ReplicaFiles files, VmSpec spec) {
        var directory = files.libvirtStartDirectory();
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

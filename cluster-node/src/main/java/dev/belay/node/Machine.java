package dev.belay.node;

import dev.belay.cluster.NodeDirectory;
import dev.belay.cluster.beacon.Beacons;
import dev.belay.cluster.liveness.LinkMeter;
import dev.belay.cluster.liveness.PeerQemuBuildsPoller;
import dev.belay.config.NodeSettings;
import dev.belay.model.ServerName;
import dev.belay.os.Threads;
import dev.belay.qemu.QemuHypervisor;
import dev.belay.qemu.disk.BulkQueue;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.host.QemuSettingsBuilder;
import dev.belay.qemu.network.TapNames;
import dev.belay.qemu.site.Standbys;
import dev.belay.qemu.uplink.KernelUplinks;
import dev.belay.replica.Hypervisor;
import dev.belay.server.Uplinks;
import java.util.Optional;
import java.util.function.Supplier;

/**
 * The host facilities that a server needs to run VMs.
 *
 * @param uplinksFactory starts monitoring the client-facing NICs; must be called only once
 * @param bulkQueue the queue for long-running disk operations
 */
public record Machine(
        Hypervisor hypervisor,
        Supplier<Uplinks> uplinksFactory,
        BulkQueue bulkQueue,
        Optional<Standbys> standbys) {
    /** Creates a machine with a new {@link BulkQueue}, which is not shared with the hypervisor. */
    public Machine(Hypervisor hypervisor, Supplier<Uplinks> uplinksFactory) {
        this(hypervisor, uplinksFactory, new BulkQueue(), Optional.empty());
    }

    /**
     * Creates the production implementation, which uses QEMU and the Linux kernel. The "detour"
     * settings configure uplink failover.
     */
    static Machine create(NodeSettings settings, Beacons beacons) {
        var peerBuildsPoller =
                new PeerQemuBuildsPoller(settings.nodeDirectory(), settings.livenessPorts().node());
        peerBuildsPoller.createTask(beacons).start();
        var qemu =
                new QemuHypervisor(
                        withNumericAddress(settings.qemu()),
                        peerBuildsPoller,
                        LinkMeter.onPort(settings.livenessPorts().node()));
        return new Machine(
                qemu.interfaces(),
                () ->
                        new KernelUplinks(
                                new KernelUplinks.Settings(
                                        TapNames.of(
                                                settings.self().name().value(), settings.runDir()),
                                        settings.self().name(),
                                        settings.uplinks(),
                                        settings.gateways(),
                                        name -> addressOf(settings, name),
                                        settings.intValue("detour.port"),
                                        settings.isEnabled("detour.allowed")),
                                qemu::announceGuests,
                                Threads.daemon("uplinks").factory()),
                qemu.bulkQueue(),
                Optional.of(qemu.standbys()));
    }

    /**
     * Resolves the NBD address in advance, because a sandboxed QEMU cannot resolve host names. An
     * IPv6 literal is left as it is.
     */
    private static QemuSettings withNumericAddress(QemuSettings qemuSettings) {
        var address = qemuSettings.nbdAddress();
        return address.contains(":")
                ? qemuSettings
                : QemuSettingsBuilder.builder(qemuSettings)
                        .nbdAddress(LocalTunnel.resolveHost(address).orElse(address))
                        .build();
    }

    private static String addressOf(NodeSettings settings, ServerName server) {
        return settings.nodeDirectory().node(server).map(NodeDirectory.Node::address).orElse("");
    }
}

package dev.belay.node;

import dev.belay.cluster.NodeDirectory;
import dev.belay.cluster.QemusOfOthers;
import dev.belay.config.NodeSettings;
import dev.belay.model.ServerName;
import dev.belay.qemu.QemuHypervisor;
import dev.belay.qemu.disk.BulkQueue;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.host.QemuSettingsBuilder;
import dev.belay.qemu.network.TapNames;
import dev.belay.qemu.uplink.KernelUplinks;
import dev.belay.replica.Hypervisor;
import dev.belay.server.Uplinks;
import java.util.function.Supplier;

/**
 * What a server runs VMs with.
 *
 * @param uplinks begins to look at them; asked once
 */
public record Machine(Hypervisor hypervisor, Supplier<Uplinks> uplinks, BulkQueue bulk) {
    /** Creates a machine whose hypervisor queues no work of its own. */
    public Machine(Hypervisor hypervisor, Supplier<Uplinks> uplinks) {
        this(hypervisor, uplinks, new BulkQueue());
    }

    /** QEMU and the kernel. */
    static Machine real(NodeSettings settings) {
        var others = new QemusOfOthers(settings.directory(), settings.lifelines().node());
        others.task().start();
        var qemu =
                new QemuHypervisor(
                        withNumericAddress(settings.qemu()), others, DataFolder::neededVersion);
        return new Machine(
                qemu.ports(),
                () ->
                        new KernelUplinks(
                                new KernelUplinks.Settings(
                                        TapNames.of(
                                                settings.self().name().value(), settings.runDir()),
                                        settings.self().name(),
                                        settings.uplinks(),
                                        settings.gateways(),
                                        name -> address(settings, name),
                                        settings.number("detour.port"),
                                        settings.isOn("detour.allowed")),
                                qemu::announce,
                                Thread.ofPlatform().daemon().name("uplinks").factory()),
                qemu.bulk());
    }

    /** A confined QEMU cannot resolve names. */
    private static QemuSettings withNumericAddress(QemuSettings qemu) {
        var address = qemu.nbdAddress();
        return address.contains(":")
                ? qemu
                : QemuSettingsBuilder.builder(qemu)
                        .nbdAddress(OwnTunnel.numeric(address).orElse(address))
                        .build();
    }

    private static String address(NodeSettings settings, ServerName server) {
        return settings.directory().node(server).map(NodeDirectory.Node::address).orElse("");
    }
}

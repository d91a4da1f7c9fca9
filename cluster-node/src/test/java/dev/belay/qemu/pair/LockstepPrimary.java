package dev.belay.qemu.pair;

import dev.belay.model.Epoch;
import dev.belay.model.Incarnation;
import dev.belay.model.PairAddress;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.ProtectionLevel;
import dev.belay.model.spec.VmSpec;
import dev.belay.qemu.SettingsWithoutQemu;
import dev.belay.qemu.disk.DiskCopyFiles;
import dev.belay.qemu.network.PacketFilter;
import dev.belay.qemu.replica.Replica;
import dev.belay.qemu.replica.ReplicaCleaner;
import dev.belay.qemu.replication.PairState;
import dev.belay.qemu.runtime.Manifest;
import dev.belay.qemu.runtime.ReplicaFiles;
import dev.belay.replica.ReplicaEvent;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;

/** Creates the member of a lockstep primary, without QEMU or a relay. */
final class LockstepPrimary {
    private static final VmName WEB = new VmName("web");

    private LockstepPrimary() {}

    static PairMember create(
            Path dir, BooleanSupplier isStorageFailing, Consumer<ReplicaEvent> reports)
            throws IOException {
        var settings = SettingsWithoutQemu.create(dir, Optional.empty());
        var packetFilter = new PacketFilter("belay_test", Duration.ofMillis(250));
        var diskCopies = new DiskCopyFiles(settings);
        var id = replicaId(7, "alpha");
        var files = ReplicaFiles.of(settings.runDir(), WEB, id.epoch());
        Files.createDirectories(files.dir());
        var disk = new DiskSpec("data", DiskKind.MIRRORED, Optional.empty(), "raw", 64);
        var spec = VmSpec.of(WEB, 64).withLevel(ProtectionLevel.SYSTEM).withDisks(List.of(disk));
        var replica =
                new Replica(
                        Manifest.starting(id, spec, List.of(), List.of()),
                        files,
                        new ReplicaCleaner(packetFilter, diskCopies, settings),
                        reports);
        replica.markRunning();
        return new PairMember(
                settings,
                replica,
                diskCopies,
                isStorageFailing,
                packetFilter,
                reports,
                (_, step) -> step.run(),
                new PairState(
                        PairState.Stage.LOCKSTEP_PRIMARY,
                        replicaId(8, "beta"),
                        new PairAddress(
                                "127.0.0.1", 1, 2, new PairAddress.RelayPorts(List.of(), 3))));
    }

    private static ReplicaId replicaId(long epoch, String server) {
        return new ReplicaId(WEB, new Epoch(epoch), new ServerName(server), new Incarnation(1));
    }
}

package dev.belay.qemu.replica;

import dev.belay.replica.GuestDoor;
import dev.belay.replica.GuestLine;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.atomic.AtomicLong;

/** Opens the doors of one replica's guest. */
public final class GuestDoors {
    private final Replica replica;
    private final GuestPauses pauses;
    private final AtomicLong pictures = new AtomicLong();

    GuestDoors(Replica replica, GuestPauses pauses) {
        this.replica = replica;
        this.pauses = pauses;
    }

    /** Blocks for a moment. */
    public GuestLine open(GuestDoor door) throws IOException {
        var files = replica.files();
        return switch (door) {
            case SCREEN -> connect(door, files.screen());
            case CONSOLE -> new ConsoleLine(connect(door, files.console()));
            case FILES -> QuietGuest.of(replica);
            case ADDRESSES -> GuestAddresses.of(replica);
            case PICTURE -> {
                var qemu = replica.qmp();
                if (qemu == null || !Files.exists(files.screen())) {
                    throw none(door);
                }
                yield GuestPicture.take(
                        qemu,
                        files.grants(ReplicaFiles.Role.QEMU),
                        files.picture(pictures.incrementAndGet()));
            }
        };
    }

    private GuestLine connect(GuestDoor door, Path socket) throws IOException {
        if (!Files.exists(socket)) {
            throw none(door);
        }
        return GuestSocket.connect(socket, pauses);
    }

    private HypervisorException none(GuestDoor door) {
        var vm = replica.right().vm();
        return new HypervisorException(
                door == GuestDoor.CONSOLE
                        ? "VM '%s' was started by an older Belay version without serial console input; stop and start the VM"
                                .formatted(vm)
                        : "VM '%s' has no screen; stop the VM, set 'screen: yes' in its file and apply it with belay vm change -f"
                                .formatted(vm),
                false);
    }
}

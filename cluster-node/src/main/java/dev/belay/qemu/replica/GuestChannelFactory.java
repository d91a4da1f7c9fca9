package dev.belay.qemu.replica;

import dev.belay.qemu.guest.BufferedConsoleChannel;
import dev.belay.qemu.guest.GuestPauseTracker;
import dev.belay.qemu.guest.GuestScreenshot;
import dev.belay.qemu.guest.GuestSocket;
import dev.belay.qemu.runtime.ReplicaFiles;
import dev.belay.replica.DataChannel;
import dev.belay.replica.GuestEndpoint;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.atomic.AtomicLong;

/** Opens channels to the endpoints of one guest, such as its screen or serial console. */
public final class GuestChannelFactory {
    private final Replica replica;
    private final GuestPauseTracker pauseTracker;
    private final AtomicLong screenshotCounter = new AtomicLong();

    GuestChannelFactory(Replica replica, GuestPauseTracker pauseTracker) {
        this.replica = replica;
        this.pauseTracker = pauseTracker;
    }

    /** Opens a channel to the endpoint. This method blocks briefly. */
    public DataChannel open(GuestEndpoint endpoint) throws IOException {
        var files = replica.files();
        return switch (endpoint) {
            case SCREEN -> connect(endpoint, files.vncSocket());
            case CONSOLE -> new BufferedConsoleChannel(connect(endpoint, files.consoleSocket()));
            case FILE_SYSTEM_FREEZE -> GuestFreezeSession.begin(replica);
            case ADDRESSES -> GuestAddressChannel.queryGuestAgent(replica);
            case SCREENSHOT -> {
                var qmp = replica.qmp();
                if (qmp == null || !Files.exists(files.vncSocket())) {
                    throw missingEndpointException(endpoint);
                }
                yield GuestScreenshot.take(
                        qmp,
                        files.accessGrants(ReplicaFiles.Role.QEMU),
                        files.screenshot(screenshotCounter.incrementAndGet()));
            }
        };
    }

    private DataChannel connect(GuestEndpoint endpoint, Path socket) throws IOException {
        if (!Files.exists(socket)) {
            throw missingEndpointException(endpoint);
        }
        return GuestSocket.connect(socket, pauseTracker);
    }

    private HypervisorException missingEndpointException(GuestEndpoint endpoint) {
        var vm = replica.replicaId().vm();
        return new HypervisorException(
                endpoint == GuestEndpoint.CONSOLE
                        ? "VM '%s' was started by an older Belay version without serial console input; stop and start the VM"
                                .formatted(vm)
                        : "VM '%s' has no screen; set 'screen: yes' with belay vm change, and reboot the VM"
                                .formatted(vm),
                false);
    }
}

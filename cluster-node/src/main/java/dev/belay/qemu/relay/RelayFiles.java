package dev.belay.qemu.relay;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * The relay's files in the primary's run directory. No name is longer than the watchdogs' sockets.
 */
public record RelayFiles(Path directory) {
    public Path controlSocket() {
        return directory.resolve("relay.ctl");
    }

    public Path migrationSocket() {
        return directory.resolve("relay.mem");
    }

    public Path diskSocket() {
        return directory.resolve("relay.nbd");
    }

    public Path nicSocket(int nicIndex, NicStream stream) {
        return directory.resolve("relay." + nicIndex + stream.socketSuffix);
    }

    public Path log() {
        return directory.resolve("relay.log");
    }

    public Path grants() {
        return directory.resolve("relay.grants");
    }

    public Path pidFile() {
        return directory.resolve("relay.pid");
    }

    public List<Path> allSockets(int nicCount) {
        var sockets = new ArrayList<>(qemuSockets(nicCount));
        sockets.add(controlSocket());
        return sockets;
    }

    /** Returns the sockets to which QEMU connects. */
    public List<Path> qemuSockets(int nicCount) {
        var sockets = new ArrayList<>(List.of(migrationSocket(), diskSocket()));
        for (int nicIndex = 0; nicIndex < nicCount; nicIndex++) {
            for (var stream : NicStream.values()) {
                sockets.add(nicSocket(nicIndex, stream));
            }
        }
        return sockets;
    }
}

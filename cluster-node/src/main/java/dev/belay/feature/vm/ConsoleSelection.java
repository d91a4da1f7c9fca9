package dev.belay.feature.vm;

import dev.belay.feature.vm.ConsoleSelection.Console;
import dev.belay.model.ServerName;
import dev.belay.replica.ConsoleLog;
import java.util.Comparator;
import java.util.Map;
import java.util.Optional;

/** Selects a VM's most recent console log. Every server that has run the VM may hold a log. */
final class ConsoleSelection {
    /** A guest's latest console output, and the server that holds it. */
    record Console(ServerName server, String text) {}

    private ConsoleSelection() {}

    /**
     * Returns the log from the primary (the server that runs the VM), or else the log of the most
     * recently started instance. Start order alone would select a secondary, whose log may be
     * empty.
     */
    static Optional<Console> select(
            Map<ServerName, ConsoleLog> logsByServer, Optional<ServerName> primaryServer) {
        return logsByServer.entrySet().stream()
                .max(
                        Comparator.comparing((Map.Entry<ServerName, ConsoleLog> log) ->
                                        primaryServer.filter(log.getKey()::equals).isPresent())
                                .thenComparing(log -> log.getValue().epoch().value()))
                .map(log -> new Console(log.getKey(), log.getValue().text()));
    }
}

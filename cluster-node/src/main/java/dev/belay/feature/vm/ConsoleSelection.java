package dev.belay.feature.vm;

import dev.belay.feature.vm.ConsoleSelection.Console;
import dev.belay.model.ServerName;
import dev.belay.replica.ConsoleLog;
import java.util.Comparator;
import java.util.Map;
import java.util.Optional;

/** Finds what a VM's guest last wrote to its console, on whichever server that is. */
final class ConsoleSelection {
    /**
     * What a guest wrote last to its console.
     *
     * @param server the one that has this text
     */
    record Console(ServerName server, String text) {}

    private ConsoleSelection() {}

    /** Of two that run it the first is heard; a second one may have written nothing yet. */
    static Optional<Console> newest(Map<ServerName, ConsoleLog> logsByServer, Optional<ServerName> primary) {
        return logsByServer.entrySet().stream()
                .max(
                        Comparator.comparing((Map.Entry<ServerName, ConsoleLog> log) ->
                                        primary.filter(log.getKey()::equals).isPresent())
                                .thenComparing(log -> log.getValue().epoch().value()))
                .map(log -> new Console(log.getKey(), log.getValue().text()));
    }
}

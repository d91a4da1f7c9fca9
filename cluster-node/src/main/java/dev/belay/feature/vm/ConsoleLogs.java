package dev.belay.feature.vm;

import dev.belay.admin.Admin.Console;
import dev.belay.decision.vm.state.Rights;
import dev.belay.decision.vm.state.VmState;
import dev.belay.model.RunRight;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.replica.ConsoleLog;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.BiFunction;

/**
 * Finds what a VM's guest wrote last to its console, on whichever server that is.
 *
 * @param ask a server; empty when it has nothing, or does not answer soon
 */
public record ConsoleLogs(
        BiFunction<ServerName, VmName, CompletionStage<Optional<ConsoleLog>>> ask) {

    public CompletionStage<Optional<Console>> last(VmState.Present vm, List<ServerName> servers) {
        var asked = new HashMap<ServerName, CompletableFuture<Optional<ConsoleLog>>>();
        for (var server : servers) {
            asked.put(server, ask.apply(server, vm.vm().spec().name()).toCompletableFuture());
        }
        return CompletableFuture.allOf(asked.values().toArray(CompletableFuture[]::new))
                .thenApply(_ -> {
                    var found = new HashMap<ServerName, ConsoleLog>();
                    asked.forEach((server, answer) ->
                            answer.join().ifPresent(log -> found.put(server, log)));
                    return newest(found, Rights.right(vm).map(RunRight::server));
                });
    }

    /** Of two that run it the first is heard; a second one may have written nothing yet. */
    private static Optional<Console> newest(
            Map<ServerName, ConsoleLog> found, Optional<ServerName> runs) {
        return found.entrySet().stream()
                .max(
                        Comparator.comparing((Map.Entry<ServerName, ConsoleLog> log) ->
                                        runs.filter(log.getKey()::equals).isPresent())
                                .thenComparing(log -> log.getValue().epoch().value()))
                .map(log -> new Console(log.getKey(), log.getValue().text()));
    }
}

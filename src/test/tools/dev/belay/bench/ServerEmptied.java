package dev.belay.bench;

import dev.belay.lab.LabException;
import dev.belay.lab.SteadyClient;
import dev.belay.lab.TestVm;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.stream.Stream;

/** What a client of a VM at level RESTART notices when its server is emptied for maintenance. */
final class ServerEmptied {
    private ServerEmptied() {}

    static List<Figure> figures(Benchmark.Plan plan) {
        return Stream.of(TestVm.Disk.SHARED, TestVm.Disk.MIRRORED)
                .flatMap(disk -> figures(disk, plan).stream())
                .toList();
    }

    private static List<Figure> figures(TestVm.Disk disk, Benchmark.Plan plan) {
        var empty = new ArrayList<Double>();
        var held = new ArrayList<Double>();
        long wrong;
        try (var stage = PairStage.set("RESTART", disk, plan.progress());
                var client = new SteadyClient(stage.address())) {
            for (int run = 1; run <= plan.runs(); run++) {
                PairStage.await(
                        "the VM to be protected",
                        () -> stage.vm().path("protection").asText().equals("PROTECTED"));
                var server = stage.primary();
                client.forget();
                var began = System.nanoTime();
                stage.lab().post("/api/v1/servers/" + server + "/maintenance");
                PairStage.await(
                        server + " to be evacuated",
                        () ->
                                stage.lab()
                                        .get("/api/v1/servers/" + server)
                                        .orElseThrow()
                                        .path("maintenance")
                                        .path("empty")
                                        .asBoolean());
                empty.add((System.nanoTime() - began) / 1e6);
                held.add(client.seenSoon().longest().toNanos() / 1e6);
                stage.lab().post("/api/v1/servers/" + server + "/activate");
                plan.progress()
                        .say(
                                "run %d of %d: %s evacuated after %.0f ms, longest wait %.0f ms"
                                        .formatted(
                                                run,
                                                plan.runs(),
                                                server,
                                                empty.getLast(),
                                                held.getLast()));
            }
            var seen = client.seen();
            if (seen.broken().isPresent()) {
                throw new LabException("the client lost its connection: " + seen);
            }
            wrong = seen.wrong();
        }
        var what = "maintenance, disk " + disk.name().toLowerCase(Locale.ROOT);
        return List.of(
                Figure.of(what + " -> the server is empty", "ms", empty),
                Figure.of("... longest wait on a connection held open", "ms", held),
                Figure.of(
                        "... replies wrong, lost or twice", "replies", List.of((double) wrong), 0));
    }
}

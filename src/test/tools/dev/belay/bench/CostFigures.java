package dev.belay.bench;

import dev.belay.bench.Requests.Output;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.stream.Stream;

/**
 * What level SYSTEM costs, for people and for programs.
 *
 * @param failed how often a pace could not be measured
 */
record CostFigures(List<Row> rows, int failed) {
    private static final List<String> HEAD =
            List.of(
                    "OUTPUT",
                    "CHECKPOINTS",
                    "REPLY, MEDIAN",
                    "REPLY, P99",
                    "REPLIES/S",
                    "CHECKPOINTS/S",
                    "PAUSE",
                    "EARLY");

    /**
     * What clients saw.
     *
     * @param latencies in ms
     * @param perSecond one value for each run
     */
    record Sample(List<Double> latencies, List<Double> perSecond) {
        private Sample and(Sample more) {
            return new Sample(joined(latencies, more.latencies), joined(perSecond, more.perSecond));
        }
    }

    /**
     * One pace and one kind of output.
     *
     * @param alone at level RESTART
     * @param pair at level SYSTEM
     */
    record Row(Output output, String pace, Sample alone, Sample pair, Checkpoints checkpoints) {
        private Row and(Row more) {
            return new Row(
                    output,
                    pace,
                    alone.and(more.alone),
                    pair.and(more.pair),
                    checkpoints.and(more.checkpoints));
        }

        private String name() {
            return output.name().toLowerCase(Locale.ROOT);
        }

        String words() {
            return String.join("  ", cells());
        }

        private List<String> cells() {
            var alones = latency("RESTART", alone);
            var pairs = latency("SYSTEM", pair);
            return List.of(
                    name(),
                    pace.equals("governed")
                            ? "governed, %d ms".formatted(checkpoints.delayMillis())
                            : pace,
                    ratio(alones.median(), pairs.median()) + " ms",
                    alones.p99().isPresent() && pairs.p99().isPresent()
                            ? ratio(alones.p99().getAsDouble(), pairs.p99().getAsDouble()) + " ms"
                            : "-",
                    ratio(Figure.median(alone.perSecond()), Figure.median(pair.perSecond())),
                    Columns.number(checkpoints.perSecond()),
                    Columns.number(checkpoints.pauseMillis()) + " ms",
                    checkpoints.early());
        }

        private Figure latency(String level, Sample sample) {
            return Figure.of(
                    "%s output, checkpoints %s, %s: a reply".formatted(name(), pace, level),
                    "ms",
                    sample.latencies());
        }

        private Stream<Figure> figures() {
            return Stream.of(
                    latency("RESTART", alone),
                    latency("SYSTEM", pair),
                    Figure.of("... RESTART: replies a second", "replies/s", alone.perSecond()),
                    Figure.of("... SYSTEM: replies a second", "replies/s", pair.perSecond()),
                    one("... checkpoints a second", "checkpoints/s", checkpoints.perSecond()),
                    one("... their pause, on average", "ms", checkpoints.pauseMillis()),
                    one("... of them early", "checkpoints", checkpoints.diverged()),
                    one("... the delay at the end", "ms", checkpoints.delayMillis()));
        }

        private static Figure one(String what, String unit, double value) {
            return Figure.of(what, unit, List.of(value));
        }
    }

    /** Rows with the same pace and output become one. */
    CostFigures {
        var merged = new LinkedHashMap<String, Row>();
        rows.stream()
                .sorted(Comparator.comparing(Row::output))
                .forEach(row -> merged.merge(row.output() + row.pace(), row, Row::and));
        rows = List.copyOf(merged.values());
    }

    String table() {
        return "RESTART : SYSTEM (ratio)\n"
                + Columns.text(2, HEAD, rows.stream().map(Row::cells).toList());
    }

    String json() {
        return Figures.json(rows.stream().flatMap(Row::figures).toList());
    }

    /** Both values, and the second as a multiple of the first. */
    static String ratio(double alone, double pair) {
        return "%s : %s (%s)"
                .formatted(
                        Columns.number(alone),
                        Columns.number(pair),
                        alone == 0 ? "-" : Columns.number(pair / alone) + "x");
    }

    private static List<Double> joined(List<Double> some, List<Double> more) {
        var all = new ArrayList<>(some);
        all.addAll(more);
        return all;
    }
}

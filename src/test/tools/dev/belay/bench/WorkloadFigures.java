package dev.belay.bench;

import dev.belay.bench.CostFigures.Sample;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.OptionalDouble;
import java.util.stream.Stream;

/**
 * What real programs do at both levels, for people and for programs.
 *
 * @param others what is no row of the table: the pause at rest, the guest's clock, the power cut
 * @param failed how much could not be measured
 */
record WorkloadFigures(List<Row> rows, List<Figure> others, int failed) {
    private static final List<String> HEAD =
            List.of(
                    "WORKLOAD",
                    "CLIENTS",
                    "PER SECOND",
                    "MEDIAN, MS",
                    "P99, MS",
                    "EARLY CHECKPOINTS/S",
                    "PAUSED",
                    "CLOCK LAG");

    /**
     * What so many clients saw who did the same.
     *
     * @param alone at level RESTART; empty: it was not measured
     * @param pair at level SYSTEM
     * @param clockBehind how far the guest's clock was behind at the end of that
     */
    record Row(
            Workload work,
            int clients,
            Optional<Sample> alone,
            Sample pair,
            Checkpoints checkpoints,
            Duration clockBehind) {
        String words() {
            return String.join("  ", cells());
        }

        private List<String> cells() {
            return List.of(
                    Labels.of(work.words()),
                    String.valueOf(clients),
                    // Whoever thinks between two questions sets the pace.
                    work.pause().isZero()
                            ? both(sample -> OptionalDouble.of(Figure.median(sample.perSecond())))
                            : "-",
                    both(sample -> OptionalDouble.of(Figure.median(sample.latencies()))),
                    both(sample -> Figure.of("", "", sample.latencies()).p99()),
                    Columns.number(checkpoints.diverged() / checkpoints.seconds()),
                    "%.0f %%".formatted(checkpoints.percentPaused()),
                    "%.1f s".formatted(clockBehind.toMillis() / 1e3));
        }

        private String both(Value value) {
            return alone.map(sample -> text(value.of(sample))).orElse("-")
                    + " : "
                    + text(value.of(pair));
        }

        private static String text(OptionalDouble value) {
            return value.isEmpty() ? "-" : Columns.number(value.getAsDouble());
        }

        private Stream<Figure> figures() {
            var what = "%s, clients: %d".formatted(work.words(), clients);
            return Stream.concat(
                    alone.stream().flatMap(sample -> figures(what + ", RESTART", sample)),
                    Stream.concat(
                            figures(what + ", SYSTEM", pair),
                            Stream.of(
                                    one(
                                            "... early checkpoints a second",
                                            "checkpoints/s",
                                            checkpoints.diverged() / checkpoints.seconds()),
                                    one("... time paused", "%", checkpoints.percentPaused()),
                                    one(
                                            "... the guest's clock is behind",
                                            "ms",
                                            clockBehind.toMillis()))));
        }

        private static Stream<Figure> figures(String what, Sample sample) {
            return Stream.of(
                    Figure.of(what + ": a reply", "ms", sample.latencies()),
                    Figure.of("... replies a second", "replies/s", sample.perSecond()));
        }
    }

    @FunctionalInterface
    private interface Value {
        OptionalDouble of(Sample sample);
    }

    static Figure one(String what, String unit, double value) {
        return Figure.of(what, unit, List.of(value));
    }

    String table() {
        var text = new StringBuilder();
        if (!rows.isEmpty()) {
            text.append("RESTART : SYSTEM; single values are for level SYSTEM\n")
                    .append(Columns.text(1, HEAD, rows.stream().map(Row::cells).toList()))
                    .append("\n\n");
        }
        return text.append(Figures.table(others)).toString();
    }

    String json() {
        return Figures.json(
                Stream.concat(rows.stream().flatMap(Row::figures), others.stream()).toList());
    }
}

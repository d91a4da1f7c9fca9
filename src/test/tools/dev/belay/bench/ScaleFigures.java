package dev.belay.bench;

import dev.belay.bench.scale.Scale.Costs;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.ToDoubleFunction;

/** Puts beside each figure what it may be at most: it may grow as the number of VMs does. */
final class ScaleFigures {
    /** How long the VMs of a dead server may wait for a decision. */
    private static final double DECIDED_MILLIS = 1000;

    private record Kind(String what, String unit, ToDoubleFunction<Costs> value) {}

    private static final List<Kind> KINDS =
            List.of(
                    new Kind("the witness at rest: share of a core", "%", Costs::deciderShare),
                    new Kind("a server at rest: share of a core", "%", Costs::serverShare),
                    new Kind("heap of the witness", "MiB", Costs::heapMiB),
                    new Kind("all VMs listed", "ms", costs -> millis(costs.list())),
                    new Kind("witness killed: ready again", "ms", costs -> millis(costs.restart())),
                    new Kind("... deciders back", "ms", costs -> millis(costs.deciders())));

    private ScaleFigures() {}

    /**
     * @param all the fewest VMs first
     */
    static List<Figure> of(List<Costs> all) {
        var figures = new ArrayList<Figure>();
        for (var kind : KINDS) {
            for (int i = 0; i < all.size(); i++) {
                var costs = all.get(i);
                var what = "%d VMs, %s".formatted(costs.vms(), kind.what());
                var value = List.of(kind.value().applyAsDouble(costs));
                if (i == 0) {
                    figures.add(Figure.of(what, kind.unit(), value));
                } else {
                    var before = all.get(i - 1);
                    double growth = (double) costs.vms() / before.vms();
                    figures.add(
                            Figure.of(
                                    what,
                                    kind.unit(),
                                    value,
                                    kind.value().applyAsDouble(before) * growth));
                }
            }
        }
        // How long one creation takes does not depend on how many VMs there are, so it has no bar.
        for (var costs : all) {
            figures.add(
                    Figure.of(
                            "%d VMs, one created".formatted(costs.vms()),
                            "ms",
                            List.of(millis(costs.create()))));
        }
        for (var costs : all) {
            figures.add(
                    Figure.of(
                            "%d VMs, a server with %d of them is dead: all decided"
                                    .formatted(costs.vms(), costs.lost()),
                            "ms",
                            List.of(millis(costs.decide())),
                            DECIDED_MILLIS));
        }
        return figures;
    }

    private static double millis(Duration time) {
        return time.toNanos() / 1e6;
    }
}

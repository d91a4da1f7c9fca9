package dev.belay.lab;

import java.time.Duration;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Implements {@code belay lab site}. */
@Command(
        name = "site",
        description = {
            "Start a second lab with one server, behind a slow link, and pair the two as sites.",
            "If it is up already, change or heal the link."
        })
final class LabSiteCommand implements Callable<Integer> {
    @Mixin private CommonOptions common = new CommonOptions();

    @Parameters(paramLabel = "SITE", description = "Name of the second lab.")
    private String name = "";

    @Option(
            names = "--delay",
            paramLabel = "MS",
            defaultValue = "25",
            converter = LabConverters.PositiveIntConverter.class,
            description = "Delay in each direction (default: ${DEFAULT-VALUE}).")
    private int delayMillis;

    @Option(
            names = "--rate",
            paramLabel = "MBIT",
            defaultValue = "100",
            converter = LabConverters.PositiveIntConverter.class,
            description = "Bandwidth in each direction (default: ${DEFAULT-VALUE}).")
    private int megabitsPerSecond;

    @Option(names = "--cut", description = "Silently drop all traffic between the sites.")
    private boolean cuts;

    @Option(names = "--no-pair", description = "Leave the pairing to `belay site`.")
    private boolean skipsPairing;

    @Override
    public Integer call() {
        var lab = common.openLab();
        if (name.equals(lab.name())) {
            throw new LabUsageException("the second site needs another name than the first");
        }
        if (cuts) {
            lab.linkTo(Lab.open(name)).cut();
            return common.printLabAction(
                    "cut-site",
                    "the link to %s is cut; run this again without --cut to heal it"
                            .formatted(name));
        }
        var second =
                Lab.list().contains(name)
                        ? Lab.open(name)
                        : Lab.up(
                                LabOptions.of(name, 1, 0)
                                        .withSettings(lab.settings())
                                        .withProgress(common.progress));
        var link = lab.linkTo(second);
        link.connect(Duration.ofMillis(delayMillis), megabitsPerSecond);
        if (!skipsPairing && lab.get("/api/v1/sites").orElseThrow().isEmpty()) {
            link.pair();
        }
        return common.printLabAction(
                "site",
                "Site %1$s is %2$d ms away, at %3$d Mbit/s. For a command there, add --lab %1$s. To remove it: `belay lab down --name %1$s`."
                        .formatted(name, delayMillis, megabitsPerSecond));
    }
}

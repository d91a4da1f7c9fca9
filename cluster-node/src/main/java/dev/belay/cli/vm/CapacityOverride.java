package dev.belay.cli.vm;

import picocli.CommandLine.Option;

/** The option that waives the failover capacity policy for one request. */
public final class CapacityOverride {
    @Option(
            names = "--override-capacity",
            description = "Proceed even if a VM could not fail over afterward (admins only)")
    private boolean isSet;

    public String addTo(String path) {
        return isSet ? path + (path.contains("?") ? "&" : "?") + "overrideCapacity=true" : path;
    }
}

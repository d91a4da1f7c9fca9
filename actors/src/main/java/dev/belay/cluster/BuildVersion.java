package dev.belay.cluster;

import java.util.List;
import java.util.stream.IntStream;

/**
 * The build of Belay that a node runs, as members of the cluster tell it to each other in Pekko's
 * {@code app-version}.
 *
 * @param release its name, as {@code belay --version} tells it; empty for the two first releases,
 *     which do not tell
 * @param maxClusterVersion the newest cluster version that it speaks
 */
public record BuildVersion(String release, int maxClusterVersion) {
    private static final BuildVersion UNKNOWN = new BuildVersion("", ClusterVersion.FIRST);

    /** This process' own. */
    public static BuildVersion current() {
        var release = BuildVersion.class.getPackage().getImplementationVersion();
        return new BuildVersion(release == null ? "development" : release, ClusterVersion.NEWEST);
    }

    /** One word without dots: Pekko takes what has dots for a number of three parts at most. */
    public String toAppVersion() {
        return maxClusterVersion + "-" + release.replace('.', '_');
    }

    public static BuildVersion parse(String appVersion) {
        int separator = appVersion.indexOf('-');
        try {
            return separator < 0
                    ? UNKNOWN
                    : new BuildVersion(
                            appVersion.substring(separator + 1).replace('_', '.'),
                            Integer.parseInt(appVersion.substring(0, separator)));
        } catch (NumberFormatException _) {
            return UNKNOWN;
        }
    }

    /** The cluster versions that it speaks. */
    public List<Integer> supportedVersions() {
        return IntStream.rangeClosed(Math.max(ClusterVersion.FIRST, maxClusterVersion - 1), maxClusterVersion)
                .boxed()
                .toList();
    }
}

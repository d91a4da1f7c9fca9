package dev.belay.cluster.version;

import java.util.List;
import java.util.stream.IntStream;

/**
 * The build of Belay that a node runs. Cluster members exchange it in Pekko's {@code app-version}.
 *
 * @param release the release name as printed by {@code belay --version}; empty for the first two
 *     releases, which do not report it
 * @param maxClusterVersion the highest {@link ClusterVersion} (version of the message and event
 *     formats) that the build supports
 */
public record BuildVersion(String release, int maxClusterVersion) {
    private static final BuildVersion UNKNOWN = new BuildVersion("", ClusterVersion.FIRST);

    public static BuildVersion current() {
        var release = BuildVersion.class.getPackage().getImplementationVersion();
        return new BuildVersion(release == null ? "development" : release, ClusterVersion.NEWEST);
    }

    /**
     * Encodes this build without dots, because Pekko parses a dotted string as a version number of
     * at most three parts.
     */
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

    public List<Integer> supportedClusterVersions() {
        return IntStream.rangeClosed(
                        Math.max(ClusterVersion.FIRST, maxClusterVersion - 1), maxClusterVersion)
                .boxed()
                .toList();
    }
}

package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;

import com.tngtech.archunit.core.domain.JavaAccess;
import com.tngtech.archunit.core.domain.JavaClass;
import dev.belay.cluster.version.ClusterFeature;
import dev.belay.cluster.version.ClusterVersion;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;

/**
 * Keeps all version checks in {@link ClusterFeature}, and makes each release delete the old ones.
 */
class ClusterFeatureTest {
    /** These raise, store or report the version, or pass it to the serializer. */
    private static final List<String> VERSION_MANAGEMENT =
            List.of(
                    "dev.belay.cluster.version.",
                    "dev.belay.persistence.",
                    "dev.belay.feature.upgrade.",
                    "dev.belay.feature.membership.MembershipSync",
                    "dev.belay.node.NodeGuardian",
                    "dev.belay.node.RunningNode");

    @Test
    void everyCheckIsStillNeeded() {
        for (var feature : ClusterFeature.values()) {
            assertThat(feature.version())
                    .as(
                            "every cluster has %s now. Delete it, its checks and the old behavior",
                            feature)
                    .isGreaterThan(ClusterVersion.OLDEST);
            assertThat(feature.version())
                    .as("the version of %s", feature)
                    .isLessThanOrEqualTo(ClusterVersion.NEWEST);
        }
    }

    @Test
    void featuresCheckVersionOnlyThroughClusterFeature() {
        var reads =
                ProductClasses.ALL.stream()
                        .flatMap(type -> type.getAccessesFromSelf().stream())
                        .filter(access ->
                                access.getName().equals("clusterVersion")
                                        && !access.getOriginOwner().equals(access.getTargetOwner()))
                        .toList();

        assertThat(reads).isNotEmpty();
        assertThat(reads)
                .filteredOn(read -> !managesVersion(read.getOriginOwner()) && !asksFeature(read))
                .extracting(JavaAccess::getDescription)
                .as("compare the cluster version only with ClusterFeature.isAvailableAt")
                .isEmpty();
    }

    private static boolean managesVersion(JavaClass type) {
        return VERSION_MANAGEMENT.stream().anyMatch(type.getName()::startsWith);
    }

    private static boolean asksFeature(JavaAccess<?> read) {
        return read.getOrigin().getMethodCallsFromSelf().stream()
                .anyMatch(call -> call.getTargetOwner().isEquivalentTo(ClusterFeature.class));
    }

    @Test
    void newestVersionBelongsToNextRelease() throws IOException {
        assertThat(Files.readString(Path.of("../../pom.xml")))
                .contains("<revision>" + ClusterVersion.releaseOf(ClusterVersion.NEWEST));
    }
}

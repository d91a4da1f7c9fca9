package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.cluster.version.ClusterVersion;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/**
 * Checks that a new lab (a local test cluster) starts at the newest cluster version. The version
 * determines which features are enabled. If a lab were upgraded only after it started, a test could
 * try to use a feature that is still disabled.
 */
@Tag("tools")
class NewLabTest {
    @RegisterExtension static final LabExtension LAB = new LabExtension("fresh");

    @Test
    void allNodesHaveNewestClusterVersionOnceLabIsUp() {
        assertThat(LAB.lab().apiUris())
                .extracting(api ->
                        RawApi.call(api, "GET", "/api/v1/cluster/version", "")
                                .body()
                                .path("version")
                                .asInt())
                .containsOnly(ClusterVersion.NEWEST);
    }
}

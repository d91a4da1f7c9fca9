package dev.belay.feature.status;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.http.TestNode;
import dev.belay.input.Mappers;
import dev.belay.model.VmName;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import tools.jackson.databind.JsonNode;
import tools.jackson.dataformat.yaml.YAMLMapper;

/** Checks that the bundled dashboard and alert rules use only metrics that nodes export. */
class MonitoringFilesTest {
    private static final Path PACKAGE_DIRECTORY = Path.of("../deployment/package");
    private static final Pattern METRIC = Pattern.compile("\\bbelay_[a-z_]+\\b");

    private final TestNode node = new TestNode();

    @AfterEach
    void close() {
        node.close();
    }

    /** Some metrics are exported only after a failover or an uplink failure. */
    private Set<String> triggerFailuresAndListMetrics() {
        node.createVm("web");
        node.cluster.failOverFromAlpha(new VmName("web"));
        node.cluster.failAlphaUplink();
        return node.get("/api/v1/metrics")
                .raw()
                .body()
                .lines()
                .filter(line -> !line.startsWith("#"))
                .map(line -> line.split("[{ ]", 2)[0])
                .collect(Collectors.toSet());
    }

    private static List<String> promQlExpressions(JsonNode document) {
        return document.findValuesAsString("expr");
    }

    private void assertMetricsExported(List<String> expressions) {
        var usedMetrics =
                expressions.stream()
                        .flatMap(expression -> METRIC.matcher(expression).results())
                        .map(match -> match.group())
                        .toList();
        assertThat(usedMetrics).hasSizeGreaterThanOrEqualTo(expressions.size());
        assertThat(triggerFailuresAndListMetrics()).containsAll(usedMetrics);
    }

    @Test
    void allDashboardMetricsAreExported() throws IOException {
        var dashboard =
                Mappers.PLAIN.readTree(
                        Files.readString(PACKAGE_DIRECTORY.resolve("belay-dashboard.json")));

        assertThat(dashboard.path("panels").findValuesAsString("title")).doesNotHaveDuplicates();
        assertThat(promQlExpressions(dashboard)).hasSameSizeAs(dashboard.path("panels"));
        assertMetricsExported(promQlExpressions(dashboard));
    }

    @Test
    void allAlertRuleMetricsAreExported() throws IOException {
        var rules =
                new YAMLMapper()
                        .readTree(Files.readString(PACKAGE_DIRECTORY.resolve("belay-alerts.yaml")));

        assertThat(rules.findValuesAsString("alert"))
                .hasSameSizeAs(promQlExpressions(rules))
                .isNotEmpty();
        assertMetricsExported(promQlExpressions(rules));
    }
}

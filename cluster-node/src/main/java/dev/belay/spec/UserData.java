package dev.belay.spec;

import dev.belay.input.FieldReader;
import java.io.StringReader;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import java.util.stream.Stream;
import org.yaml.snakeyaml.LoaderOptions;
import org.yaml.snakeyaml.Yaml;
import org.yaml.snakeyaml.error.MarkedYAMLException;
import org.yaml.snakeyaml.error.YAMLException;
import org.yaml.snakeyaml.nodes.MappingNode;
import org.yaml.snakeyaml.nodes.Node;
import org.yaml.snakeyaml.nodes.ScalarNode;

/**
 * Validates cloud-init user data and network configuration, because cloud-init silently ignores
 * input that it cannot use.
 */
final class UserData {
    /**
     * User data that starts with one of these headers is accepted without further checks. The last
     * four belong to Cloudbase-Init, the Windows equivalent of cloud-init.
     */
    private static final List<String> UNCHECKED_HEADERS =
            List.of(
                    "#include",
                    "#cloud-boothook",
                    "#part-handler",
                    "#cloud-config-archive",
                    "#cloud-config-jsonp",
                    "## template: jinja",
                    "#ps1",
                    "rem cmd",
                    "<powershell>",
                    "<script>");

    private UserData() {}

    /**
     * Strips any byte order mark and leading whitespace. If the text does not then start with a
     * header such as {@code #cloud-config}, records an error and returns empty.
     */
    static Optional<String> read(FieldReader fields, String rawText) {
        var text = rawText.replaceFirst("^\uFEFF", "").stripLeading();
        if (Stream.concat(
                        UNCHECKED_HEADERS.stream(),
                        Stream.of("#", "content-type:", "mime-version:"))
                .anyMatch(text.toLowerCase(Locale.ROOT)::startsWith)) {
            return Optional.of(text);
        }
        fields.addError(
                "userData", "must begin with #cloud-config or #!, otherwise cloud-init ignores it");
        return Optional.empty();
    }

    /** Returns a warning with a remedy if cloud-init will ignore all or part of the user data. */
    static Optional<String> findProblem(String text) {
        var lowercaseText = text.toLowerCase(Locale.ROOT);
        var firstLine = lowercaseText.lines().findFirst().orElse("");
        if (UNCHECKED_HEADERS.stream().anyMatch(lowercaseText::startsWith)) {
            return Optional.empty();
        }
        if (!lowercaseText.startsWith("#")) {
            return Optional.of("cloud-init ignores it. Add the header MIME-Version: 1.0")
                    .filter(_ -> !lowercaseText.contains("mime-version:"));
        }
        if (firstLine.matches("#cloud-config\\s+[^\\s#].*")
                || (firstLine.startsWith("#!") && text.strip().lines().count() == 1)) {
            return Optional.of(
                    "the content is on the header line, so cloud-init ignores it. Use 'userData: |' instead of '>'");
        }
        if (firstLine.startsWith("#!")) {
            return Optional.of(
                            "a script with Windows line endings does not run. Convert it with dos2unix")
                    .filter(_ -> lowercaseText.startsWith(firstLine + "\r"));
        }
        if (!firstLine.startsWith("#cloud-config")) {
            return Optional.of(
                    "cloud-init ignores it. Its first line must be exactly #cloud-config, or #! for a script; put comments below that line");
        }
        return findYamlProblem(
                text,
                entries ->
                        Optional.of(
                                        "cloud-init ignores 'network' in user data. Use cloudInit.address and gateway, or cloudInit.networkConfig")
                                .filter(_ -> entries.containsKey("network")));
    }

    static Optional<String> findNetworkConfigProblem(String text) {
        return findYamlProblem(
                text,
                rootEntries -> {
                    var entries =
                            rootEntries.get("network") instanceof MappingNode inner
                                    ? entriesOf(inner)
                                    : rootEntries;
                    boolean isValid =
                            scalarValue(entries, "config").equals("disabled")
                                    || (scalarValue(entries, "version").equals("1")
                                            && entries.containsKey("config"))
                                    || (scalarValue(entries, "version").equals("2")
                                            && entries.containsKey("ethernets"));
                    return Optional.of(
                                    "expected 'version: 2' with 'ethernets', or 'version: 1' with 'config'")
                            .filter(_ -> !isValid);
                });
    }

    /**
     * Parses the text without constructing objects or expanding aliases, and checks its top-level
     * entries.
     */
    private static Optional<String> findYamlProblem(
            String text, Function<Map<String, Node>, Optional<String>> findEntryProblem) {
        try {
            return switch (new Yaml(new LoaderOptions()).compose(new StringReader(text))) {
                case null -> findEntryProblem.apply(Map.of());
                case MappingNode mapping -> findEntryProblem.apply(entriesOf(mapping));
                default ->
                        Optional.of(
                                "cloud-init ignores it. Use 'key: value' lines, with a space after the colon");
            };
        } catch (YAMLException e) {
            var location =
                    e instanceof MarkedYAMLException marked && marked.getProblemMark() != null
                            ? " on line " + (marked.getProblemMark().getLine() + 1)
                            : "";
            return Optional.of(
                    "invalid YAML, so cloud-init ignores it. Check its indentation and quotes"
                            + location);
        }
    }

    private static Map<String, Node> entriesOf(MappingNode mapping) {
        var entries = new HashMap<String, Node>();
        for (var entry : mapping.getValue()) {
            if (entry.getKeyNode() instanceof ScalarNode key) {
                entries.put(key.getValue(), entry.getValueNode());
            }
        }
        return entries;
    }

    private static String scalarValue(Map<String, Node> entries, String key) {
        return entries.get(key) instanceof ScalarNode value ? value.getValue() : "";
    }
}

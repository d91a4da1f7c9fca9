package dev.belay.spec;

import static java.nio.charset.StandardCharsets.UTF_16BE;
import static java.nio.charset.StandardCharsets.UTF_16LE;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.http.TestNode;
import dev.belay.input.DocumentParser.Syntax;
import dev.belay.input.TextDecoder;
import dev.belay.input.TextDecoder.UnreadableInputException;
import dev.belay.model.FieldError;
import dev.belay.model.VmName;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.VmSpec;
import dev.belay.spec.SpecParser.InvalidFields;
import dev.belay.spec.SpecParser.Malformed;
import dev.belay.spec.SpecParser.Parsed;
import dev.belay.spec.SpecParser.ParsedList;
import java.nio.charset.Charset;
import java.util.List;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Verifies that the parser produces the same VM specification regardless of the input's encoding
 * and notation.
 */
class SpecInputFormatsTest {
    private static final String YAML =
            """
            # Büro
            name: web
            memoryMiB: 1000
            cpus: 2
            kernel: /srv/Büro/vmlinuz
            initrd: /srv/initrd
            disks:
              - name: root
                kind: ephemeral
                sizeMiB: 64
            nics:
              - {bridge: br0, mac: 52:54:00:ab:cd:0f}
            """;

    private static final String JSON =
            """
            {"name": "web", "memoryMiB": 1000, "cpus": 2,
            \t"kernel": "/srv/Büro/vmlinuz", "initrd": "/srv/initrd",
            \t"disks": [{"name": "root", "kind": "ephemeral", "sizeMiB": 64}],
            \t"nics": [{"bridge": "br0", "mac": "52:54:00:ab:cd:0f"}]}
            """;

    private static final VmSpec SPEC = ((Parsed) SpecParser.parse(YAML, Syntax.YAML)).spec();

    private record FileVariant(String name, UnaryOperator<String> transform, Charset charset) {
        @Override
        public String toString() {
            return name;
        }
    }

    static Stream<FileVariant> fileVariants() {
        return Stream.of(
                new FileVariant("UTF-8", text -> text, UTF_8),
                new FileVariant("UTF-8 with BOM", text -> "\uFEFF" + text, UTF_8),
                new FileVariant("UTF-16LE with BOM", text -> "\uFEFF" + text, UTF_16LE),
                new FileVariant("UTF-16BE with BOM", text -> "\uFEFF" + text, UTF_16BE),
                new FileVariant("UTF-16LE without BOM", text -> text, UTF_16LE),
                new FileVariant("UTF-16BE without BOM", text -> text, UTF_16BE),
                new FileVariant("CRLF line endings", text -> text.replace("\n", "\r\n"), UTF_8),
                new FileVariant("CR line endings", text -> text.replace('\n', '\r'), UTF_8),
                new FileVariant("empty lines", text -> "\n\n" + text.replace("\n", "\n\n"), UTF_8),
                new FileVariant("no final newline", String::stripTrailing, UTF_8),
                new FileVariant("trailing spaces", text -> text.replace("\n", "  \n"), UTF_8));
    }

    @ParameterizedTest
    @MethodSource("fileVariants")
    void acceptsCommonEncodingsAndLineEndings(FileVariant variant) throws UnreadableInputException {
        for (var text : List.of(YAML, JSON)) {
            var bytes = variant.transform().apply(text).getBytes(variant.charset());

            assertThat(parseSpec(TextDecoder.decode(bytes), Syntax.YAML)).isEqualTo(SPEC);
        }
        var json = variant.transform().apply(JSON).getBytes(variant.charset());
        assertThat(parseSpec(TextDecoder.decode(json), Syntax.JSON)).isEqualTo(SPEC);
    }

    @Test
    void detectsJsonAfterLeadingComment() {
        assertThat(parseSpec("// Saved in 2019\n" + JSON, Syntax.YAML)).isEqualTo(SPEC);
    }

    static Stream<UnaryOperator<String>> notationVariants() {
        return Stream.of(
                text -> "---\n" + text,
                text -> text + "---\n",
                text -> "%YAML 1.2\n---\n" + text + "...\n",
                text -> text.replace("cpus: 2", "cpus: \"2\""),
                text -> text.replace("cpus: 2", "cpus: 02"),
                text -> text.replace("1000", "01000"),
                text -> text.replace("1000", "'1000'"),
                text -> text.replace("1000", "1000.0"),
                text -> text.replace("1000", "1000M"),
                text -> text.replace("1000", "1000 MiB"),
                text -> text.replace("64", "64mb"),
                text -> text.replace("64", "65536K"),
                text -> text.replace("cpus: 2\n", "cpus: 2\n\t\n \t\n"),
                text -> text.replace("web", "\"web\""),
                text -> text.replace("52:54:00:ab:cd:0f", "52-54-00-AB-CD-0F"),
                text -> text.replace("52:54:00:ab:cd:0f", "5254.00ab.cd0f"),
                text -> text.replace("52:54:00:ab:cd:0f", "525400ABCD0F"),
                text -> text.replace("52:54:00:ab:cd:0f", "52:54:0:ab:cd:f"),
                text -> text.replace("ephemeral", "Ephemeral"));
    }

    @ParameterizedTest
    @MethodSource("notationVariants")
    void acceptsEquivalentNotations(UnaryOperator<String> transform) {
        assertThat(transform.apply(YAML)).isNotEqualTo(YAML);
        assertThat(parseSpec(transform.apply(YAML), Syntax.YAML)).isEqualTo(SPEC);
    }

    @ParameterizedTest
    @ValueSource(strings = {"on", "no", "yes", "true", "y", "off"})
    void acceptsYamlBooleanLiteralsAsNames(String name) {
        assertThat(parseSpec(YAML.replace("web", name), Syntax.YAML).name())
                .isEqualTo(new VmName(name));
    }

    @Test
    void readsGigabytesAsBinaryUnits() {
        var spec = parseSpec(YAML.replace("1000", "2G").replace("64", "1.5 GiB"), Syntax.YAML);

        assertThat(spec.memoryMiB()).isEqualTo(2048);
        assertThat(spec.disks()).extracting(DiskSpec::sizeMiB).containsExactly(1536);
    }

    @Test
    void resolvesAnchorsAndMergeKeys() {
        var spec =
                parseSpec(
                        """
                        name: &name web
                        memoryMiB: 128
                        disks:
                          - &disk {name: root, kind: mirrored, sizeMiB: 64}
                          - <<: *disk
                            name: data
                          - {<<: [{sizeMiB: 1}, *disk], name: *name}
                        """,
                        Syntax.YAML);

        assertThat(spec.disks()).extracting(DiskSpec::name).containsExactly("root", "data", "web");
        assertThat(spec.disks()).extracting(DiskSpec::sizeMiB).containsExactly(64, 64, 1);
    }

    /**
     * The first column replaces the line {@code cpus: 2}, and the second is the expected error.
     * Uppercase words stand for special characters, such as ZERO for a zero-width space and NEXT
     * for a newline.
     */
    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            quoteCharacter = '`',
            value = {
                "TABcpus: 2 | line 4 is indented with a tab",
                "NBSPcpus: 2 | line 4 contains a non-breaking space",
                "cpus:NBSP2 | line 4 contains a non-breaking space",
                "cpus: 2ZERO | line 4 contains the invisible character U+200B",
                "cpus: 2BELL | line 4 contains the invalid character U+0007",
                "cpus: 2NEXTcpus: 3 | 'cpus' on lines 4 and 5",
                "cpus: *number | line 4 has an undefined alias",
                "cpus: !include x | line 4 has an unsupported tag",
            })
    void reportsSyntaxErrorWithLineNumber(String line, String expectedMessage) {
        var invalidLine =
                line.replace("TAB", "\t")
                        .replace("NBSP", "\u00A0")
                        .replace("ZERO", "\u200B")
                        .replace("BELL", "\u0007")
                        .replace("NEXT", "\n");
        var text = YAML.replace("cpus: 2", invalidLine);

        assertThat(SpecParser.parse(text, Syntax.YAML))
                .isInstanceOfSatisfying(
                        Malformed.class,
                        malformed -> assertThat(malformed.reason()).contains(expectedMessage));
    }

    @Test
    void rejectsLatin1Encoding() {
        assertThat(
                        org.assertj.core.api.Assertions.catchThrowableOfType(
                                        UnreadableInputException.class,
                                        () ->
                                                TextDecoder.decode(
                                                        YAML.replace("# Büro", "#")
                                                                .getBytes(
                                                                        java.nio.charset
                                                                                .StandardCharsets
                                                                                .ISO_8859_1)))
                                .reason())
                .contains("UTF-8", "line 5");
    }

    @Test
    void suggestsEquivalentsForFieldNamesOfOtherProducts() {
        var errors =
                fieldErrorsOf(
                        """
                        name: web
                        vcpus: 2
                        memory: 2G
                        disk: 20G
                        network: br0
                        """);

        assertThat(errors)
                .extracting(error -> error.field() + ": " + error.reason())
                .containsExactly(
                        "vcpus: unknown field; use cpus: 2",
                        "memory: unknown field; use memoryMiB: 2048",
                        "disk: unknown field; use disks: [{name: root, kind: mirrored, sizeMiB: 20480}]",
                        "network: unknown field; use nics: [{bridge: br0}]");
    }

    @Test
    void unknownFieldErrorsDoNotRepeatListOfValidFields() {
        var errors =
                fieldErrorsOf(
                        YAML
                                + """
                                  - {bridge: br1, colour: red, shape: round}
                                  - {bridge: br2, colour: blue}
                                smell: good
                                taste: sweet
                                """);

        assertThat(errors).hasSize(5);
        assertThat(errors).filteredOn(error -> error.reason().contains("valid fields")).hasSize(2);
    }

    @Test
    void acceptsApiOutputAsInput() throws Exception {
        try (var node = new TestNode()) {
            var requestBody =
                    """
                    {"name": "db", "memoryMiB": 128, "level": "restart", "latencyBudgetMillis": 250,
                     "onPowerOff": "restart", "shutdownSeconds": 30,
                     "disks": [{"name": "root", "kind": "mirrored", "image": "/srv/db.qcow2"},
                               {"name": "iso", "kind": "shared", "path": "/srv/x.iso", "readOnly": true}],
                     "nics": [{"bridge": "br0", "address": "192.0.2.7"}]}
                    """;
            assertThat(node.send("POST", "/api/v1/vms", "application/json", requestBody).status())
                    .isEqualTo(201);

            var vmJson = node.get("/api/v1/vms/db").raw().body();
            var listJson = node.get("/api/v1/vms").raw().body();

            var createdSpec = node.cluster.vms().getFirst().vm().spec();
            assertThat(parseSpec(vmJson, Syntax.JSON)).isEqualTo(createdSpec);
            assertThat(SpecParser.parse(listJson, Syntax.JSON))
                    .isEqualTo(new ParsedList(List.of(createdSpec)));
        }
    }

    @Test
    void readsSeveralVmsFromYamlDocumentsOrJsonList() {
        var secondYaml = YAML.replace("web", "db");
        var expected = new ParsedList(List.of(SPEC, parseSpec(secondYaml, Syntax.YAML)));

        assertThat(SpecParser.parse(YAML + "---\n" + secondYaml + "---\n", Syntax.YAML))
                .isEqualTo(expected);
        assertThat(
                        SpecParser.parse(
                                "[" + JSON + "," + JSON.replace("web", "db") + "]", Syntax.JSON))
                .isEqualTo(expected);
        assertThat(fieldErrorsOf(YAML + "---\n" + YAML + "---\n" + secondYaml.replace("1000", "1")))
                .extracting(FieldError::field)
                .containsExactly("web.name", "db.memoryMiB");
    }

    private static VmSpec parseSpec(String text, Syntax syntax) {
        var result = SpecParser.parse(text, syntax);
        assertThat(result).as(text).isInstanceOf(Parsed.class);
        return ((Parsed) result).spec();
    }

    private static List<FieldError> fieldErrorsOf(String text) {
        var result = SpecParser.parse(text, Syntax.YAML);
        assertThat(result).isInstanceOf(InvalidFields.class);
        return ((InvalidFields) result).errors();
    }
}

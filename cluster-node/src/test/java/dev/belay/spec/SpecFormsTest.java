package dev.belay.spec;

import static java.nio.charset.StandardCharsets.UTF_16BE;
import static java.nio.charset.StandardCharsets.UTF_16LE;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.http.TestNode;
import dev.belay.input.Documents.Syntax;
import dev.belay.input.FileText;
import dev.belay.input.FileText.Unreadable;
import dev.belay.model.DiskSpec;
import dev.belay.model.Fault;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import dev.belay.spec.SpecParser.Invalid;
import dev.belay.spec.SpecParser.Malformed;
import dev.belay.spec.SpecParser.Parsed;
import dev.belay.spec.SpecParser.Several;
import java.nio.charset.Charset;
import java.util.List;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/** The same specification as editors save it, as people type it and as other programs write it. */
class SpecFormsTest {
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

    private record Form(String name, UnaryOperator<String> change, Charset charset) {
        @Override
        public String toString() {
            return name;
        }
    }

    static Stream<Form> saved() {
        return Stream.of(
                new Form("as it is", text -> text, UTF_8),
                new Form("mark", text -> "\uFEFF" + text, UTF_8),
                new Form("UTF-16 with mark", text -> "\uFEFF" + text, UTF_16LE),
                new Form("UTF-16, other way round", text -> "\uFEFF" + text, UTF_16BE),
                new Form("UTF-16 without mark", text -> text, UTF_16LE),
                new Form("UTF-16 without, other way round", text -> text, UTF_16BE),
                new Form("Windows", text -> text.replace("\n", "\r\n"), UTF_8),
                new Form("old Mac", text -> text.replace('\n', '\r'), UTF_8),
                new Form("empty lines", text -> "\n\n" + text.replace("\n", "\n\n"), UTF_8),
                new Form("no last line end", String::stripTrailing, UTF_8),
                new Form("blanks at the ends", text -> text.replace("\n", "  \n"), UTF_8));
    }

    @ParameterizedTest
    @MethodSource("saved")
    void asEditorsSaveIt(Form form) throws Unreadable {
        for (var text : List.of(YAML, JSON)) {
            var bytes = form.change().apply(text).getBytes(form.charset());

            assertThat(spec(FileText.of(bytes), Syntax.YAML)).isEqualTo(SPEC);
        }
        var json = form.change().apply(JSON).getBytes(form.charset());
        assertThat(spec(FileText.of(json), Syntax.JSON)).isEqualTo(SPEC);
    }

    @Test
    void aCommentAboveJsonIsNoYaml() {
        assertThat(spec("// Saved in 2019\n" + JSON, Syntax.YAML)).isEqualTo(SPEC);
    }

    static Stream<UnaryOperator<String>> typed() {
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
    @MethodSource("typed")
    void asPeopleTypeIt(UnaryOperator<String> change) {
        assertThat(change.apply(YAML)).isNotEqualTo(YAML);
        assertThat(spec(change.apply(YAML), Syntax.YAML)).isEqualTo(SPEC);
    }

    @ParameterizedTest
    @ValueSource(strings = {"on", "no", "yes", "true", "y", "off"})
    void aNameIsANameWhateverYamlTakesItFor(String name) {
        assertThat(spec(YAML.replace("web", name), Syntax.YAML).name()).isEqualTo(new VmName(name));
    }

    @Test
    void aSizeInGigabytesIsThatOfQemu() {
        var spec = spec(YAML.replace("1000", "2G").replace("64", "1.5 GiB"), Syntax.YAML);

        assertThat(spec.memoryMiB()).isEqualTo(2048);
        assertThat(spec.disks()).extracting(DiskSpec::sizeMiB).containsExactly(1536);
    }

    @Test
    void whatIsWrittenOnceIsUsedTwice() {
        var spec =
                spec(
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

    /** What to put in the place of {@code cpus: 2}, and what is told. */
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
                "cpus: *number | undefined alias number (line 4",
                "cpus: !include x | line 4 contains the unsupported tag !include",
            })
    void whatCannotBeReadIsNamedWithItsLine(String line, String told) {
        var odd =
                line.replace("TAB", "\t")
                        .replace("NBSP", "\u00A0")
                        .replace("ZERO", "\u200B")
                        .replace("BELL", "\u0007")
                        .replace("NEXT", "\n");
        var text = YAML.replace("cpus: 2", odd);

        assertThat(SpecParser.parse(text, Syntax.YAML))
                .isInstanceOfSatisfying(
                        Malformed.class, malformed -> assertThat(malformed.why()).contains(told));
    }

    @Test
    void anotherCodePageIsNotGuessed() {
        assertThat(
                        org.assertj.core.api.Assertions.catchThrowableOfType(
                                        Unreadable.class,
                                        () ->
                                                FileText.of(
                                                        YAML.replace("# Büro", "#")
                                                                .getBytes(
                                                                        java.nio.charset
                                                                                .StandardCharsets
                                                                                .ISO_8859_1)))
                                .why())
                .contains("UTF-8", "line 5");
    }

    @Test
    void wordsOfOtherProductsGetOurs() {
        var faults =
                faults(
                        """
                        name: web
                        vcpus: 2
                        memory: 2G
                        disk: 20G
                        network: br0
                        """);

        assertThat(faults)
                .extracting(fault -> fault.field() + ": " + fault.why())
                .containsExactly(
                        "vcpus: unknown field; use cpus: 2",
                        "memory: unknown field; use memoryMiB: 2048",
                        "disk: unknown field; use disks: [{name: root, kind: mirrored, sizeMiB: 20480}]",
                        "network: unknown field; use nics: [{bridge: br0}]");
    }

    @Test
    void whatIsAllowedIsListedOnce() {
        var faults =
                faults(
                        YAML
                                + """
                                  - {bridge: br1, colour: red, shape: round}
                                  - {bridge: br2, colour: blue}
                                smell: good
                                taste: sweet
                                """);

        assertThat(faults).hasSize(5);
        assertThat(faults).filteredOn(fault -> fault.why().contains("valid fields")).hasSize(2);
    }

    @Test
    void whatTheApiShowsCanBeGivenBack() throws Exception {
        try (var node = new TestNode()) {
            var mirrored =
                    """
                    {"name": "db", "memoryMiB": 128, "level": "restart", "latencyBudgetMillis": 250,
                     "onPowerOff": "restart", "shutdownSeconds": 30,
                     "disks": [{"name": "root", "kind": "mirrored", "image": "/srv/db.qcow2"},
                               {"name": "iso", "kind": "shared", "path": "/srv/x.iso", "readOnly": true}],
                     "nics": [{"bridge": "br0", "address": "192.0.2.7"}]}
                    """;
            assertThat(node.send("POST", "/api/v1/vms", "application/json", mirrored).status())
                    .isEqualTo(201);

            var one = node.get("/api/v1/vms/db").raw().body();
            var list = node.get("/api/v1/vms").raw().body();

            var made = node.admin.vms().getFirst().vm().spec();
            assertThat(spec(one, Syntax.JSON)).isEqualTo(made);
            assertThat(SpecParser.parse(list, Syntax.JSON)).isEqualTo(new Several(List.of(made)));
        }
    }

    @Test
    void severalVmsAreDocumentsOrAList() {
        var two = YAML.replace("web", "db");
        var both = new Several(List.of(SPEC, spec(two, Syntax.YAML)));

        assertThat(SpecParser.parse(YAML + "---\n" + two + "---\n", Syntax.YAML)).isEqualTo(both);
        assertThat(
                        SpecParser.parse(
                                "[" + JSON + "," + JSON.replace("web", "db") + "]", Syntax.JSON))
                .isEqualTo(both);
        assertThat(faults(YAML + "---\n" + YAML + "---\n" + two.replace("1000", "1")))
                .extracting(Fault::field)
                .containsExactly("web.name", "db.memoryMiB");
    }

    private static VmSpec spec(String text, Syntax syntax) {
        var result = SpecParser.parse(text, syntax);
        assertThat(result).as(text).isInstanceOf(Parsed.class);
        return ((Parsed) result).spec();
    }

    private static List<Fault> faults(String text) {
        var result = SpecParser.parse(text, Syntax.YAML);
        assertThat(result).isInstanceOf(Invalid.class);
        return ((Invalid) result).faults();
    }
}

package dev.belay.feature.site;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.decision.Replication;
import dev.belay.decision.site.Claim;
import dev.belay.decision.site.Sites;
import dev.belay.http.ProblemException;
import dev.belay.model.spec.KernelBoot;
import dev.belay.model.spec.VmSpec;
import dev.belay.qemu.site.SiteWire;
import dev.belay.qemu.site.TransferRequest;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.function.BiFunction;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** What a faulty or hostile site sends names no path here, and takes no unbounded memory. */
class SiteInputTest {
    private static final String ID = "01234567-0123-0123-0123-0123456789ab";
    private static final String DISK = "{'name': 'root', 'kind': 'mirrored', 'sizeMiB': 64}";
    private static final Sites.Site SITE =
            new Sites.Site(
                    "hamburg",
                    new Sites.Settings(
                            List.of(
                                    new Sites.Mapping("br1", "br0"),
                                    new Sites.Mapping("br2:20", "br0:10")),
                            List.of(new Sites.Mapping("/srv/here", "/srv/there")),
                            0,
                            List.of()),
                    Optional.empty(),
                    Optional.empty());

    private static VmSpec translate(String fields) {
        return StandbySpecs.fromWire(
                "{'name': 'web', 'memoryMiB': 64, %s}".formatted(fields).replace('\'', '"'),
                SITE,
                Optional.empty());
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "'kernel': '/etc/shadow', 'initrd': '/srv/there/initrd', 'disks': [%s]",
                "'kernel': '/srv/there/../../etc/shadow', 'initrd': '/srv/there/initrd', 'disks': [%s]",
                "'kernel': '/srv/thereabouts/vmlinuz', 'initrd': '/srv/there/initrd', 'disks': [%s]",
                "'kernel': '/srv/there/vmlinuz', 'initrd': '/etc/shadow', 'disks': [%s]",
                "'disks': [%s, {'name': 'x', 'kind': 'shared', 'path': '/srv/there/x.raw'}]",
                "'disks': [%s, {'name': 'x', 'kind': 'local', 'path': '/dev/sda'}]",
                "'disks': [%s, {'name': 'x', 'kind': 'shared', 'readOnly': true, 'path': '/dev/sda'}]",
                "'disks': [%s, {'name': 'x', 'kind': 'ephemeral', 'image': '/etc/shadow'}]"
            })
    void refusesPathsThatThisSiteHasNotAllowed(String fields) {
        assertThatThrownBy(() -> translate(fields.formatted(DISK)))
                .isInstanceOfSatisfying(
                        ProblemException.class,
                        e ->
                                assertThat(e.problem().detail())
                                        .containsAnyOf("must allow", "Only mirrored"));
    }

    @Test
    void refusesSpecificationWithTooManyValuesBeforeParsingIt() {
        assertThatThrownBy(() -> translate("'tags': [" + "[],".repeat(20_000) + "[]]"))
                .isInstanceOfSatisfying(
                        ProblemException.class,
                        e -> assertThat(e.problem().detail()).contains("too large"));
    }

    @Test
    void keepsOwnFileOnlyIfSourceHasNotChangedToAnother() {
        var fields =
                "{'name': 'web', 'memoryMiB': 64, 'kernel': '%s', 'initrd': '/srv/there/initrd', 'disks': ["
                        + DISK
                        + "]}";
        var mapped =
                translate(
                        "'kernel': '/srv/there/vmlinuz', 'initrd': '/srv/there/initrd', 'disks': ["
                                + DISK
                                + "]");
        var own =
                mapped.withKernelBoot(
                        Optional.of(new KernelBoot("/boot/vmlinuz", "/srv/here/initrd", "")));
        BiFunction<String, VmSpec, VmSpec> follow =
                (kernel, local) ->
                        StandbySpecs.fromWire(
                                fields.formatted(kernel).replace('\'', '"'),
                                SITE,
                                Optional.of(local));

        assertThat(follow.apply("/opt/vmlinuz", own).kernelBoot().orElseThrow().kernel())
                .isEqualTo("/boot/vmlinuz");
        assertThatThrownBy(() -> follow.apply("/opt/vmlinuz-2", own))
                .isInstanceOf(ProblemException.class);
        assertThatThrownBy(() -> follow.apply("/opt/vmlinuz", mapped))
                .isInstanceOf(ProblemException.class);
    }

    @Test
    void mapsFilesAndBridgesAndDropsImages() {
        var spec =
                translate(
                        """
                        'kernel': '/srv/there/vmlinuz', 'initrd': '/srv/there/initrd', 'cdroms': [{'name': 'cd', 'image': '/etc/shadow'}],
                        'disks': [{'name': 'root', 'kind': 'mirrored', 'image': '/etc/shadow'}],
                        'nics': [{'bridge': 'br0'}, {'bridge': 'br0', 'vlan': 10}, {'bridge': 'br0', 'vlan': 11}, {'bridge': 'dmz'}]\
                        """);

        assertThat(spec.kernelBoot().orElseThrow())
                .returns("/srv/here/vmlinuz", KernelBoot::kernel)
                .returns("/srv/here/initrd", KernelBoot::initrd);
        assertThat(spec.toString()).doesNotContain("/etc/shadow");
        assertThat(spec.nics())
                .map(nic -> nic.bridge() + ":" + nic.vlan().orElse(0))
                .containsExactly("br1:0", "br2:20", "br1:11", "dmz:0");
    }

    @Test
    void refusesNamesThatCouldLeaveTheStandbysDirectory() {
        assertThatThrownBy(() -> new SiteMessages.Subject("../../etc", 1))
                .isInstanceOf(IllegalArgumentException.class);
        assertThatThrownBy(() -> new TransferRequest.Disk("../root", 1, List.of()))
                .isInstanceOf(IllegalArgumentException.class);
    }

    @Test
    void refusesAnswerThatInflatesBeyondTheLimit() {
        var packed = SiteWire.pack("0".repeat(2 * SiteWire.MAX_ANSWER_BYTES));

        assertThatThrownBy(() -> SiteWire.decompress(packed)).hasMessageContaining("too large");
    }

    @Test
    void mutatedMessagesAreParsedOrRefusedWithIoException() throws IOException {
        var subject = new SiteMessages.Subject(ID, 3);
        var claim =
                new Claim(
                        ID,
                        "web",
                        3,
                        Replication.Role.STANDBY,
                        60,
                        7,
                        true,
                        true,
                        false,
                        Optional.of(4),
                        Optional.empty(),
                        Optional.empty(),
                        "",
                        "");
        var random = new Random(1);
        var tokens =
                List.of(
                        "null",
                        "[]",
                        "{}",
                        "-1",
                        "1e400",
                        "\"\"",
                        "[null]",
                        "99999999999999999999");
        for (var message :
                List.of(
                        new SiteMessages.Status(List.of("a:1"), 0, List.of(claim)),
                        new SiteMessages.Offer(subject, 60, "{}", false),
                        new SiteMessages.Read(
                                subject,
                                "alpha",
                                TransferRequest.of("key", TransferRequest.Action.HASHES)),
                        new SiteMessages.Opened(
                                "alpha",
                                "{}",
                                0,
                                true,
                                List.of(new TransferRequest.Disk("root", 512, List.of("b")))))) {
            var json = SiteWire.toJson(message);
            assertThat(SiteWire.parse(json.getBytes(UTF_8), message.getClass())).isEqualTo(message);
            var values =
                    Pattern.compile("(?<=:)(\"[^\"]*\"|\\w+|\\[[^\\[\\]]*])")
                            .matcher(json)
                            .results()
                            .toList();
            for (int round = 0; round < 200; round++) {
                var value = values.get(random.nextInt(values.size()));
                var mutated =
                        (json.substring(0, value.start())
                                        + tokens.get(random.nextInt(tokens.size()))
                                        + json.substring(value.end()))
                                .getBytes(UTF_8);
                try {
                    assertThat(SiteWire.parse(mutated, message.getClass()).toString())
                            .doesNotContain("null");
                } catch (IOException e) {
                    assertThat(e).hasMessageStartingWith("A message is invalid");
                }
            }
        }
    }
}

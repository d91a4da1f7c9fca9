package dev.belay.importer;

import static dev.belay.importer.SampleDescriptions.LIBVIRT_XML;
import static dev.belay.importer.SampleDescriptions.OVF;
import static dev.belay.importer.SampleDescriptions.PROXMOX_CONFIG;
import static dev.belay.importer.SampleDescriptions.VMX;
import static dev.belay.importer.SampleDescriptions.hyperVSettings;
import static dev.belay.importer.SampleDescriptions.xvaDescription;
import static java.nio.charset.StandardCharsets.UTF_16LE;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.importer.ForeignVm.BlankDisk;
import dev.belay.importer.ForeignVm.Disk;
import dev.belay.input.Amounts;
import dev.belay.input.NicAddresses;
import dev.belay.input.PlainText;
import dev.belay.model.spec.GuestOs;
import dev.belay.model.spec.NicSpec;
import dev.belay.spec.SpecReader;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Named;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Parses randomly mutated VM descriptions. Set {@code -Dfuzz.rounds} and {@code -Dfuzz.seed} for a
 * longer or different run.
 */
class VmDescriptionFuzzTest {
    private static final int ROUNDS = Integer.getInteger("fuzz.rounds", 400);
    private static final long SEED = Long.getLong("fuzz.seed", 1);
    private static final ImportOptions OPTIONS =
            new ImportOptions(Optional.empty(), Optional.of(GuestOs.LINUX), List.of("br0"));
    private static final Pattern TOKEN = Pattern.compile("[\\w.-]+");
    private static final List<String> REPLACEMENT_TOKENS =
            List.of(
                    "",
                    "0",
                    "-1",
                    "17",
                    "4095",
                    "2147483648",
                    "999999999999999999",
                    "99999999999999999999",
                    "true",
                    "=",
                    "|",
                    "|1B",
                    "${}",
                    "%s",
                    "&#x9b;",
                    "&#10;",
                    "../x",
                    "\u001b[2J",
                    "x".repeat(5000));

    static Stream<Named<byte[]>> descriptions() {
        return Stream.of(
                Named.of("OVF", OVF.getBytes(UTF_8)),
                Named.of("vmx", VMX.getBytes(UTF_8)),
                Named.of("vmcx", VmcxWriter.write(hyperVSettings())),
                Named.of("Hyper-V XML", TestVmDescriptions.hyperVXml(hyperVSettings())),
                Named.of("Proxmox", PROXMOX_CONFIG.getBytes(UTF_8)),
                Named.of("libvirt", LIBVIRT_XML.getBytes(UTF_8)),
                Named.of("XVA", xvaDescription(Map.of())));
    }

    @ParameterizedTest
    @MethodSource("descriptions")
    void mutatedDescriptionIsRejectedOrYieldsValidSpec(byte[] original) {
        var random = new Random(SEED);
        int acceptedCount = 0;
        for (int round = 0; round < ROUNDS; round++) {
            try {
                acceptedCount += isAccepted(mutate(original, random)) ? 1 : 0;
            } catch (RuntimeException | AssertionError e) {
                throw new AssertionError("Seed %d, round %d".formatted(SEED, round), e);
            }
        }

        assertThat(acceptedCount).as("mutations that were accepted").isBetween(1, ROUNDS - 1);
    }

    /**
     * Returns whether the description is accepted, and asserts that the result or the error message
     * is well-formed.
     */
    static boolean isAccepted(byte[] content) {
        try {
            VmMapping.ofAll(VmDescriptionParser.parse(content), OPTIONS, Set.of("br0"))
                    .forEach(VmDescriptionFuzzTest::assertValid);
            return true;
        } catch (ImportException e) {
            assertPrintable(String.valueOf(e.getMessage()));
            assertPrintable(e.remedy());
            return false;
        }
    }

    private static void assertValid(VmMapping mapping) {
        var spec = mapping.spec();
        assertThat(spec.cpus()).isBetween(1, SpecReader.MAX_CPUS);
        assertThat(spec.memoryMiB())
                .isBetween(SpecReader.MIN_MEMORY_MIB, SpecReader.MAX_MEMORY_MIB);
        assertThat(spec.disks())
                .hasSameSizeAs(mapping.sourceDisks())
                .hasSizeLessThanOrEqualTo(SpecReader.MAX_DISKS)
                .allMatch(disk -> disk.sizeMiB() >= 0 && disk.sizeMiB() <= Amounts.MAX_DISK_MIB);
        assertThat(mapping.sourceDisks().stream().map(Disk::id))
                .doesNotHaveDuplicates()
                .allMatch(id -> id.matches("[\\w.:-]+"));
        assertThat(mapping.sourceDisks())
                .noneMatch(
                        disk -> disk.location() instanceof BlankDisk && disk.sizeBytes().isEmpty());
        assertThat(spec.nics().stream().map(NicSpec::mac))
                .doesNotHaveDuplicates()
                .hasSizeLessThanOrEqualTo(SpecReader.MAX_NICS)
                .allMatch(mac -> NicAddresses.parseMac(mac).equals(Optional.of(mac)));
        assertThat(spec.nics().stream().flatMap(nic -> nic.vlan().stream()))
                .allMatch(id -> id >= 1 && id <= NicSpec.MAX_VLAN);
        mapping.summary().forEach(VmDescriptionFuzzTest::assertPrintable);
        mapping.warnings().forEach(VmDescriptionFuzzTest::assertPrintable);
    }

    private static void assertPrintable(String text) {
        assertThat(text).hasSizeBetween(1, 400).isEqualTo(PlainText.maskControlCharacters(text));
    }

    static byte[] mutate(byte[] original, Random random) {
        boolean isBinary = VmcxParser.isVmcx(original);
        var content = original;
        for (int count = 1 + random.nextInt(3); count > 0 && content.length > 0; count--) {
            content =
                    isBinary || random.nextInt(4) == 0
                            ? mutateBytes(content, random)
                            : mutateText(content, random);
        }
        return content;
    }

    private static byte[] mutateBytes(byte[] original, Random random) {
        var content = original.clone();
        int position = random.nextInt(content.length);
        // Prefer a position near a nonzero byte, because most of a .vmcx file is zero padding.
        for (int tries = 0; tries < 50 && content[position] == 0; tries++) {
            position = random.nextInt(content.length);
        }
        position = Math.min(position + random.nextInt(4), content.length - 1);
        int end = Math.min(position + 1 + random.nextInt(8), content.length);
        switch (random.nextInt(8)) {
            case 0 -> content = Arrays.copyOf(content, position);
            case 1 -> Arrays.fill(content, position, end, (byte) 0);
            case 2 -> Arrays.fill(content, position, end, (byte) -1);
            case 3 ->
                    System.arraycopy(
                            original,
                            random.nextInt(position + 1),
                            content,
                            position,
                            end - position);
            default -> content[position] = (byte) random.nextInt(256);
        }
        return content;
    }

    /** Mutates whole tokens and lines, so that the result often passes the syntax check. */
    private static byte[] mutateText(byte[] content, Random random) {
        var charset = content[0] == (byte) 0xff ? UTF_16LE : UTF_8;
        var text = new StringBuilder(new String(content, charset));
        var tokenMatcher = TOKEN.matcher(text.toString());
        var otherToken =
                tokenMatcher.find(random.nextInt(text.length())) ? tokenMatcher.group() : "";
        if (tokenMatcher.find(random.nextInt(text.length()))) {
            int lineStart = text.lastIndexOf("\n", tokenMatcher.start()) + 1;
            int lineEnd =
                    Math.max(text.indexOf("\n", tokenMatcher.start()) + 1, tokenMatcher.end());
            switch (random.nextInt(6)) {
                case 0 -> text.delete(lineStart, lineEnd);
                case 1 ->
                        text.insert(
                                lineStart,
                                text.substring(lineStart, lineEnd).repeat(1 + random.nextInt(20)));
                case 2 -> text.replace(tokenMatcher.start(), tokenMatcher.end(), otherToken);
                default ->
                        text.replace(
                                tokenMatcher.start(),
                                tokenMatcher.end(),
                                REPLACEMENT_TOKENS.get(random.nextInt(REPLACEMENT_TOKENS.size())));
            }
        }
        return text.toString().getBytes(charset);
    }
}

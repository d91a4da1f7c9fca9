package dev.belay.foreign;

import static dev.belay.foreign.Samples.LIBVIRT;
import static dev.belay.foreign.Samples.OVF;
import static dev.belay.foreign.Samples.PROXMOX;
import static dev.belay.foreign.Samples.VMX;
import static dev.belay.foreign.Samples.hyperV;
import static dev.belay.foreign.Samples.xva;
import static java.nio.charset.StandardCharsets.UTF_16LE;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.foreign.ForeignVm.Blank;
import dev.belay.foreign.ForeignVm.Disk;
import dev.belay.input.Addresses;
import dev.belay.input.Amounts;
import dev.belay.input.PlainText;
import dev.belay.model.GuestSystem;
import dev.belay.model.NicSpec;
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

/** Damages descriptions at random. Set {@code -Dfuzz.rounds} and {@code -Dfuzz.seed} for more. */
class MutationTest {
    private static final int ROUNDS = Integer.getInteger("fuzz.rounds", 400);
    private static final long SEED = Long.getLong("fuzz.seed", 1);
    private static final ImportOptions OPTIONS =
            new ImportOptions(Optional.empty(), Optional.of(GuestSystem.LINUX), List.of("br0"));
    private static final Pattern WORD = Pattern.compile("[\\w.-]+");
    private static final List<String> WORDS =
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
                Named.of("vmcx", VmcxWriter.write(hyperV())),
                Named.of("Hyper-V XML", ForeignFiles.hyperVXml(hyperV())),
                Named.of("Proxmox", PROXMOX.getBytes(UTF_8)),
                Named.of("libvirt", LIBVIRT.getBytes(UTF_8)),
                Named.of("XVA", xva(Map.of())));
    }

    @ParameterizedTest
    @MethodSource("descriptions")
    void aDamagedDescriptionIsRefusedOrGivesAValidSpecification(byte[] original) {
        var random = new Random(SEED);
        int accepted = 0;
        for (int round = 0; round < ROUNDS; round++) {
            try {
                accepted += isAccepted(mutated(original, random)) ? 1 : 0;
            } catch (RuntimeException | AssertionError e) {
                throw new AssertionError("Seed %d, round %d".formatted(SEED, round), e);
            }
        }

        assertThat(accepted).as("mutations that were accepted").isBetween(1, ROUNDS - 1);
    }

    static boolean isAccepted(byte[] content) {
        try {
            Mapping.ofAll(Descriptions.read(content), OPTIONS, Set.of("br0"))
                    .forEach(MutationTest::check);
            return true;
        } catch (ImportException e) {
            checkText(String.valueOf(e.getMessage()));
            checkText(e.remedy());
            return false;
        }
    }

    private static void check(Mapping mapping) {
        var spec = mapping.spec();
        assertThat(spec.cpus()).isBetween(1, SpecReader.MOST_CPUS);
        assertThat(spec.memoryMiB())
                .isBetween(SpecReader.LEAST_MEMORY_MIB, SpecReader.MOST_MEMORY_MIB);
        assertThat(spec.disks())
                .hasSameSizeAs(mapping.disks())
                .hasSizeLessThanOrEqualTo(SpecReader.MOST_DISKS)
                .allMatch(disk -> disk.sizeMiB() >= 0 && disk.sizeMiB() <= Amounts.MOST_DISK_MIB);
        assertThat(mapping.disks().stream().map(Disk::id))
                .doesNotHaveDuplicates()
                .allMatch(id -> id.matches("[\\w.:-]+"));
        assertThat(mapping.disks())
                .noneMatch(disk -> disk.origin() instanceof Blank && disk.sizeBytes().isEmpty());
        assertThat(spec.nics().stream().map(NicSpec::mac))
                .doesNotHaveDuplicates()
                .hasSizeLessThanOrEqualTo(SpecReader.MOST_NICS)
                .allMatch(mac -> Addresses.mac(mac).equals(Optional.of(mac)));
        assertThat(spec.nics().stream().flatMap(nic -> nic.vlan().stream()))
                .allMatch(id -> id >= 1 && id <= NicSpec.MAX_VLAN);
        mapping.summary().forEach(MutationTest::checkText);
        mapping.warnings().forEach(MutationTest::checkText);
    }

    private static void checkText(String text) {
        assertThat(text).hasSizeBetween(1, 400).isEqualTo(PlainText.marked(text));
    }

    static byte[] mutated(byte[] original, Random random) {
        boolean binary = Vmcx.matches(original);
        var content = original;
        for (int count = 1 + random.nextInt(3); count > 0 && content.length > 0; count--) {
            content =
                    binary || random.nextInt(4) == 0
                            ? withOtherBytes(content, random)
                            : withOtherText(content, random);
        }
        return content;
    }

    private static byte[] withOtherBytes(byte[] original, Random random) {
        var content = original.clone();
        int at = random.nextInt(content.length);
        // Most of a .vmcx file is padding, so this looks for a byte near its data.
        for (int tries = 0; tries < 50 && content[at] == 0; tries++) {
            at = random.nextInt(content.length);
        }
        at = Math.min(at + random.nextInt(4), content.length - 1);
        int end = Math.min(at + 1 + random.nextInt(8), content.length);
        switch (random.nextInt(8)) {
            case 0 -> content = Arrays.copyOf(content, at);
            case 1 -> Arrays.fill(content, at, end, (byte) 0);
            case 2 -> Arrays.fill(content, at, end, (byte) -1);
            case 3 -> System.arraycopy(original, random.nextInt(at + 1), content, at, end - at);
            default -> content[at] = (byte) random.nextInt(256);
        }
        return content;
    }

    /** Changes whole words and lines, so that the result often passes the syntax check. */
    private static byte[] withOtherText(byte[] content, Random random) {
        var charset = content[0] == (byte) 0xff ? UTF_16LE : UTF_8;
        var text = new StringBuilder(new String(content, charset));
        var word = WORD.matcher(text.toString());
        var other = word.find(random.nextInt(text.length())) ? word.group() : "";
        if (word.find(random.nextInt(text.length()))) {
            int start = text.lastIndexOf("\n", word.start()) + 1;
            int end = Math.max(text.indexOf("\n", word.start()) + 1, word.end());
            switch (random.nextInt(6)) {
                case 0 -> text.delete(start, end);
                case 1 ->
                        text.insert(
                                start, text.substring(start, end).repeat(1 + random.nextInt(20)));
                case 2 -> text.replace(word.start(), word.end(), other);
                default ->
                        text.replace(
                                word.start(), word.end(), WORDS.get(random.nextInt(WORDS.size())));
            }
        }
        return text.toString().getBytes(charset);
    }
}

package dev.belay.persistence.kryo;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.cluster.version.ClusterVersion;
import dev.belay.model.Since;
import dev.belay.persistence.kryo.testing.RandomValueGenerator;
import java.io.NotSerializableException;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntSupplier;
import org.junit.jupiter.api.Test;

/** Tests records that gain components, as three successive releases would declare them. */
class AddedComponentTest {
    private static final String MANIFEST = "test.Parcel/1";
    private static final int SECOND = ClusterVersion.OLDEST;
    private static final int THIRD = ClusterVersion.NEWEST;

    record Label(String text, int copies) {}

    record Parcel(Label label, Map<String, List<Label>> others) {}

    /** "fragile" would sort between the older components. */
    record SecondLabel(String text, int copies, @Since(SECOND) boolean fragile) {}

    record SecondParcel(SecondLabel label, Map<String, List<SecondLabel>> others) {}

    record ThirdLabel(
            String text,
            int copies,
            @Since(SECOND) boolean fragile,
            @Since(THIRD) Optional<String> carrier) {}

    record ThirdParcel(
            ThirdLabel label, Map<String, List<ThirdLabel>> others, @Since(THIRD) int weight) {}

    private static final KryoCodec FIRST_RELEASE =
            KryoCodec.of(
                    List.of(registry -> {
                        registry.persisted(1100, MANIFEST, Parcel.class);
                        registry.nested(1101, Label.class);
                    }));

    private static final KryoCodec SECOND_RELEASE =
            KryoCodec.of(
                    List.of(registry -> {
                        registry.persisted(1100, MANIFEST, SecondParcel.class);
                        registry.nested(1101, SecondLabel.class);
                        registry.derive(
                                SecondLabel.class,
                                "fragile",
                                label -> label.text().equals("glass"));
                    }));

    private static final KryoTypes THIRD_TYPES =
            registry -> {
                registry.persisted(1100, MANIFEST, ThirdParcel.class);
                registry.nested(1101, ThirdLabel.class);
                registry.derive(ThirdLabel.class, "fragile", label -> label.text().equals("glass"));
            };

    private static final KryoCodec THIRD_RELEASE = KryoCodec.of(List.of(THIRD_TYPES));

    private static final ThirdLabel GLASS = new ThirdLabel("glass", 1, true, Optional.empty());
    private static final ThirdLabel BOOKS = new ThirdLabel("books", 2, false, Optional.empty());
    private static final ThirdLabel EGGS = new ThirdLabel("eggs", 3, true, Optional.empty());

    private static ThirdParcel parcelWith(ThirdLabel other) {
        return new ThirdParcel(GLASS, Map.of("a", List.of(other)), 0);
    }

    private static Object send(KryoCodec from, KryoCodec to, Object value)
            throws NotSerializableException {
        return to.fromBytes(from.toBytes(value), from.manifest(value));
    }

    private static KryoCodec thirdReleaseAt(IntSupplier clusterVersion) {
        return new KryoCodec(
                TypeTable.of(List.of(THIRD_TYPES)),
                () -> {
                    throw new AssertionError("no actor references");
                },
                AddedComponentTest.class.getClassLoader(),
                clusterVersion);
    }

    @Test
    void impliedAdditionsKeepReleasedManifestAndBytes() throws Exception {
        var released =
                new Parcel(new Label("glass", 1), Map.of("a", List.of(new Label("books", 2))));

        assertThat(THIRD_RELEASE.manifest(parcelWith(BOOKS))).isEqualTo(MANIFEST);
        assertThat(THIRD_RELEASE.toBytes(parcelWith(BOOKS)))
                .isEqualTo(FIRST_RELEASE.toBytes(released));
        assertThat(THIRD_RELEASE.requiredVersion(parcelWith(BOOKS)))
                .isEqualTo(ClusterVersion.FIRST);
        assertThat(send(FIRST_RELEASE, THIRD_RELEASE, released)).isEqualTo(parcelWith(BOOKS));
    }

    @Test
    void nestedAdditionSelectsLayoutOfItsVersion() throws Exception {
        var parcel = parcelWith(EGGS);
        var asSecond =
                new SecondParcel(
                        new SecondLabel("glass", 1, true),
                        Map.of("a", List.of(new SecondLabel("eggs", 3, true))));

        assertThat(THIRD_RELEASE.manifest(parcel)).isEqualTo(MANIFEST + "@" + SECOND);
        assertThat(THIRD_RELEASE.requiredVersion(parcel)).isEqualTo(SECOND);
        assertThat(send(THIRD_RELEASE, SECOND_RELEASE, parcel)).isEqualTo(asSecond);
        assertThat(send(SECOND_RELEASE, THIRD_RELEASE, asSecond)).isEqualTo(parcel);
    }

    @Test
    void additionsFollowOriginalComponentsInDeclaredOrder() {
        var parcel = new ThirdParcel(new ThirdLabel("ab", 1, true, Optional.empty()), Map.of(), 3);

        // The label has copies, text, fragile and carrier. The empty map and the weight follow.
        assertThat(HexFormat.of().formatHex(THIRD_RELEASE.toBytes(parcel)))
                .isEqualTo("01" + "02" + "01026162" + "01" + "0100" + "1800" + "06");
    }

    @Test
    void olderReleaseRejectsAdditionInsteadOfDroppingIt() {
        assertThatThrownBy(() -> send(THIRD_RELEASE, FIRST_RELEASE, parcelWith(EGGS)))
                .isInstanceOf(NotSerializableException.class);
    }

    @Test
    void rejectsLayoutOfNewerVersion() {
        var bytes = THIRD_RELEASE.toBytes(parcelWith(BOOKS));
        for (var suffix : List.of("@" + (THIRD + 1), "@", "@x", "@1", "@0" + THIRD)) {
            assertThatThrownBy(() -> THIRD_RELEASE.fromBytes(bytes, MANIFEST + suffix))
                    .isInstanceOf(NotSerializableException.class)
                    .hasMessageContaining("Unknown manifest");
        }
    }

    @Test
    void randomValuesSurviveRoundTrip() throws Exception {
        var generator = new RandomValueGenerator(new Random(1));
        for (int i = 0; i < 2000; i++) {
            var parcel = generator.generate(ThirdParcel.class);
            assertThat(send(THIRD_RELEASE, THIRD_RELEASE, parcel)).isEqualTo(parcel);
        }
    }

    @Test
    void additionIsRefusedUntilClusterHasItsVersion() throws Exception {
        var version = new AtomicInteger(SECOND);
        var codec = thirdReleaseAt(version::get);
        var heavy = new ThirdParcel(GLASS, Map.of(), 30);
        var manifestBeforeUpgrade = codec.manifest(heavy);

        assertThatThrownBy(() -> codec.toBytes(heavy))
                .hasMessageContaining("requires cluster version " + THIRD);

        version.set(THIRD);
        assertThat(codec.fromBytes(codec.toBytes(heavy), manifestBeforeUpgrade)).isEqualTo(heavy);
    }

    @Test
    void nodeThatHasNotReadLogMayWriteLowestVersion() throws Exception {
        var codec = thirdReleaseAt(() -> ClusterVersion.FIRST);

        assertThat(send(codec, codec, parcelWith(EGGS))).isEqualTo(parcelWith(EGGS));
    }

    sealed interface Content {}

    record Letter(ThirdLabel label) implements Content {}

    record Sealed(Content content) {}

    record Generic<T>(T content) {}

    record Open(Object content) {}

    record Counted(String name, @Since(THIRD) Content content) {}

    record CountedHolder(Counted counted) {}

    @Test
    void findsAdditionBehindEveryKindOfComponent() throws Exception {
        var codec =
                KryoCodec.of(
                        List.of(
                                THIRD_TYPES,
                                registry -> {
                                    registry.nested(1102, Letter.class);
                                    registry.message(1103, "test.Sealed", Sealed.class);
                                    registry.message(1104, "test.Generic", Generic.class);
                                    registry.message(1105, "test.Open", Open.class);
                                    registry.message(1106, "test.Counted", CountedHolder.class);
                                    registry.extensible(1107, new Counted("", new Letter(BOOKS)));
                                }));

        for (var message :
                List.of(
                        new Sealed(new Letter(EGGS)),
                        new Generic<>(EGGS),
                        new Open(Optional.of(EGGS)),
                        new CountedHolder(new Counted("a", new Letter(EGGS))))) {
            assertThat(send(codec, codec, message)).isEqualTo(message);
        }
    }

    record AddedInMiddle(@Since(THIRD) int first, int second) {}

    record AddedInFuture(int first, @Since(THIRD + 1) int second) {}

    record AddedWithoutValue(int first, @Since(THIRD) Label second) {}

    @Test
    void explainsMistakesInDeclaration() {
        var formats = RecordFormats.of(registry -> registry.derive(Label.class, "text", _ -> ""));

        assertThatThrownBy(() -> formats.formatOf(AddedInMiddle.class))
                .hasMessageContainingAll("'second'", "at the end");
        assertThatThrownBy(() -> formats.formatOf(AddedInFuture.class))
                .hasMessageContainingAll("'second'", "to " + THIRD);
        assertThatThrownBy(() -> formats.formatOf(AddedWithoutValue.class))
                .hasMessageContainingAll("'second'", "derive()");
        assertThatThrownBy(() -> formats.formatOf(Label.class))
                .hasMessageContaining("no @Since component 'text'");
    }

    /** Formats are built on first use, so a mistake would otherwise surface on a running node. */
    @Test
    void everyRegisteredRecordHasValidFormat() {
        var types =
                TypeTable.of(List.of(new ModelTypes(), new DecisionTypes(), new MessageTypes()));

        assertThat(types.classesById().values())
                .filteredOn(Class::isRecord)
                .isNotEmpty()
                .allSatisfy(type -> types.formats().formatOf(type));
    }
}

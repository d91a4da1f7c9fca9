package dev.belay.persistence.kryo;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.model.Epoch;
import dev.belay.model.Incarnation;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import dev.belay.model.Since;
import dev.belay.model.VmName;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.KernelBoot;
import dev.belay.model.spec.NicSpec;
import dev.belay.model.spec.Placement;
import dev.belay.model.spec.ProtectionLevel;
import dev.belay.model.spec.VmSpec;
import java.io.NotSerializableException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.concurrent.Executors;
import java.util.function.Function;
import org.junit.jupiter.api.Test;

class KryoCodecTest {
    sealed interface Shape {}

    record Circle(double radius) implements Shape {}

    record Square(int side, String label) implements Shape {}

    enum Color {
        RED,
        GREEN {
            @Override
            boolean isDark() {
                return false;
            }
        };

        boolean isDark() {
            return true;
        }
    }

    record Everything(
            String text,
            int number,
            long longNumber,
            boolean flag,
            Shape shape,
            Color color,
            Optional<Shape> present,
            Optional<String> absent,
            List<Object> list,
            Set<String> set,
            Map<String, Shape> map,
            Instant at,
            Duration duration,
            UUID id) {}

    record Empty() {}

    record NewName(String first, String second) {}

    record OldName(String name) {}

    record ObjectHolder(Object value) {}

    record Unregistered(String text) {}

    record ModelValues(VmSpec spec, ReplicaId replicaId) {}

    static final class Types implements KryoTypes {
        @Override
        public void register(Registry registry) {
            registry.persisted(1000, "test.Everything/1", Everything.class);
            registry.persisted(1001, "test.Empty/1", Empty.class);
            registry.persisted(1002, "test.Name/2", NewName.class);
            registry.upcast("test.Name/1", OldName.class, old -> new NewName(old.name(), "?"));
            registry.message(1003, "test.ObjectHolder", ObjectHolder.class);
            registry.persisted(1004, "test.ModelValues/1", ModelValues.class);
            registry.nested(1010, Circle.class);
            registry.nested(1011, Square.class);
            registry.nested(1012, Color.class);
        }
    }

    private final KryoCodec codec = KryoCodec.of(List.of(new ModelTypes(), new Types()));

    private static Everything recordWithAllTypes() {
        return new Everything(
                "grüße",
                1,
                Long.MIN_VALUE,
                true,
                new Circle(1.5),
                Color.GREEN,
                Optional.of(new Square(2, "s")),
                Optional.empty(),
                List.of(1, "two", 3L, new Square(4, "four"), Color.RED),
                Set.of("x", "y"),
                Map.of("k", new Circle(2)),
                Instant.ofEpochSecond(1, 2),
                Duration.ofMillis(3),
                new UUID(4, 5));
    }

    private Object roundTrip(Object object) throws NotSerializableException {
        return codec.fromBytes(codec.toBytes(object), codec.manifest(object));
    }

    @Test
    void roundTripsRecordsWithAllComponentTypes() throws Exception {
        assertThat(roundTrip(recordWithAllTypes())).isEqualTo(recordWithAllTypes());
        assertThat(roundTrip(new Empty())).isEqualTo(new Empty());
    }

    @Test
    void modelTypesAreRegistered() throws Exception {
        var spec =
                VmSpec.of(new VmName("web"), 512)
                        .withCpus(2)
                        .withKernelBoot(Optional.of(new KernelBoot("/k", "/i", "quiet")))
                        .withDisks(
                                List.of(
                                        new DiskSpec(
                                                "root",
                                                DiskKind.LOCAL,
                                                Optional.of("/d"),
                                                "raw",
                                                10)))
                        .withNics(
                                List.of(new NicSpec("br0", "52:54:00:12:34:56", Optional.empty())))
                        .withLevel(ProtectionLevel.SYSTEM)
                        .withPlacement(
                                new Placement(
                                        List.of(), List.of(new ServerName("alpha")), List.of()))
                        .withPriority(7);
        var replicaId =
                new ReplicaId(
                        spec.name(), new Epoch(3), new ServerName("alpha"), new Incarnation(4));
        assertThat(roundTrip(new ModelValues(spec, replicaId)))
                .isEqualTo(new ModelValues(spec, replicaId));
    }

    @Test
    void allListImplementationsSerializeIdentically() throws Exception {
        var lists =
                List.of(
                        List.of("a", "b"),
                        new ArrayList<>(List.of("a", "b")),
                        new LinkedList<>(List.of("a", "b")),
                        Arrays.asList("a", "b"),
                        List.of("a", "b", "c").subList(0, 2));
        for (var list : lists) {
            assertThat(codec.toBytes(new ObjectHolder(list)))
                    .isEqualTo(codec.toBytes(new ObjectHolder(lists.getFirst())));
            assertThat(roundTrip(new ObjectHolder(list))).isEqualTo(new ObjectHolder(list));
        }
    }

    @Test
    void unregisteredClassErrorNamesClassAndConfigKey() {
        assertThatThrownBy(() -> codec.manifest(new Unregistered("x")))
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessageContaining("KryoCodecTest$Unregistered")
                .hasMessageContaining("belay.kryo.types");
        assertThatThrownBy(() -> codec.toBytes(new ObjectHolder(new Unregistered("x"))))
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessageContaining("KryoCodecTest$Unregistered")
                .hasMessageContaining("belay.kryo.types");
        assertThatThrownBy(() -> codec.toBytes(new ObjectHolder(new StringBuilder("x"))))
                .isInstanceOf(IllegalArgumentException.class);
    }

    @Test
    void upcastsLegacyFormatToCurrentType() throws Exception {
        var oldCodec =
                KryoCodec.of(
                        List.of(registry -> registry.persisted(900, "test.Name/1", OldName.class)));
        var bytes = oldCodec.toBytes(new OldName("ann"));
        assertThat(codec.fromBytes(bytes, "test.Name/1")).isEqualTo(new NewName("ann", "?"));
        assertThat(codec.isLegacyManifest("test.Name/1")).isTrue();
    }

    record Address(String street, String town) {}

    record Letter(Address to, List<Object> copies) {}

    record OldAddress(String street) {}

    record OldLetter(OldAddress to, List<Object> copies) {}

    /** The outer record's layout is unchanged, but a nested record has a new component. */
    @Test
    void upcastsLegacyNestedTypesInFieldsAndCollections() throws Exception {
        var oldCodec =
                KryoCodec.of(
                        List.of(registry -> {
                            registry.persisted(1100, "test.Letter/1", OldLetter.class);
                            registry.nested(1101, OldAddress.class);
                        }));
        var newCodec =
                KryoCodec.of(
                        List.of(registry -> {
                            registry.persisted(1100, "test.Letter/2", Letter.class);
                            registry.nested(1101, Address.class);
                            registry.upcast(
                                    "test.Letter/1",
                                    Letter.class,
                                    Function.identity(),
                                    LegacyFormat.readOnly(
                                            Address.class,
                                            OldAddress.class,
                                            old -> new Address(old.street(), "?")));
                        }));
        var bytes =
                oldCodec.toBytes(
                        new OldLetter(new OldAddress("a"), List.of(new OldAddress("b"), 3)));

        assertThat(newCodec.fromBytes(bytes, "test.Letter/1"))
                .isEqualTo(new Letter(new Address("a", "?"), List.of(new Address("b", "?"), 3)));

        var letter = new Letter(new Address("c", "d"), List.of());
        assertThat(newCodec.fromBytes(newCodec.toBytes(letter), "test.Letter/2")).isEqualTo(letter);
    }

    record Town(String name, int people) {}

    record ExtendedTown(
            String name,
            int people,
            @Since(2) Optional<String> mayor,
            @Since(3) List<String> streets) {}

    record TownList(List<Object> towns) {}

    private static KryoCodec townCodec(Record defaults) {
        return KryoCodec.of(
                List.of(registry -> {
                    registry.persisted(1110, "test.TownList/1", TownList.class);
                    registry.extensible(1111, defaults);
                }));
    }

    private static final KryoCodec OLD_NODE_CODEC = townCodec(new Town("", 0));
    private static final KryoCodec NEW_NODE_CODEC =
            townCodec(new ExtendedTown("", 0, Optional.empty(), List.of("Main Street")));

    @Test
    void extensibleRecordUsesDefaultsForMissingComponents() throws Exception {
        var bytes =
                OLD_NODE_CODEC.toBytes(
                        new TownList(List.of(new Town("Ulm", 9), new Town("Bonn", 7))));

        assertThat(NEW_NODE_CODEC.fromBytes(bytes, "test.TownList/1"))
                .isEqualTo(
                        new TownList(
                                List.of(
                                        extendedTownWithDefaults("Ulm", 9),
                                        extendedTownWithDefaults("Bonn", 7))));
    }

    private static ExtendedTown extendedTownWithDefaults(String name, int people) {
        return new ExtendedTown(name, people, Optional.empty(), List.of("Main Street"));
    }

    @Test
    void oldNodeReadsRecordWhoseNewComponentsEqualTheirDefaults() throws Exception {
        var bytes =
                NEW_NODE_CODEC.toBytes(new TownList(List.of(extendedTownWithDefaults("Ulm", 9))));

        assertThat(OLD_NODE_CODEC.fromBytes(bytes, "test.TownList/1"))
                .isEqualTo(new TownList(List.of(new Town("Ulm", 9))));
    }

    @Test
    void oldNodeRejectsRecordThatUsesNewComponent() throws Exception {
        var townWithMayor = new ExtendedTown("Ulm", 9, Optional.of("Ada"), List.of("Main Street"));
        var bytes = NEW_NODE_CODEC.toBytes(new TownList(List.of(townWithMayor)));

        assertThat(NEW_NODE_CODEC.fromBytes(bytes, "test.TownList/1"))
                .isEqualTo(new TownList(List.of(townWithMayor)));
        assertThatThrownBy(() -> OLD_NODE_CODEC.fromBytes(bytes, "test.TownList/1"))
                .isInstanceOf(NotSerializableException.class)
                .hasMessageContaining("Expected 2 to 2 fields of Town, but got 3")
                .hasMessageContaining("newer version");
    }

    @Test
    void addedComponentRequiresVersionThatIntroducedIt() {
        var codec = NEW_NODE_CODEC;
        var mayor = Optional.of("Ada");

        assertThat(codec.requiredVersion(new TownList(List.of(extendedTownWithDefaults("Ulm", 9)))))
                .isEqualTo(1);
        assertThat(codec.requiredVersion(new ExtendedTown("Ulm", 9, mayor, List.of("Main Street"))))
                .isEqualTo(2);
        assertThat(
                        codec.requiredVersion(
                                new TownList(
                                        List.of(new ExtendedTown("Ulm", 9, mayor, List.of())))))
                .isEqualTo(3);
    }

    @Test
    void constantRequiresVersionOfItsEnum() {
        var codec =
                KryoCodec.of(
                        List.of(registry -> {
                            registry.message(1003, "test.ObjectHolder", ObjectHolder.class);
                            registry.nested(1012, Color.class, KryoTypes.since(3));
                            registry.since(4, Color.GREEN);
                        }));

        assertThat(codec.requiredVersion(new ObjectHolder(Color.RED))).isEqualTo(3);
        assertThat(codec.requiredVersion(new ObjectHolder(Color.GREEN))).isEqualTo(4);
    }

    @Test
    void requiredVersionAccountsForNestedTypesAndEnumConstants() {
        var codec =
                KryoCodec.of(
                        List.of(registry -> {
                            registry.message(1003, "test.ObjectHolder", ObjectHolder.class);
                            registry.nested(1010, Circle.class);
                            registry.nested(1012, Color.class);
                            registry.since(2, Circle.class, Color.GREEN);
                        }));

        assertThat(codec.requiredVersion(new ObjectHolder(List.of(1, Color.RED)))).isEqualTo(1);
        assertThat(codec.requiredVersion(new ObjectHolder(List.of(1, Color.GREEN)))).isEqualTo(2);
        assertThat(codec.requiredVersion(new ObjectHolder(Map.of("a", Optional.of(new Circle(1))))))
                .isEqualTo(2);
    }

    record OldTownHolder(Town town) {}

    record NewTownHolder(ExtendedTown town) {}

    @Test
    void readsRecordWrittenBeforeItBecameExtensible() throws Exception {
        var oldCodec =
                KryoCodec.of(
                        List.of(registry -> {
                            registry.persisted(1120, "test.TownHolder/1", OldTownHolder.class);
                            registry.nested(1121, Town.class);
                        }));
        var defaults = extendedTownWithDefaults("", 0);
        var newCodec =
                KryoCodec.of(
                        List.of(registry -> {
                            registry.persisted(1120, "test.TownHolder/2", NewTownHolder.class);
                            registry.extensible(1121, defaults);
                            registry.upcast(
                                    "test.TownHolder/1",
                                    NewTownHolder.class,
                                    Function.identity(),
                                    LegacyFormat.withoutComponentCount(
                                            defaults, List.of("name", "people")));
                        }));

        assertThat(
                        newCodec.fromBytes(
                                oldCodec.toBytes(new OldTownHolder(new Town("Ulm", 9))),
                                "test.TownHolder/1"))
                .isEqualTo(new NewTownHolder(extendedTownWithDefaults("Ulm", 9)));
    }

    @Test
    void writesLegacyFormatUnlessNewComponentIsUsed() throws Exception {
        var oldCodec =
                KryoCodec.of(
                        List.of(registry -> {
                            registry.persisted(1120, "test.TownHolder/1", OldTownHolder.class);
                            registry.nested(1121, Town.class);
                        }));
        var defaults = extendedTownWithDefaults("", 0);
        var newCodec =
                KryoCodec.of(
                        List.of(registry -> {
                            registry.persisted(1120, "test.TownHolder/2", NewTownHolder.class);
                            registry.extensible(1121, defaults);
                            registry.upcast(
                                    "test.TownHolder/1",
                                    NewTownHolder.class,
                                    Function.identity(),
                                    LegacyFormat.withoutComponentCount(
                                            defaults, List.of("name", "people")));
                            registry.writtenAs("test.TownHolder/1", NewTownHolder.class);
                        }));

        var withDefaults = new NewTownHolder(extendedTownWithDefaults("Ulm", 9));
        assertThat(newCodec.manifest(withDefaults)).isEqualTo("test.TownHolder/1");
        assertThat(oldCodec.fromBytes(newCodec.toBytes(withDefaults), "test.TownHolder/1"))
                .isEqualTo(new OldTownHolder(new Town("Ulm", 9)));

        var withNewComponent =
                new NewTownHolder(
                        new ExtendedTown("Ulm", 9, Optional.of("Ada"), List.of("Main Street")));
        assertThat(newCodec.manifest(withNewComponent)).isEqualTo("test.TownHolder/2");
        assertThat(newCodec.fromBytes(newCodec.toBytes(withNewComponent), "test.TownHolder/2"))
                .isEqualTo(withNewComponent);
    }

    @Test
    void rejectsTruncatedInputTrailingBytesAndUnknownManifest() {
        var bytes = codec.toBytes(recordWithAllTypes());
        for (int length = 0; length < bytes.length; length++) {
            var truncated = Arrays.copyOf(bytes, length);
            assertThatThrownBy(() -> codec.fromBytes(truncated, "test.Everything/1"))
                    .isInstanceOf(NotSerializableException.class);
        }
        assertThatThrownBy(() ->
                        codec.fromBytes(
                                Arrays.copyOf(bytes, bytes.length + 1), "test.Everything/1"))
                .isInstanceOf(NotSerializableException.class)
                .hasMessageContaining("1 trailing");
        assertThatThrownBy(() -> codec.fromBytes(bytes, "test.Everything/2"))
                .isInstanceOf(NotSerializableException.class)
                .hasMessageContaining("Unknown manifest 'test.Everything/2'");
    }

    @Test
    void corruptInputThrowsOnlyNotSerializableException() throws Exception {
        var random = new Random(1);
        var validBytes = codec.toBytes(recordWithAllTypes());
        for (int i = 0; i < 5_000; i++) {
            var bytes = validBytes.clone();
            bytes[random.nextInt(bytes.length)] = (byte) random.nextInt();
            try {
                assertThat(codec.fromBytes(bytes, "test.Everything/1"))
                        .isInstanceOf(Everything.class);
            } catch (NotSerializableException expected) {
                assertThat(expected.getMessage()).contains("test.Everything/1");
            }
        }
        assertThat(codec.fromBytes(validBytes, "test.Everything/1"))
                .isEqualTo(recordWithAllTypes());
    }

    @Test
    void rejectsDuplicateAndInvalidRegistrations() {
        assertThatThrownBy(() ->
                        KryoCodec.of(
                                List.of(registry -> {
                                    registry.nested(200, Circle.class);
                                    registry.nested(200, Square.class);
                                })))
                .hasMessageContaining("ID 200");
        assertThatThrownBy(() ->
                        KryoCodec.of(
                                List.of(registry -> {
                                    registry.message(200, "m", Circle.class);
                                    registry.message(201, "m", Square.class);
                                })))
                .hasMessageContaining("Manifest 'm'");
        assertThatThrownBy(() ->
                        KryoCodec.of(
                                List.of(registry -> {
                                    registry.nested(200, Circle.class);
                                    registry.nested(201, Circle.class);
                                })))
                .hasMessageContaining("registered twice");
        assertThatThrownBy(
                        () -> KryoCodec.of(List.of(registry -> registry.nested(99, Circle.class))))
                .hasMessageContaining("start at 100");
        assertThatThrownBy(
                        () -> KryoCodec.of(List.of(registry -> registry.nested(200, Shape.class))))
                .hasMessageContaining("a record or an enum");
    }

    @Test
    void codecIsThreadSafe() throws Exception {
        Callable<Boolean> roundTrips =
                () -> {
                    for (int i = 0; i < 500; i++) {
                        assertThat(roundTrip(recordWithAllTypes())).isEqualTo(recordWithAllTypes());
                    }
                    return true;
                };
        try (var threads = Executors.newFixedThreadPool(4)) {
            for (var result :
                    threads.invokeAll(List.of(roundTrips, roundTrips, roundTrips, roundTrips))) {
                assertThat(result.get()).isTrue();
            }
        }
    }
}

package dev.belay.persistence.kryo;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.model.WireName;
import java.io.IOException;
import java.util.List;
import org.junit.jupiter.api.Test;

/**
 * Checks that {@link WireName} keeps messages compatible between builds when a record component is
 * renamed. Components are serialized in the alphabetical order of their wire names.
 */
class RenamedComponentTest {
    /**
     * Stands for an old build, in which the components were named {@code primary} and {@code
     * holder}.
     */
    record BeforeRename(@WireName("primary") String first, @WireName("holder") String second) {}

    record RenamedWithoutWireName(String primary, String secondary) {}

    record RenamedWithWireName(String primary, @WireName("holder") String secondary) {}

    record DuplicateWireNames(String primary, @WireName("primary") String secondary) {}

    record Envelope(RenamedWithWireName content) {}

    private static KryoCodec codec(Class<?> type) {
        return KryoCodec.of(List.of(registry -> registry.message(1000, "test.Message", type)));
    }

    private static Object encodeAndDecodeAs(Object message, Class<?> receivedAs)
            throws IOException {
        var bytes = codec(message.getClass()).toBytes(message);
        return codec(receivedAs).fromBytes(bytes, "test.Message");
    }

    @Test
    void renameWithoutWireNameSwapsValues() throws IOException {
        assertThat(
                        encodeAndDecodeAs(
                                new BeforeRename("alpha", "bravo"), RenamedWithoutWireName.class))
                .isEqualTo(new RenamedWithoutWireName("bravo", "alpha"));
    }

    @Test
    void renameWithWireNameKeepsValuesInBothDirections() throws IOException {
        var original = new BeforeRename("alpha", "bravo");
        var renamed = new RenamedWithWireName("alpha", "bravo");

        assertThat(encodeAndDecodeAs(original, RenamedWithWireName.class)).isEqualTo(renamed);
        assertThat(encodeAndDecodeAs(renamed, BeforeRename.class)).isEqualTo(original);
    }

    @Test
    void legacyFormatFindsComponentsByWireName() throws IOException {
        var defaults = new RenamedWithWireName("default", "");
        var legacy = LegacyFormat.withoutComponentCount(defaults, List.of("holder"));
        var codec =
                KryoCodec.of(
                        List.of(registry -> {
                            registry.extensible(1000, defaults);
                            registry.message(1001, "test.Envelope", Envelope.class, legacy);
                        }));

        var bytes = codec.toBytes(new Envelope(new RenamedWithWireName("alpha", "bravo")));

        assertThat(codec.fromBytes(bytes, "test.Envelope"))
                .isEqualTo(new Envelope(new RenamedWithWireName("default", "bravo")));
    }

    @Test
    void duplicateWireNamesAreRejected() {
        assertThatThrownBy(() ->
                        codec(DuplicateWireNames.class)
                                .toBytes(new DuplicateWireNames("alpha", "bravo")))
                .hasMessageContaining("duplicate wire names");
    }
}

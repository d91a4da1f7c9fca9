package dev.belay.persistence.kryo;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.model.WireName;
import java.io.IOException;
import java.util.List;
import org.junit.jupiter.api.Test;

/** A build in which a record component was renamed exchanges messages with one from before. */
class RenamedComponentTest {
    record Released(@WireName("primary") String first, @WireName("holder") String second) {}

    record Unpinned(String primary, String secondary) {}

    record Pinned(String primary, @WireName("holder") String secondary) {}

    record Ambiguous(String primary, @WireName("primary") String secondary) {}

    record Envelope(Pinned content) {}

    private static KryoCodec codec(Class<?> type) {
        return KryoCodec.of(List.of(registry -> registry.message(1000, "test.Borrow", type)));
    }

    private static Object send(Object message, Class<?> receivedAs) throws IOException {
        var bytes = codec(message.getClass()).toBytes(message);
        return codec(receivedAs).fromBytes(bytes, "test.Borrow");
    }

    @Test
    void renameWithoutPinSwapsValues() throws IOException {
        assertThat(send(new Released("alpha", "bravo"), Unpinned.class))
                .isEqualTo(new Unpinned("bravo", "alpha"));
    }

    @Test
    void renameWithPinKeepsValuesInBothDirections() throws IOException {
        var released = new Released("alpha", "bravo");
        var pinned = new Pinned("alpha", "bravo");

        assertThat(send(released, Pinned.class)).isEqualTo(pinned);
        assertThat(send(pinned, Released.class)).isEqualTo(released);
    }

    @Test
    void legacyFormatFindsComponentsByWireName() throws IOException {
        var defaults = new Pinned("default", "");
        var legacy = OldPart.uncounted(defaults, List.of("holder"));
        var codec =
                KryoCodec.of(
                        List.of(registry -> {
                            registry.growing(1000, defaults, 2);
                            registry.message(1001, "test.Envelope", Envelope.class, legacy);
                        }));

        var bytes = codec.toBytes(new Envelope(new Pinned("alpha", "bravo")));

        assertThat(codec.fromBytes(bytes, "test.Envelope"))
                .isEqualTo(new Envelope(new Pinned("default", "bravo")));
    }

    @Test
    void duplicateWireNamesAreRejected() {
        assertThatThrownBy(() -> codec(Ambiguous.class).toBytes(new Ambiguous("alpha", "bravo")))
                .hasMessageContaining("duplicate wire names");
    }
}

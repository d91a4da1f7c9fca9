package dev.belay.persistence.kryo;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.model.WireName;
import dev.belay.model.WireNames;
import java.io.IOException;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Checks that {@link WireName} keeps builds compatible when an enum constant is renamed. */
class RenamedConstantTest {
    enum Original {
        CRIMSON
    }

    enum Renamed {
        @WireName("CRIMSON")
        RED
    }

    enum Ambiguous {
        CRIMSON,
        @WireName("CRIMSON")
        RED
    }

    private static KryoCodec codec(Class<?> type) {
        return KryoCodec.of(List.of(registry -> registry.message(1000, "test.Color", type)));
    }

    @Test
    void renamedConstantKeepsItsSerializedForm() throws IOException {
        var bytes = codec(Original.class).toBytes(Original.CRIMSON);

        assertThat(codec(Renamed.class).toBytes(Renamed.RED)).isEqualTo(bytes);
        assertThat(codec(Renamed.class).fromBytes(bytes, "test.Color")).isEqualTo(Renamed.RED);
    }

    @Test
    void parseAcceptsOnlyWireName() {
        assertThat(WireNames.parse(Renamed.class, "CRIMSON")).isEqualTo(Renamed.RED);
        assertThatThrownBy(() -> WireNames.parse(Renamed.class, "RED"))
                .isInstanceOf(IllegalArgumentException.class);
    }

    @Test
    void duplicateWireNamesAreRejected() {
        assertThatThrownBy(() -> codec(Ambiguous.class).toBytes(Ambiguous.RED))
                .hasMessageContaining("duplicate wire names");
    }
}

package dev.belay.input;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.annotation.JsonIgnoreProperties;
import dev.belay.http.Json;
import dev.belay.model.WireName;
import dev.belay.qemu.host.StoredJson;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import tools.jackson.databind.ObjectMapper;

class MappersTest {
    /**
     * Covers two traps: {@code a} is both a Java name and another component's wire name, and {@code
     * isEnabled} looks like a getter.
     */
    private record RecordWithWireNames(
            @WireName("z") String a,
            String unchanged,
            @WireName("a") String b,
            @WireName("on") boolean isEnabled) {}

    @JsonIgnoreProperties("z")
    private interface HidingMixIn {}

    private static final RecordWithWireNames VALUE = new RecordWithWireNames("1", "2", "3", true);

    static Stream<ObjectMapper> mappers() {
        return Stream.of(Mappers.PLAIN, Json.MAPPER, StoredJson.MAPPER);
    }

    @ParameterizedTest
    @MethodSource("mappers")
    void writesAndReadsWireNamesInDeclaredOrder(ObjectMapper mapper) throws IOException {
        var json = "{'z':'1','unchanged':'2','a':'3','on':true}".replace('\'', '"');

        assertThat(mapper.writeValueAsString(VALUE)).isEqualToIgnoringWhitespace(json);
        assertThat(mapper.readValue(json, RecordWithWireNames.class)).isEqualTo(VALUE);
    }

    @Test
    void mixInHidesComponentByWireName() throws IOException {
        var mapper =
                Mappers.fieldsOnlyBuilder()
                        .addMixIn(RecordWithWireNames.class, HidingMixIn.class)
                        .build();

        assertThat(mapper.writeValueAsString(VALUE)).doesNotContain("1").contains("2", "3");
    }

    private enum Color {
        @WireName("CRIMSON")
        RED,
        GREEN
    }

    private record Palette(Map<Color, List<Color>> colors) {}

    @ParameterizedTest
    @MethodSource("mappers")
    void usesEnumWireNamesForValuesAndMapKeys(ObjectMapper mapper) throws IOException {
        var palette = new Palette(Map.of(Color.RED, List.of(Color.RED, Color.GREEN)));
        var json = "{'colors':{'CRIMSON':['CRIMSON','GREEN']}}".replace('\'', '"');

        assertThat(mapper.writeValueAsString(palette)).isEqualToIgnoringWhitespace(json);
        assertThat(mapper.readValue(json, Palette.class)).isEqualTo(palette);
    }
}

package dev.belay.qemu.host;

import dev.belay.format.MissingFieldDefaults;
import dev.belay.input.Mappers;
import tools.jackson.databind.DeserializationFeature;
import tools.jackson.databind.ObjectMapper;
import tools.jackson.databind.SerializationFeature;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.module.SimpleModule;

/** The JSON mapper for state that a node saves in files and reads back after a restart. */
public final class StoredJson {
    public static final ObjectMapper MAPPER = createMapper();

    private StoredJson() {}

    /** Creates a mapper that uses default values for missing fields. */
    private static ObjectMapper createMapper() {
        return baseBuilder()
                .addModule(
                        new SimpleModule()
                                .setDeserializerModifier(
                                        new MissingFieldDefaults(baseBuilder().build())))
                .build();
    }

    private static JsonMapper.Builder baseBuilder() {
        return Mappers.fieldsOnlyBuilder()
                .configure(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES, false)
                .enable(SerializationFeature.INDENT_OUTPUT);
    }
}

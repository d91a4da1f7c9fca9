package dev.belay.qemu.host;

import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.SerializationFeature;
import com.fasterxml.jackson.databind.module.SimpleModule;
import dev.belay.format.MissingFieldDefaults;
import dev.belay.input.Mappers;

/** The JSON mapper for state that a node saves in files and reads back after a restart. */
public final class StoredJson {
    public static final ObjectMapper MAPPER = createMapper();

    private StoredJson() {}

    /** Creates a mapper that uses default values for missing fields. */
    private static ObjectMapper createMapper() {

        return createBaseMapper()
                .registerModule(
                        new SimpleModule()
                                .setDeserializerModifier(
                                        new MissingFieldDefaults(createBaseMapper())));
    }

    private static ObjectMapper createBaseMapper() {
        return Mappers.fieldsOnlyBuilder()
                .configure(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES, false)
                .enable(SerializationFeature.INDENT_OUTPUT)
                .build();
    }
}

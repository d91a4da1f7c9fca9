package dev.belay.qemu.host;

import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.SerializationFeature;
import com.fasterxml.jackson.databind.module.SimpleModule;
import dev.belay.input.Mappers;
import dev.belay.persistence.kryo.ModelTypes;
import dev.belay.persistence.kryo.RecordFormats;

/** The JSON mapper for state that a node saves in files and reads back after a restart. */
public final class StoredJson {
    public static final ObjectMapper MAPPER = createMapper();

    private StoredJson() {}

    /** Creates a mapper that uses default values for missing fields. */
    private static ObjectMapper createMapper() {
        var formats = RecordFormats.of(new ModelTypes());
        return createBaseMapper()
                .registerModule(
                        new SimpleModule()
                                .setDeserializerModifier(
                                        new MissingFieldDefaults(createBaseMapper(), formats)));
    }

    private static ObjectMapper createBaseMapper() {
        return Mappers.fieldsOnlyBuilder()
                .configure(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES, false)
                .enable(SerializationFeature.INDENT_OUTPUT)
                .build();
    }
}

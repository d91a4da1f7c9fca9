package dev.belay.qemu.host;

import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.SerializationFeature;
import com.fasterxml.jackson.databind.module.SimpleModule;
import dev.belay.input.Mappers;
import dev.belay.model.VmName;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.NicSpec;
import dev.belay.model.spec.VmSpec;
import java.util.List;
import java.util.Optional;

/** The JSON mapper for state that a node saves in files and reads back after a restart. */
public final class StoredJson {
    public static final ObjectMapper MAPPER = createMapper();

    private StoredJson() {}

    /** Creates a mapper that uses default values for missing fields. */
    private static ObjectMapper createMapper() {
        var defaults =
                List.of(
                        VmSpec.of(new VmName("unnamed"), 0),
                        new DiskSpec("", DiskKind.SHARED, Optional.empty(), "", 0),
                        new NicSpec("", "", Optional.empty()));
        return createBaseMapper()
                .registerModule(
                        new SimpleModule()
                                .setDeserializerModifier(
                                        new MissingFieldDefaults(createBaseMapper(), defaults)));
    }

    private static ObjectMapper createBaseMapper() {
        return Mappers.fieldsOnlyBuilder()
                .configure(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES, false)
                .enable(SerializationFeature.INDENT_OUTPUT)
                .build();
    }
}

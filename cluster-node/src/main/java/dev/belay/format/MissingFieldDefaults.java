package dev.belay.format;

import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.databind.BeanDescription;
import com.fasterxml.jackson.databind.DeserializationConfig;
import com.fasterxml.jackson.databind.DeserializationContext;
import com.fasterxml.jackson.databind.JsonDeserializer;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.deser.BeanDeserializerModifier;
import com.fasterxml.jackson.databind.deser.std.DelegatingDeserializer;
import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.belay.persistence.kryo.ModelTypes;
import dev.belay.persistence.kryo.RecordFormats;
import java.io.IOException;

/**
 * Supplies the fields that are missing from a JSON file written by an earlier version. Jackson
 * would otherwise set them to null. They get the same values as in older Kryo data.
 */
public final class MissingFieldDefaults extends BeanDeserializerModifier {
    private static final long serialVersionUID = 1;

    private final transient ObjectMapper mapper;
    private final transient RecordFormats formats = RecordFormats.of(new ModelTypes());

    /**
     * Creates the modifier.
     *
     * @param mapper converts the default values to JSON, and must not use this modifier
     */
    public MissingFieldDefaults(ObjectMapper mapper) {
        this.mapper = mapper;
    }

    @Override
    public JsonDeserializer<?> modifyDeserializer(
            DeserializationConfig config, BeanDescription bean, JsonDeserializer<?> deserializer) {
        var type = bean.getBeanClass();
        return formats.mayLackComponents(type)
                ? new DefaultingDeserializer(
                        deserializer, mapper.valueToTree(formats.defaultsOf(type)))
                : deserializer;
    }

    private final class DefaultingDeserializer extends DelegatingDeserializer {
        private static final long serialVersionUID = 1;

        private final ObjectNode defaultFields;

        DefaultingDeserializer(JsonDeserializer<?> deserializer, ObjectNode defaultFields) {
            super(deserializer);
            this.defaultFields = defaultFields;
        }

        @Override
        protected JsonDeserializer<?> newDelegatingInstance(JsonDeserializer<?> deserializer) {
            return new DefaultingDeserializer(deserializer, defaultFields);
        }

        @Override
        public Object deserialize(JsonParser in, DeserializationContext context)
                throws IOException {
            var storedFields = (ObjectNode) context.readTree(in);
            ObjectNode fields = defaultFields.deepCopy();
            fields.setAll(storedFields);
            try (var mergedParser = fields.traverse(in.getCodec())) {
                mergedParser.nextToken();
                return formats.withImpliedAdditions(
                        super.deserialize(mergedParser, context), name -> !storedFields.has(name));
            }
        }
    }
}

package dev.belay.format;

import dev.belay.persistence.kryo.ModelTypes;
import dev.belay.persistence.kryo.RecordFormats;
import tools.jackson.core.JsonParser;
import tools.jackson.databind.BeanDescription;
import tools.jackson.databind.DeserializationConfig;
import tools.jackson.databind.DeserializationContext;
import tools.jackson.databind.ObjectMapper;
import tools.jackson.databind.ValueDeserializer;
import tools.jackson.databind.deser.ValueDeserializerModifier;
import tools.jackson.databind.deser.std.DelegatingDeserializer;
import tools.jackson.databind.node.ObjectNode;

/**
 * Supplies the fields that are missing from a JSON file written by an earlier version. Jackson
 * would otherwise set them to null. They get the same values as in older Kryo data.
 */
public final class MissingFieldDefaults extends ValueDeserializerModifier {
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
    public ValueDeserializer<?> modifyDeserializer(
            DeserializationConfig config,
            BeanDescription.Supplier bean,
            ValueDeserializer<?> deserializer) {
        var type = bean.getBeanClass();
        return formats.mayLackComponents(type)
                ? new DefaultingDeserializer(
                        deserializer, mapper.valueToTree(formats.defaultsOf(type)))
                : deserializer;
    }

    private final class DefaultingDeserializer extends DelegatingDeserializer {
        private final ObjectNode defaultFields;

        DefaultingDeserializer(ValueDeserializer<?> deserializer, ObjectNode defaultFields) {
            super(deserializer);
            this.defaultFields = defaultFields;
        }

        @Override
        protected ValueDeserializer<?> newDelegatingInstance(ValueDeserializer<?> deserializer) {
            return new DefaultingDeserializer(deserializer, defaultFields);
        }

        @Override
        public Object deserialize(JsonParser in, DeserializationContext context) {
            var storedFields = (ObjectNode) context.readTree(in);
            ObjectNode fields = defaultFields.deepCopy();
            fields.setAll(storedFields);
            try (var mergedParser = fields.traverse(context)) {
                mergedParser.nextToken();
                return formats.withImpliedAdditions(
                        super.deserialize(mergedParser, context), name -> !storedFields.has(name));
            }
        }
    }
}

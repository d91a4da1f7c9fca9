package dev.belay.qemu.host;

import static java.util.stream.Collectors.toMap;

import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.databind.BeanDescription;
import com.fasterxml.jackson.databind.DeserializationConfig;
import com.fasterxml.jackson.databind.DeserializationContext;
import com.fasterxml.jackson.databind.JsonDeserializer;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.deser.BeanDeserializerModifier;
import com.fasterxml.jackson.databind.deser.std.DelegatingDeserializer;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.IOException;
import java.util.List;
import java.util.Map;

/**
 * Supplies defaults for fields that are missing from a JSON file written by an earlier version.
 * Jackson would otherwise set them to null. The defaults come from a sample instance of each record
 * class.
 */
final class MissingFieldDefaults extends BeanDeserializerModifier {
    private static final long serialVersionUID = 1;

    private final transient Map<Class<?>, ObjectNode> defaultsByType;

    MissingFieldDefaults(ObjectMapper mapper, List<? extends Record> samples) {
        this.defaultsByType =
                samples.stream().collect(toMap(Object::getClass, mapper::valueToTree));
    }

    @Override
    public JsonDeserializer<?> modifyDeserializer(
            DeserializationConfig config, BeanDescription bean, JsonDeserializer<?> deserializer) {
        var typeDefaults = defaultsByType.get(bean.getBeanClass());
        return typeDefaults == null
                ? deserializer
                : new DefaultingDeserializer(deserializer, typeDefaults);
    }

    private static final class DefaultingDeserializer extends DelegatingDeserializer {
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
            ObjectNode fields = defaultFields.deepCopy();
            fields.setAll((ObjectNode) context.readTree(in));
            try (var mergedParser = fields.traverse(in.getCodec())) {
                mergedParser.nextToken();
                return super.deserialize(mergedParser, context);
            }
        }
    }
}

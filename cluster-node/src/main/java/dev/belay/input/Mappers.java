package dev.belay.input;

import com.fasterxml.jackson.annotation.JsonAutoDetect.Visibility;
import dev.belay.model.WireNames;
import java.util.Arrays;
import java.util.stream.Stream;
import tools.jackson.core.json.JsonFactory;
import tools.jackson.databind.ObjectMapper;
import tools.jackson.databind.PropertyNamingStrategy;
import tools.jackson.databind.cfg.MapperConfig;
import tools.jackson.databind.introspect.AnnotatedClass;
import tools.jackson.databind.introspect.AnnotatedField;
import tools.jackson.databind.introspect.AnnotatedMethod;
import tools.jackson.databind.introspect.AnnotatedParameter;
import tools.jackson.databind.introspect.JacksonAnnotationIntrospector;
import tools.jackson.databind.json.JsonMapper;

/**
 * Creates all JSON mappers, so that every mapper honors {@code WireName}, the annotation that sets
 * the serialized name of a record component or enum constant.
 */
public final class Mappers {
    /** A mapper without further settings. */
    public static final ObjectMapper PLAIN = builder().build();

    private Mappers() {}

    public static JsonMapper.Builder builder() {
        return builder(JsonFactory.builderWithJackson2Defaults().build());
    }

    /** Jackson 2's defaults keep the order and form of what released versions send and store. */
    private static JsonMapper.Builder builder(JsonFactory factory) {
        return JsonMapper.builder(factory)
                .configureForJackson2()
                .propertyNamingStrategy(new WireNaming())
                .annotationIntrospector(new EnumWireNameIntrospector());
    }

    /** Returns a builder for a mapper that ignores getter-like methods. */
    public static JsonMapper.Builder fieldsOnlyBuilder() {
        return fieldsOnlyBuilder(JsonFactory.builderWithJackson2Defaults().build());
    }

    public static JsonMapper.Builder fieldsOnlyBuilder(JsonFactory factory) {
        return builder(factory)
                .changeDefaultVisibility(visibility ->
                        visibility
                                .withGetterVisibility(Visibility.NONE)
                                .withIsGetterVisibility(Visibility.NONE)
                                .withFieldVisibility(Visibility.ANY));
    }

    private static final class WireNaming extends PropertyNamingStrategy {
        @Override
        public String nameForField(MapperConfig<?> config, AnnotatedField field, String name) {
            return wireName(field.getDeclaringClass(), name);
        }

        @Override
        public String nameForGetterMethod(
                MapperConfig<?> config, AnnotatedMethod method, String name) {
            return wireName(method.getDeclaringClass(), name);
        }

        @Override
        public String nameForConstructorParameter(
                MapperConfig<?> config, AnnotatedParameter parameter, String name) {
            return wireName(parameter.getDeclaringClass(), name);
        }

        private static String wireName(Class<?> owner, String name) {
            return Stream.ofNullable(owner.getRecordComponents())
                    .flatMap(Arrays::stream)
                    .filter(component -> component.getName().equals(name))
                    .map(WireNames::of)
                    .findFirst()
                    .orElse(name);
        }
    }

    /** Applies the wire names of enum constants. A custom introspector must extend this class. */
    public static class EnumWireNameIntrospector extends JacksonAnnotationIntrospector {
        @Override
        public String[] findEnumValues(
                MapperConfig<?> config, AnnotatedClass type, Enum<?>[] constants, String[] names) {
            Arrays.setAll(names, i -> WireNames.of(constants[i]));
            return super.findEnumValues(config, type, constants, names);
        }
    }
}

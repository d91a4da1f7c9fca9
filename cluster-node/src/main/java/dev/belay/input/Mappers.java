package dev.belay.input;

import com.fasterxml.jackson.annotation.JsonAutoDetect.Visibility;
import com.fasterxml.jackson.annotation.PropertyAccessor;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.PropertyNamingStrategy;
import com.fasterxml.jackson.databind.cfg.MapperConfig;
import com.fasterxml.jackson.databind.introspect.AnnotatedClass;
import com.fasterxml.jackson.databind.introspect.AnnotatedField;
import com.fasterxml.jackson.databind.introspect.AnnotatedMethod;
import com.fasterxml.jackson.databind.introspect.AnnotatedParameter;
import com.fasterxml.jackson.databind.introspect.JacksonAnnotationIntrospector;
import com.fasterxml.jackson.databind.json.JsonMapper;
import com.fasterxml.jackson.datatype.jdk8.Jdk8Module;
import dev.belay.model.WireNames;
import java.util.Arrays;
import java.util.stream.Stream;

/**
 * Creates all JSON mappers, so that every mapper honors {@code WireName}, the annotation that sets
 * the serialized name of a record component or enum constant.
 */
public final class Mappers {
    /**
     * A mapper with Jackson's default settings, except for naming. It is shared, so never
     * reconfigure it.
     */
    public static final ObjectMapper PLAIN = builder().build();

    private Mappers() {}

    public static JsonMapper.Builder builder() {
        return JsonMapper.builder()
                .propertyNamingStrategy(new WireNaming())
                .annotationIntrospector(new EnumWireNameIntrospector());
    }

    /**
     * Returns a builder for a mapper that supports {@code Optional} and ignores getter-like
     * methods.
     */
    public static JsonMapper.Builder fieldsOnlyBuilder() {
        return builder()
                .addModule(new Jdk8Module())
                .visibility(PropertyAccessor.GETTER, Visibility.NONE)
                .visibility(PropertyAccessor.IS_GETTER, Visibility.NONE)
                .visibility(PropertyAccessor.FIELD, Visibility.ANY);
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

package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.lang.reflect.RecordComponent;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import tools.jackson.databind.JavaType;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.ObjectMapper;
import tools.jackson.databind.introspect.BeanPropertyDefinition;

/**
 * Lists the JSON property names that one mapper writes and reads. Types are identified by labels
 * instead of class names, so renaming a class does not change the list.
 */
final class JsonNames {
    private final String mapperName;
    private final ObjectMapper mapper;
    private final Map<Class<?>, String> kryoIds;
    private final Map<Class<?>, String> labels = new HashMap<>();
    private final List<String> lines = new ArrayList<>();

    JsonNames(String mapperName, ObjectMapper mapper, Map<Class<?>, String> kryoIds) {
        this.mapperName = mapperName;
        this.mapper = mapper;
        this.kryoIds = kryoIds;
    }

    /** Returns the type itself, or all its implementations if it is sealed. */
    static Stream<Class<?>> implementations(Class<?> type) {
        return type.isSealed()
                ? Stream.of(type.getPermittedSubclasses()).flatMap(JsonNames::implementations)
                : Stream.of(type);
    }

    /**
     * Returns each type's label, which is its Kryo ID or else the first property path that led to
     * the type.
     */
    Map<Class<?>, String> labels() {
        return labels;
    }

    List<String> lines() {
        return lines;
    }

    /** Adds a type and, recursively, the types of its properties. */
    void add(String label, Class<?> type) throws IOException {
        visit(label, mapper.constructType(type));
    }

    private void visit(String path, JavaType type) throws IOException {
        for (var typeArgument : type.getBindings().getTypeParameters()) {
            visit(path, typeArgument);
        }
        if (type.isArrayType()) {
            visit(path, type.getContentType());
        }
        var rawClass = type.getRawClass();
        assertThat(type.isJavaLangObject()).as("%s has no static type", path).isFalse();
        var label = kryoIds.getOrDefault(rawClass, path);
        if (rawClass.getName().startsWith("dev.belay.")
                && labels.putIfAbsent(rawClass, label) == null) {
            lines.add("json %s %s %s".formatted(mapperName, label, describeLayout(label, type)));
        }
    }

    private String describeLayout(String label, JavaType type) throws IOException {
        var rawClass = type.getRawClass();
        if (rawClass.isEnum()) {
            return Stream.of(rawClass.getEnumConstants())
                    .map(constant -> mapper.<JsonNode>valueToTree(constant).asString())
                    .sorted()
                    .toList()
                    .toString();
        }
        if (rawClass.isSealed()) {
            for (var implementation : implementations(rawClass).toList()) {
                add(label, implementation);
            }
            return "sealed";
        }
        assertThat(rawClass.isRecord()).as("%s is a record", rawClass).isTrue();
        var jsonValueAccessor =
                mapper._serializationContext()
                        .introspectBeanDescription(type)
                        .findJsonValueAccessor();
        if (jsonValueAccessor != null) {
            return "as " + jsonValueAccessor.getRawType().getSimpleName();
        }
        var writtenProperties = visitWrittenProperties(label, type);
        var readProperties =
                mapper
                        ._deserializationContext()
                        .introspectBeanDescription(type)
                        .findProperties()
                        .stream()
                        .filter(BeanPropertyDefinition::hasConstructorParameter)
                        .sorted(
                                Comparator.comparingInt(
                                        property -> property.getConstructorParameter().getIndex()))
                        .map(property -> describeParameter(rawClass, property))
                        .toList();
        return writtenProperties
                + (readProperties.equals(writtenProperties) ? "" : " reads " + readProperties);
    }

    private static String describeParameter(Class<?> type, BeanPropertyDefinition property) {
        int index = property.getConstructorParameter().getIndex();
        // An unwrapped component has no name in JSON, so Jackson makes one up.
        return (property.getName().startsWith("@JsonUnwrapped")
                        ? type.getRecordComponents()[index].getName()
                        : property.getName())
                + "@"
                + index;
    }

    /**
     * Returns each serialized property as {@code name@componentIndex}, or as {@code name()} if it
     * is not a record component. Also visits the properties' types.
     */
    private List<String> visitWrittenProperties(String label, JavaType type) throws IOException {
        var components =
                Stream.of(type.getRawClass().getRecordComponents())
                        .map(RecordComponent::getName)
                        .toList();
        var writtenProperties = new ArrayList<String>();
        var serializer = mapper._serializationContext().findValueSerializer(type);
        for (var properties = serializer.properties(); properties.hasNext(); ) {
            var property = properties.next();
            int componentIndex = components.indexOf(property.getMember().getName());
            writtenProperties.add(
                    property.getName() + (componentIndex < 0 ? "()" : "@" + componentIndex));
            visit(label + "." + property.getName(), property.getType());
        }
        return writtenProperties;
    }
}

package dev.belay.persistence.kryo;

import static org.assertj.core.api.Assertions.assertThat;

import java.lang.reflect.ParameterizedType;
import java.lang.reflect.RecordComponent;
import java.lang.reflect.Type;
import java.util.Arrays;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/**
 * A type that is not registered with Kryo would fail to serialize in a running cluster. This test
 * checks nested records and enums, but not the implementations of an interface-typed component.
 */
class NestedTypeRegistrationTest {
    @Test
    void typesReferencedByRegisteredRecordsAreRegistered() {
        var registered =
                TypeTable.of(List.of(new ModelTypes(), new DecisionTypes(), new MessageTypes()))
                        .classesById()
                        .values();
        assertThat(
                        registered.stream()
                                .filter(Class::isRecord)
                                .flatMap(NestedTypeRegistrationTest::referencedTypes)
                                .flatMap(NestedTypeRegistrationTest::recordsAndEnumsIn)
                                .distinct())
                .isNotEmpty()
                .isSubsetOf(registered);
    }

    /**
     * Returns the record's component types and interfaces. The interfaces matter because a query
     * message declares its response type as a type argument of its interface.
     */
    private static Stream<Type> referencedTypes(Class<?> type) {
        return Stream.concat(
                Arrays.stream(type.getRecordComponents()).map(RecordComponent::getGenericType),
                Arrays.stream(type.getGenericInterfaces()));
    }

    private static Stream<Class<?>> recordsAndEnumsIn(Type type) {
        return switch (type) {
            case ParameterizedType parameterized ->
                    Arrays.stream(parameterized.getActualTypeArguments())
                            .flatMap(NestedTypeRegistrationTest::recordsAndEnumsIn);
            case Class<?> plainClass when plainClass.isRecord() || plainClass.isEnum() ->
                    Stream.of(plainClass);
            default -> Stream.empty();
        };
    }
}

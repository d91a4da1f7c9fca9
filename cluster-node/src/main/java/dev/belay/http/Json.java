package dev.belay.http;

import com.fasterxml.jackson.annotation.JsonIgnoreProperties;
import com.fasterxml.jackson.annotation.JsonValue;
import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.SerializationFeature;
import com.fasterxml.jackson.databind.introspect.Annotated;
import com.fasterxml.jackson.databind.introspect.AnnotatedMethod;
import com.fasterxml.jackson.databind.introspect.JacksonAnnotationIntrospector;
import com.fasterxml.jackson.datatype.jsr310.JavaTimeModule;
import dev.belay.decision.access.Secret;
import dev.belay.decision.membership.MembershipEvent;
import dev.belay.input.Mappers;
import dev.belay.model.Adopted;
import dev.belay.model.Epoch;
import dev.belay.model.Incarnation;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * How Belay's values look in JSON: a record's components and nothing else, absent values null,
 * times in ISO 8601.
 */
public final class Json {
    public static final ObjectMapper MAPPER =
            Mappers.componentsOnly()
                    .addModule(new JavaTimeModule())
                    .disable(SerializationFeature.WRITE_DATES_AS_TIMESTAMPS)
                    .disable(SerializationFeature.WRITE_DURATIONS_AS_TIMESTAMPS)
                    .annotationIntrospector(new ScalarRecords())
                    .addMixIn(Secret.class, Hidden.class)
                    .addMixIn(MembershipEvent.TokenMade.class, WithoutHash.class)
                    .addMixIn(MembershipEvent.NodeAdded.class, WithoutHash.class)
                    .addMixIn(Adopted.class, WithoutDefinition.class)
                    .build();

    private Json() {}

    public static String text(Object value) {
        try {
            return MAPPER.writeValueAsString(value);
        } catch (JsonProcessingException e) {
            throw new IllegalStateException(
                    "Cannot serialize " + value.getClass().getName() + " as JSON", e);
        }
    }

    /** Writes these records as their only component. A mix-in would depend on its Java name. */
    private static final class ScalarRecords extends JacksonAnnotationIntrospector {
        private static final Set<Class<?>> TYPES =
                Set.of(VmName.class, ServerName.class, Epoch.class, Incarnation.class);

        @Override
        public @Nullable Boolean hasAsValue(Annotated member) {
            if (member instanceof AnnotatedMethod method
                    && TYPES.contains(method.getDeclaringClass())) {
                var component = method.getDeclaringClass().getRecordComponents()[0];
                return component.getAccessor().equals(method.getAnnotated());
            }
            return super.hasAsValue(member);
        }
    }

    /** Not even the hash is shown. */
    private abstract static class Hidden {
        @Override
        @JsonValue
        public abstract String toString();
    }

    @JsonIgnoreProperties({"definition", "flashBytes"})
    private abstract static class WithoutDefinition {}

    @JsonIgnoreProperties("hash")
    private abstract static class WithoutHash {}
}

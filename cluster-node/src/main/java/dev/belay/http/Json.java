package dev.belay.http;

import com.fasterxml.jackson.annotation.JsonIgnoreProperties;
import com.fasterxml.jackson.annotation.JsonValue;
import dev.belay.decision.access.Secret;
import dev.belay.decision.access.SecretHash;
import dev.belay.decision.membership.MembershipEvent;
import dev.belay.input.Mappers;
import dev.belay.model.Epoch;
import dev.belay.model.Incarnation;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.spec.AdoptedDomain;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.ObjectMapper;
import tools.jackson.databind.cfg.DateTimeFeature;
import tools.jackson.databind.cfg.MapperConfig;
import tools.jackson.databind.introspect.Annotated;
import tools.jackson.databind.introspect.AnnotatedMethod;

/**
 * The JSON mapping of the HTTP API. Only a record's components are serialized, absent values become
 * null, and times use ISO 8601.
 */
public final class Json {
    public static final ObjectMapper MAPPER =
            Mappers.fieldsOnlyBuilder()
                    .disable(DateTimeFeature.WRITE_DATES_AS_TIMESTAMPS)
                    .disable(DateTimeFeature.WRITE_DURATIONS_AS_TIMESTAMPS)
                    .annotationIntrospector(new ScalarRecordIntrospector())
                    .addMixIn(SecretHash.class, RedactedMixIn.class)
                    .addMixIn(Secret.class, RedactedMixIn.class)
                    .addMixIn(MembershipEvent.JoinTokenCreated.class, OmitHashMixIn.class)
                    .addMixIn(MembershipEvent.NodeAdded.class, OmitHashMixIn.class)
                    .addMixIn(AdoptedDomain.class, OmitDefinitionMixIn.class)
                    .build();

    private Json() {}

    public static String serialize(Object value) {
        return MAPPER.writeValueAsString(value);
    }

    /**
     * Serializes each of the listed record types as the bare value of its only component. A mix-in
     * could do the same, but would break if the component were renamed.
     */
    private static final class ScalarRecordIntrospector extends Mappers.EnumWireNameIntrospector {
        private static final Set<Class<?>> SCALAR_TYPES =
                Set.of(VmName.class, ServerName.class, Epoch.class, Incarnation.class);

        @Override
        public @Nullable Boolean hasAsValue(MapperConfig<?> config, Annotated member) {
            if (member instanceof AnnotatedMethod method
                    && SCALAR_TYPES.contains(method.getDeclaringClass())) {
                var component = method.getDeclaringClass().getRecordComponents()[0];
                return component.getAccessor().equals(method.getAnnotated());
            }
            return super.hasAsValue(config, member);
        }
    }

    /**
     * Serializes a {@link SecretHash} through its {@code toString()}, which does not reveal the
     * hash.
     */
    private abstract static class RedactedMixIn {
        @Override
        @JsonValue
        public abstract String toString();
    }

    @JsonIgnoreProperties({"definition", "flashBytes"})
    private abstract static class OmitDefinitionMixIn {}

    @JsonIgnoreProperties("hash")
    private abstract static class OmitHashMixIn {}
}

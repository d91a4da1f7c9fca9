package dev.belay.http;

import com.fasterxml.jackson.annotation.JsonAutoDetect.Visibility;
import com.fasterxml.jackson.annotation.JsonIgnoreProperties;
import com.fasterxml.jackson.annotation.JsonValue;
import com.fasterxml.jackson.annotation.PropertyAccessor;
import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.SerializationFeature;
import com.fasterxml.jackson.databind.json.JsonMapper;
import com.fasterxml.jackson.datatype.jdk8.Jdk8Module;
import com.fasterxml.jackson.datatype.jsr310.JavaTimeModule;
import dev.belay.decision.access.Secret;
import dev.belay.decision.membership.MembershipEvent;
import dev.belay.model.Adopted;
import dev.belay.model.Epoch;
import dev.belay.model.Incarnation;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;

/**
 * How Belay's values look in JSON: a record's components and nothing else, absent values null,
 * times in ISO 8601.
 */
public final class Json {
    public static final ObjectMapper MAPPER =
            JsonMapper.builder()
                    .addModule(new Jdk8Module())
                    .addModule(new JavaTimeModule())
                    .disable(SerializationFeature.WRITE_DATES_AS_TIMESTAMPS)
                    .disable(SerializationFeature.WRITE_DURATIONS_AS_TIMESTAMPS)
                    // Methods like isPinned() are behaviour, not data.
                    .visibility(PropertyAccessor.GETTER, Visibility.NONE)
                    .visibility(PropertyAccessor.IS_GETTER, Visibility.NONE)
                    .visibility(PropertyAccessor.FIELD, Visibility.ANY)
                    .addMixIn(VmName.class, Text.class)
                    .addMixIn(ServerName.class, Text.class)
                    .addMixIn(Secret.class, Hidden.class)
                    .addMixIn(MembershipEvent.TokenMade.class, WithoutHash.class)
                    .addMixIn(MembershipEvent.NodeAdded.class, WithoutHash.class)
                    .addMixIn(Adopted.class, WithoutDefinition.class)
                    .addMixIn(Epoch.class, Number.class)
                    .addMixIn(Incarnation.class, Number.class)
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

    private abstract static class Text {
        @JsonValue
        abstract String value();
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

    private abstract static class Number {
        @JsonValue
        abstract long value();
    }
}

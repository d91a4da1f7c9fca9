package dev.belay.persistence.kryo;

import com.esotericsoftware.kryo.Kryo;
import com.esotericsoftware.kryo.serializers.OptionalSerializers.OptionalSerializer;
import com.esotericsoftware.kryo.serializers.TimeSerializers.DurationSerializer;
import com.esotericsoftware.kryo.serializers.TimeSerializers.InstantSerializer;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.function.Supplier;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.ActorRefResolver;

/**
 * Creates the Kryo instances of one codec. A codec needs several, because Kryo is not thread-safe.
 */
final class KryoFactory {
    private static final int STRING_ID = 1; // Kryo's built-in ID for String.
    private static final int LIST_ID = 20;
    private static final int SET_ID = 21;
    private static final int MAP_ID = 22;
    private static final int OPTIONAL_ID = 23;
    private static final int INSTANT_ID = 24;
    private static final int DURATION_ID = 25;
    private static final int UUID_ID = 26;
    private static final int BYTE_ARRAY_ID = 27;
    private static final int ACTOR_REF_ID = 28;

    private static final int MAX_DEPTH = 64;

    private final TypeTable types;
    private final Supplier<ActorRefResolver> actorRefResolver;
    private final ClassLoader classLoader;

    KryoFactory(
            TypeTable types, Supplier<ActorRefResolver> actorRefResolver, ClassLoader classLoader) {
        this.types = types;
        this.actorRefResolver = actorRefResolver;
        this.classLoader = classLoader;
    }

    VersionedKryo create() {
        var kryo = new VersionedKryo(types.formats());
        kryo.setClassLoader(classLoader);
        kryo.setRegistrationRequired(true);
        kryo.setReferences(false);
        kryo.setMaxDepth(MAX_DEPTH);
        kryo.register(String.class, new ValueSerializers.StringSerializer(), STRING_ID);
        kryo.register(List.class, new ValueSerializers.ListSerializer(), LIST_ID);
        kryo.register(Set.class, new ValueSerializers.SetSerializer(), SET_ID);
        kryo.register(Map.class, new ValueSerializers.MapSerializer(), MAP_ID);
        kryo.register(Optional.class, new OptionalSerializer(), OPTIONAL_ID);
        kryo.register(Instant.class, new InstantSerializer(), INSTANT_ID);
        kryo.register(Duration.class, new DurationSerializer(), DURATION_ID);
        kryo.register(UUID.class, new ValueSerializers.UuidSerializer(), UUID_ID);
        kryo.register(byte[].class, new ValueSerializers.ByteArraySerializer(), BYTE_ARRAY_ID);
        kryo.register(ActorRef.class, new ActorRefSerializer(actorRefResolver), ACTOR_REF_ID);
        types.classesById().forEach((id, type) -> register(kryo, id, type));
        return kryo;
    }

    private void register(Kryo kryo, int id, Class<?> type) {
        if (type.isEnum()) {
            kryo.register(type, new ValueSerializers.EnumSerializer(type), id);
        } else if (types.formats().isExtensible(type)) {
            kryo.register(type, ExtensibleRecordSerializer.INSTANCE, id);
        } else {
            kryo.register(type, SortedRecordSerializer.INSTANCE, id);
        }
    }
}
